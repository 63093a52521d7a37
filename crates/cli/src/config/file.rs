//! The configuration file.

use std::io::{self, Read};
use std::path::Path;

use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::keys::{KEYS, Key, Kind};
use super::settings::{Setting, Settings};
use crate::failure::Failure;

/// The largest file that is read. A configuration has tens of lines, but a wrong path may lead to any file.
const MAX_BYTES: u64 = 1 << 20;

/// Reads the settings of a file.
///
/// # Errors
///
/// [`Failure::Usage`] with path and line, if the file cannot be read, is not TOML, or has a key that is unknown or has
/// a value of the wrong type.
pub(super) fn read(path: &Path) -> Result<Settings, Failure> {
    let text = read_file(path, MAX_BYTES).and_then(|bytes| io::read_to_string(&*bytes));
    let text = text.map_err(|reason| {
        let path = path.display();
        Failure::usage(format!(
            "{path}: cannot read the configuration: {reason}; name a TOML file with --config"
        ))
    })?;
    let file = File { path, text: &text };
    let table = DeTable::parse(&text)
        .map_err(|error| file.wrong(error.span().map_or(0, |span| span.start), error.message()))?;
    file.settings(table.get_ref())
}

/// Reads a file of at most `max` bytes. It may be a pipe or a device, whose size is not known beforehand.
pub(crate) fn read_file(path: &Path, max: u64) -> io::Result<Vec<u8>> {
    let (file, mut bytes) = (std::fs::File::open(path)?, Vec::new());
    if file.take(max + 1).read_to_end(&mut bytes)? as u64 > max {
        return Err(io::Error::other(format!("it has more than {max} bytes")));
    }
    Ok(bytes)
}

struct File<'a> {
    path: &'a Path,
    text: &'a str,
}

impl File<'_> {
    fn settings(&self, table: &DeTable<'_>) -> Result<Settings, Failure> {
        let mut settings = Settings::default();
        for (name, value) in table {
            let at = name.span().start;
            let Some(key) = KEYS.iter().find(|key| key.name == name.get_ref()) else {
                let known = KEYS.iter().map(|key| key.name).collect::<Vec<_>>();
                let reason = format!(
                    "unknown key {:?}; known are {}",
                    name.get_ref(),
                    known.join(", ")
                );
                return Err(self.wrong(at, &reason));
            };
            let Some(texts) = texts(key, value) else {
                let reason = format!("{}: expected {}", key.name, shape(key.kind));
                return Err(self.wrong(at, &reason));
            };
            let origin = self.told(at, key.name);
            settings.set(key.name, Setting { texts, origin });
        }
        Ok(settings)
    }

    fn wrong(&self, at: usize, reason: &str) -> Failure {
        Failure::usage(self.told(at, reason))
    }

    /// Adds path and line in front of a message.
    fn told(&self, at: usize, what: &str) -> String {
        let before = self.text.get(..at).unwrap_or(self.text);
        let line = 1 + before.matches('\n').count();
        format!("{}:{line}: {what}", self.path.display())
    }
}

fn shape(kind: Kind) -> &'static str {
    match kind {
        Kind::One => "one value",
        Kind::Switch => "true or false",
        Kind::List => "an array of strings",
        Kind::Map => "a table of strings, numbers, true and false",
    }
}

/// Returns the values in the form that flags have. `None` if the value has the wrong type.
fn texts(key: &Key, value: &Spanned<DeValue<'_>>) -> Option<Vec<String>> {
    match (key.kind, value.get_ref()) {
        (Kind::List, DeValue::Array(items)) => items.iter().map(|i| text(i.get_ref())).collect(),
        (Kind::Map, DeValue::Table(table)) => {
            let pair = |(name, value): (&Spanned<_>, &Spanned<DeValue<'_>>)| {
                let name = name.get_ref();
                Some(match value.get_ref() {
                    DeValue::String(text) => format!("{name}={text}"),
                    DeValue::Boolean(on) => format!("{name}:={on}"),
                    number => format!("{name}:={}", text(number)?),
                })
            };
            table.iter().map(pair).collect()
        }
        (Kind::List | Kind::Map, _) => None,
        (Kind::Switch, DeValue::Boolean(on)) => Some(vec![on.to_string()]),
        (Kind::Switch, _) => None,
        (Kind::One, value) => Some(vec![text(value)?]),
    }
}

fn text(value: &DeValue<'_>) -> Option<String> {
    match value {
        DeValue::String(text) => Some(text.clone().into_owned()),
        DeValue::Integer(number) => Some(number.to_string()),
        DeValue::Float(number) => Some(number.to_string()),
        _ => None,
    }
}
