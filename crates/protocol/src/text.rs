//! Text files as people save them.

use crate::{Error, Result};
use std::{
    fs,
    io::{self, ErrorKind},
    path::Path,
};

/// The text of a file that a person saved: UTF-8 with or without a byte-order mark, or UTF-16, in which
/// Windows PowerShell writes what `>` is given. `what` names the file in the error.
///
/// # Errors
/// `invalid` for any other encoding, with the remedy.
pub fn text_of(what: &str, bytes: Vec<u8>) -> Result<String> {
    let refused = |why: String| {
        Err(Error::invalid(format!("{what}: is not in UTF-8 ({why}); save it again as UTF-8")))
    };
    let (is_little, body) = match bytes.as_slice() {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => return refused("but in UTF-32".into()),
        [0xff, 0xfe, body @ ..] => (true, body),
        [0xfe, 0xff, body @ ..] => (false, body),
        // Text in UTF-16 without a mark; no text in UTF-8 has a zero byte.
        [first, 0, _, 0, ..] if *first != 0 => (true, bytes.as_slice()),
        [0, second, 0, _, ..] if *second != 0 => (false, bytes.as_slice()),
        _ => return utf8(bytes).or_else(refused),
    };
    let unit = |pair: &[u8]| match (is_little, pair) {
        (true, [low, high]) | (false, [high, low]) => u16::from_be_bytes([*high, *low]),
        _ => 0,
    };
    let units: Vec<u16> = body.chunks(2).map(unit).collect();
    match String::from_utf16(&units) {
        Ok(text) if body.len().is_multiple_of(2) => Ok(text),
        _ => refused("but in damaged UTF-16".into()),
    }
}

/// The text of a file that a person wrote.
///
/// # Errors
/// Those of the file system, and `invalid` where it is in an encoding that nobody can tell.
pub fn read_text(path: &Path) -> Result<String> {
    let bytes = fs::read(path).map_err(|e| file_error(path, &e))?;
    text_of(&path.display().to_string(), bytes)
}

/// The error of a file of this machine.
pub fn file_error(path: impl AsRef<Path>, error: &io::Error) -> Error {
    let message = format!("{}: {error}", path.as_ref().display());
    match error.kind() {
        ErrorKind::NotFound => Error::not_found(message),
        ErrorKind::PermissionDenied => Error::denied(message),
        ErrorKind::IsADirectory | ErrorKind::NotADirectory => Error::invalid(message),
        _ => Error::unavailable(message),
    }
}

fn utf8(bytes: Vec<u8>) -> Result<String, String> {
    let text = String::from_utf8(bytes).map_err(|error| {
        let at = error.utf8_error().valid_up_to();
        let byte = error.as_bytes().get(at).copied().unwrap_or_default();
        format!("byte {} is 0x{byte:02X}, as in Windows-1252 and other old code pages", at + 1)
    })?;
    Ok(match text.strip_prefix('\u{feff}') {
        Some(rest) => rest.to_owned(),
        None => text,
    })
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn one_text_has_many_forms() {
        let text = "{\"name\": \"Käse 🧀\"}\r\n";
        let utf16 =
            |order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect::<Vec<_>>();
        let (little, big) = (utf16(u16::to_le_bytes), utf16(u16::to_be_bytes));
        for bytes in [
            text.as_bytes().to_vec(),
            [b"\xef\xbb\xbf", text.as_bytes()].concat(),
            [b"\xff\xfe".to_vec(), little.clone()].concat(),
            [b"\xfe\xff".to_vec(), big.clone()].concat(),
            little,
            big,
        ] {
            assert_eq!(text_of("a.json", bytes).unwrap(), text);
        }
        assert_eq!(text_of("x", Vec::new()).unwrap(), "");
    }

    #[test]
    fn another_encoding_is_named_with_the_remedy() {
        for (bytes, words) in [
            (&b"K\xe4se"[..], "byte 2 is 0xE4, as in Windows-1252"),
            (b"\xff\xfea", "damaged UTF-16"),
            (b"\xff\xfe\x00\xdc", "damaged UTF-16"),
            (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
        ] {
            let error = text_of("notes.txt", bytes.to_vec()).unwrap_err().message;
            assert!(error.starts_with("notes.txt: is not in UTF-8"), "{error}");
            assert!(error.contains(words) && error.ends_with("save it again as UTF-8"), "{error}");
        }
    }

    proptest! {
        #[test]
        fn any_text_comes_back(text in "[^\0\u{feff}][^\0]*", other: Vec<u8>) {
            prop_assert_eq!(text_of("x", text.clone().into_bytes()).unwrap(), text);
            let _ = text_of("x", other);
        }
    }
}
