//! Reads user-written text files.

use crate::{
    Cause, Error, Result,
    charset::{self, Encoding, UTF_8},
};
use std::{
    fmt::Display,
    fs,
    io::Read as _,
    io::{self, ErrorKind},
    path::Path,
};

/// Decodes a user's file: UTF-8, or UTF-16 with a byte order mark, which Windows PowerShell's `>` produces. `what`
/// names the file in errors.
///
/// # Errors
/// `invalid` for any other encoding, with the remedy.
pub fn text_of(what: &str, bytes: &[u8]) -> Result<String> {
    text_in(UTF_8, what, bytes)
}

/// Like [`text_of`], for a file whose encoding is known.
///
/// # Errors
/// `invalid` if the bytes are not text in that encoding.
pub fn text_in(encoding: &'static Encoding, what: &str, bytes: &[u8]) -> Result<String> {
    let refused =
        |why: &dyn Display| Error::invalid(format!("{what}: {why}; save it again as UTF-8"));
    let text = charset::decode(bytes, encoding).map_err(|malformed| refused(&malformed))?;
    // Such files decode without an error, but to the wrong text.
    if text.trim_start().lines().next().is_some_and(|line| line.contains('\0')) {
        return Err(refused(
            &"has zero bytes, like binary data, UTF-32, or UTF-16 without a byte order mark",
        ));
    }
    Ok(text.into_owned())
}

/// The limit of a file that people write by hand, such as a scenario.
const TEXT_FILE_BYTES_MAX: usize = 16 << 20;

/// Reads and decodes a user-written text file.
///
/// # Errors
/// File system errors; `invalid` as for [`text_of`].
pub fn read_text(path: &Path) -> Result<String> {
    text_of(&path.display().to_string(), &read_within(path, TEXT_FILE_BYTES_MAX)?)
}

/// Reads a file that a user has named, and that may be a video by mistake.
///
/// # Errors
/// File system errors; `invalid` if it has more than `bytes_max`.
pub fn read_within(path: &Path, bytes_max: usize) -> Result<Vec<u8>> {
    let failed = |error| file_error(path, &error);
    let file = fs::File::open(path).map_err(failed)?;
    if file.metadata().map_err(failed)?.len() <= bytes_max as u64 {
        // A pipe or a device has no length.
        let mut bytes = Vec::new();
        file.take(bytes_max as u64 + 1).read_to_end(&mut bytes).map_err(failed)?;
        if bytes.len() <= bytes_max {
            return Ok(bytes);
        }
    }
    let path = path.display();
    Err(Error::invalid(format!("{path}: larger than the limit of {bytes_max} bytes")))
}

/// Converts an I/O error on a local file.
pub fn file_error(path: impl AsRef<Path>, error: &io::Error) -> Error {
    let message = format!("{}: {error}", path.as_ref().display());
    let error = match error.kind() {
        ErrorKind::NotFound => Error::not_found(message),
        ErrorKind::PermissionDenied => Error::denied(message),
        ErrorKind::IsADirectory | ErrorKind::NotADirectory => Error::invalid(message),
        _ => Error::unavailable(message),
    };
    error.because(Cause::LocalFile)
}

/// Maps a not-found error to `None`.
pub fn if_exists<T>(done: io::Result<T>) -> io::Result<Option<T>> {
    match done {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        done => done.map(Some),
    }
}

/// Formats an error of the YAML parser, without its advice for Rust programmers.
pub fn yaml_words(error: impl Display) -> String {
    let null = "cannot deserialize null into string; use Option<String>";
    error.to_string().replace(null, "the value is missing; write one, or \"\"")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn decodes_utf8_and_utf16() {
        let text = "{\"name\": \"Käse 🧀\"}\r\n";
        let marked = format!("\u{feff}{text}");
        let utf16 = |order: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(order).collect();
        for bytes in [
            text.into(),
            marked.clone().into_bytes(),
            utf16(u16::to_le_bytes),
            utf16(u16::to_be_bytes),
        ] {
            assert_eq!(text_of("a.json", &bytes).unwrap(), text);
        }
        assert_eq!(text_of("x", b"").unwrap(), "");
    }

    #[test]
    fn unsupported_encoding_is_reported_with_a_remedy() {
        for (bytes, words) in [
            (&b"Brot\nK\xe4se"[..], "line 2 is not valid UTF-8"),
            (b"\xff\xfea", "line 1 is not valid UTF-16LE"),
            (b"\xff\xfe\x00\xdc", "line 1 is not valid UTF-16LE"),
            (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
            (b"\n\0a\0", "UTF-16 without a byte order mark"),
            (b"\0a\0b", "UTF-16 without a byte order mark"),
        ] {
            let error = text_of("notes.txt", bytes).unwrap_err().message;
            assert!(error.starts_with("notes.txt: "), "{error}");
            assert!(error.contains(words) && error.ends_with("save it again as UTF-8"), "{error}");
        }
    }

    proptest! {
        #[test]
        fn any_text_round_trips(text in "[^\0\u{feff}][^\0]*", other: Vec<u8>) {
            prop_assert_eq!(text_of("x", text.as_bytes()).unwrap(), text);
            let _ = text_of("x", &other);
        }
    }
}
