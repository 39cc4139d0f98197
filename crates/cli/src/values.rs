//! Reads argument values from the command line, a file or stdin.

use crate::context::Remote;
use althing_context::container::is_in_container;
use althing_node::api::realm::{Nothing, REALM_STATUS};
use althing_packaging::write_if_changed;
use althing_protocol::{Error, Result, if_exists, text_of};
pub(crate) use althing_protocol::{file_error, read_text, read_within};
use serde_json::Value;
use std::{
    convert::Infallible,
    fs::{self, File},
    io::{self, Read, stdin},
    path::Path,
    str::FromStr,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

/// Help text for the [`Source`] argument syntax.
pub(crate) const HELP: &str = "text, @FILE, or @- for stdin (@@x is the text @x)";

/// Where a value comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    /// The argument itself.
    Text(String),
    /// The contents of the file at this path.
    File(String),
    /// Standard input.
    Stdin,
}

impl FromStr for Source {
    type Err = Infallible;

    fn from_str(argument: &str) -> Result<Self, Infallible> {
        Ok(match argument.strip_prefix('@') {
            Some("-") => Self::Stdin,
            Some(text) if text.starts_with('@') => Self::Text(text.to_owned()),
            Some(path) => Self::File(path.to_owned()),
            None if argument == "-" => Self::Stdin,
            None => Self::Text(argument.to_owned()),
        })
    }
}

impl Source {
    /// Interprets `name` as a file path, or as stdin if it is `-`.
    pub(crate) fn file_or_stdin(name: &str) -> Self {
        if name == "-" { Self::Stdin } else { Self::File(name.to_owned()) }
    }

    /// Reads the value. Fails if it exceeds `bytes_max`.
    pub(crate) fn read(&self, bytes_max: usize) -> Result<Vec<u8>> {
        let bytes = match self {
            Self::Text(text) => text.clone().into_bytes(),
            Self::File(path) => read_within(path.as_ref(), bytes_max)?,
            Self::Stdin => {
                head(attached_stdin()?.lock(), bytes_max).map_err(|e| file_error("stdin", &e))?
            }
        };
        if bytes.len() > bytes_max {
            return Err(Error::invalid(format!(
                "{}: larger than the limit of {bytes_max} bytes",
                self.name()
            )));
        }
        Ok(bytes)
    }

    /// Reads the value as text.
    pub(crate) fn read_text(&self, bytes_max: usize) -> Result<String> {
        text_of(&self.name(), &self.read(bytes_max)?)
    }

    /// Reads the value and parses it as JSON.
    pub(crate) fn read_json(&self, bytes_max: usize) -> Result<Value> {
        let text = self.read_text(bytes_max)?;
        serde_json::from_str(&text).map_err(|e| {
            let name = self.name();
            Error::invalid(format!("{name}: not JSON: {e}; a text needs quotes: '\"text\"'"))
        })
    }

    /// Describes the source for error messages.
    pub(crate) fn name(&self) -> String {
        match self {
            Self::Text(text) => crate::output::preview(text.as_bytes(), 40),
            Self::File(path) => path.clone(),
            Self::Stdin => "stdin".to_owned(),
        }
    }
}

/// Returns stdin. A container's command gets `/dev/null` unless it is run with `-i`, and would store an empty value.
pub(crate) fn attached_stdin() -> Result<io::Stdin> {
    let is_null = || fs::read_link("/proc/self/fd/0").is_ok_and(|it| it == Path::new("/dev/null"));
    if is_in_container() && is_null() {
        return Err(Error::invalid(
            "stdin: is not passed into the container; add -i after `exec` or `run`",
        ));
    }
    Ok(stdin())
}

/// Maps a not-found error to `None`, and adds `path` to other I/O errors.
pub(crate) fn unless_missing<T>(path: &Path, done: io::Result<T>) -> Result<Option<T>> {
    if_exists(done).map_err(|error| file_error(path, &error))
}

/// Like [`write_if_changed`], but also creates the parent directories.
pub(crate) fn write_with_folders(path: &Path, bytes: &[u8]) -> Result<()> {
    let parent = path.parent().unwrap_or(path);
    fs::create_dir_all(parent).map_err(|e| file_error(parent, &e))?;
    write_if_changed(path, bytes)
}

