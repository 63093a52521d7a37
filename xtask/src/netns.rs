//! A bad day for real processes, by `hobnob-netns`: needs root, namespaces and their tools.

use std::path::Path;
use std::process::Command;

use crate::process;
use crate::runner::Shell;

/// It is built with debug assertions, so a core that finds itself in an impossible state ends its process.
const PROGRAM: &str = "hobnob-netns";

/// Runs it where it can be run; says why not elsewhere. Installs nothing.
///
/// # Errors
///
/// If it does not build, or something was violated.
pub fn check(shell: &mut Shell) -> Result<(), String> {
    let program = shell.programs()?.join(PROGRAM);
    match obstacle(&program, &[])? {
        Some(reason) => shell.note(format!(
            "netns skipped: {reason}; the simulator and the tests over loopback do not need it"
        )),
        None => shell.run(Command::new(program).arg("run"))?,
    }
    Ok(())
}

/// Installs the tools that are missing, where it may, and runs it.
///
/// # Errors
///
/// As [`check`], and if it can't be run here: why not.
pub fn chore(shell: &mut Shell) -> Result<(), String> {
    let program = shell.programs()?.join(PROGRAM);
    match obstacle(&program, &["--install"])? {
        Some(reason) => Err(format!("skipped: {reason}")),
        None => shell.run(Command::new(program).arg("run")),
    }
}

/// Why it can't be run here, in the words of the program itself.
fn obstacle(program: &Path, how: &[&str]) -> Result<Option<String>, String> {
    let answer = process::capture(Command::new(program).arg("probe").args(how))?;
    let reason = answer.trim();
    Ok((!reason.is_empty()).then(|| reason.to_owned()))
}
