//! The dashboard in headless Chromium, with real nodes: `cargo xtask browser`.
//!
//! The tests are in `crates/admin/browser`. What they need from npm goes into cargo's build folder.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::metadata::Metadata;
use crate::process;
use crate::runner::Shell;
use crate::tally::Tally;

/// The tests, and the lock file of what they need.
const TESTS: &str = "crates/admin/browser";

/// The browser, and the Debian package that holds it.
const CHROMIUM: &str = "chromium";

/// Ends well if Node.js is new enough for what the tests need.
const IS_NEW: &str = "process.exit(parseInt(process.versions.node) < 20 ? 1 : 0)";

/// Runs the tests. Where Chromium is missing, root installs it; for anybody else this is skipped.
///
/// # Errors
///
/// If a test fails, or what they need can't be built or installed.
pub fn check(shell: &mut Shell) -> Result<(), String> {
    if let Some(obstacle) = prepare(shell) {
        shell.note(format!("dashboard not tested in a browser: {obstacle}"));
        return Ok(());
    }
    let hobnob = shell.programs()?.join("hobnob");
    let target = Metadata::load(&shell.root)?.target_directory;
    let tests = shell.root.join(TESTS);
    let modules = target.join("browser");
    install(shell, &tests, &modules)?;
    let mut run = Command::new("node");
    run.args(["--test-reporter=spec", "all.js"])
        .current_dir(tests)
        .env("NODE_PATH", modules.join("node_modules"))
        .env("HOBNOB", hobnob);
    match shell.test(&mut run)? {
        Tally { passed: 0, .. } => Err("no test ran".to_owned()),
        Tally { .. } => Ok(()),
    }
}

/// What is in the way. Chromium is installed if it is missing and this is root.
fn prepare(shell: &mut Shell) -> Option<String> {
    let is_there = process::succeeds(Command::new("node").args(["-e", IS_NEW]));
    if !is_there || !process::is_installed("npm") {
        return Some("it needs Node.js 20 or newer, with npm".to_owned());
    }
    shell.obtain(CHROMIUM)
}

/// npm installs beside its manifest, and nothing may be installed into the tree.
fn install(shell: &mut Shell, tests: &Path, modules: &Path) -> Result<(), String> {
    let failed = |error| format!("{}: {error}", modules.display());
    fs::create_dir_all(modules).map_err(failed)?;
    for file in ["package.json", "package-lock.json"] {
        fs::copy(tests.join(file), modules.join(file)).map_err(failed)?;
    }
    let quiet = ["--prefer-offline", "--no-audit", "--no-fund"];
    shell.run(
        Command::new("npm")
            .arg("ci")
            .args(quiet)
            .current_dir(modules),
    )
}