/// Like [`head`], but reads the file at `path`.
pub(crate) fn file_head(path: &Path, bytes_max: usize) -> Result<Vec<u8>> {
    File::open(path).and_then(|file| head(file, bytes_max)).map_err(|e| file_error(path, &e))
}

/// Reads at most one byte past the limit, which is enough to detect oversized input.
fn head(reader: impl Read, bytes_max: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    reader.take(bytes_max as u64 + 1).read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// Returns a parser for `NAME=VALUE`. `form` is the example shown in errors.
pub(crate) fn pair(
    form: &'static str,
) -> impl Fn(&str) -> Result<(String, String), String> + Clone {
    move |text| {
        let (name, value) = text.split_once('=').ok_or_else(|| format!("expected {form}"))?;
        Ok((name.to_owned(), value.to_owned()))
    }
}

/// Parses a duration such as `90s`, `12h` or `30d`.
pub(crate) fn duration(text: &str) -> Result<Duration, String> {
    humantime::parse_duration(text)
        .map_err(|e| format!("{e}; write a duration like 90s, 12h or 30d"))
}

/// Converts `time` to microseconds since the Unix epoch. Returns `None` before 1970 or on overflow.
pub(crate) fn time_us(time: SystemTime) -> Option<u64> {
    time.duration_since(UNIX_EPOCH).ok()?.as_micros().try_into().ok()
}

/// Converts a duration to whole seconds, saturating at `u32::MAX`.
pub(crate) fn seconds(duration: Duration) -> u32 {
    duration.as_secs().try_into().unwrap_or(u32::MAX)
}

/// Converts the value of `--ttl` to seconds, rounding up.
pub(crate) fn ttl_seconds(ttl: Duration) -> Result<u32> {
    let seconds = ttl.as_secs().saturating_add((ttl.subsec_nanos() > 0).into());
    seconds.try_into().map_err(|_| Error::invalid("--ttl: too long; give a time below 136 years"))
}

/// Returns the log's current time plus `lifetime`, in microseconds since the Unix epoch, or `None` on overflow. Grants
/// and invitations expire by the log's clock, which may differ from the local one.
pub(crate) async fn from_now_us(remote: &Remote, lifetime: Duration) -> Result<Option<u64>> {
    let status = remote.send(REALM_STATUS, &Nothing {}).await?;
    let lifetime_us = u64::try_from(lifetime.as_micros()).ok();
    Ok(lifetime_us.and_then(|us| status.clock_us.checked_add(us)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn source(argument: &str) -> Source {
        argument.parse().unwrap()
    }

    #[test]
    fn parses_each_kind_of_source() {
        assert_eq!(source("text"), Source::Text("text".into()));
        assert_eq!(source(""), Source::Text(String::new()));
        assert_eq!(source("-"), Source::Stdin);
        assert_eq!(source("@-"), Source::Stdin);
        assert_eq!(source("@a/b"), Source::File("a/b".into()));
        assert_eq!(source("@@a"), Source::Text("@a".into()));
        assert_eq!(source("-1"), Source::Text("-1".into()));
    }

    #[test]
    fn a_file_is_read_up_to_the_limit() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("value");
        std::fs::write(&path, b"12345").unwrap();
        let source = Source::File(path.display().to_string());
        assert_eq!(source.read(5).unwrap(), b"12345");
        assert_eq!(source.read(4).unwrap_err().kind, althing_protocol::Kind::Invalid);
        let missing = Source::File(dir.path().join("none").display().to_string());
        assert_eq!(missing.read(4).unwrap_err().kind, althing_protocol::Kind::NotFound);
    }

    #[test]
    fn invalid_json_is_reported() {
        let error = source("{oops").read_json(99).unwrap_err();
        assert!(error.message.contains("not JSON") && error.message.contains("{oops"), "{error}");
    }

    proptest! {
        #[test]
        fn any_text_can_be_passed_as_an_argument(text: String) {
            let argument = if text.starts_with('@') { format!("@{text}") } else { text.clone() };
            prop_assume!(argument != "-");
            prop_assert_eq!(source(&argument), Source::Text(text));
        }
    }
}
