//! Reads user-written text files in common encodings.

use crate::{Cause, Error, Result};
use std::{
    fmt::Display,
    fs,
    io::{self, ErrorKind},
    path::Path,
};

/// Decodes a user's file: UTF-8 with or without a BOM, or UTF-16, which Windows PowerShell's `>` produces. `what` names
/// the file in errors.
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
        // UTF-16 without a BOM. UTF-8 text contains no zero bytes.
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

/// Reads and decodes a user-written text file.
///
/// # Errors
/// File system errors; `invalid` if the encoding is not recognised.
pub fn read_text(path: &Path) -> Result<String> {
    let bytes = fs::read(path).map_err(|e| file_error(path, &e))?;
    text_of(&path.display().to_string(), bytes)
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

/// Formats a parse error for `text`. Also points out lookalike characters from web pages and word processors, because
/// the rejected line looks correct.
pub fn parser_words(text: &str, error: impl Display) -> String {
    let null = "cannot deserialize null into string; use Option<String>";
    let words = error.to_string().replace(null, "the value is missing; write one, or \"\"");
    let number = |rest: &str| rest.split(|c: char| !c.is_ascii_digit()).next()?.parse().ok();
    let blamed: Option<usize> = words.split("line ").skip(1).find_map(number);
    // A YAML parser may only fail on a later line. On other lines, strings and comments may contain any character.
    let suspects = text.lines().zip(1..).filter_map(|(line, at)| {
        let is_blamed = blamed == Some(at);
        let mut looked_at = line.chars().take_while(|c| is_blamed || !"\"'#".contains(*c));
        Some((!is_blamed, at, looked_at.find_map(lookalike)?))
    });
    let Some((_, line, found)) = suspects.min() else { return words };
    let gap = if words.contains('\n') { "\n" } else { "; " };
    format!("{}{gap}line {line} has {found}", words.trim_end())
}

/// Describes a lookalike character and how to fix it. U+2019 is excluded, because it is also the apostrophe.
fn lookalike(c: char) -> Option<String> {
    let (name, remedy) = match c {
        '\u{a0}' | '\u{202f}' => ("a no-break space", "type a plain space"),
        '“' | '”' | '„' | '‘' | '‚' => ("curly quotes", "type straight quotes (\")"),
        '\u{ad}'
        | '\u{200b}'..='\u{200f}'
        | '\u{2028}'..='\u{202e}'
        | '\u{2060}'..='\u{206f}'
        | '\u{feff}' => ("an invisible character", "delete it"),
        _ if c.is_whitespace() && !c.is_ascii() => ("an unusual space", "type a plain space"),
        _ => return None,
    };
    Some(format!("{name}, U+{:04X}; {remedy}", u32::from(c)))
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
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn decodes_utf8_and_utf16() {
        let text = "{\"name\": \"Käse 🧀\"}\r\n";
        let utf16 =
            |order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect::<Vec<_>>();
        let little = utf16(u16::to_le_bytes);
        let big = utf16(u16::to_be_bytes);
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
    fn unsupported_encoding_is_reported_with_a_remedy() {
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

    #[test]
    fn a_lookalike_character_is_reported() {
        for (text, named) in [
            ("a\nb =\u{a0}1", "; line 2 has a no-break space, U+00A0; type a plain space"),
            ("a\u{2003}\nb = \"c”", "; line 2 has curly quotes, U+201D; type straight quotes (\")"),
            ("\u{200b}a: 1\nb", "; line 1 has an invisible character, U+200B; delete it"),
            ("# “a”\nKüche = Ada’s\nc = \"1\u{a0}m\"", ""),
        ] {
            assert_eq!(parser_words(text, "wrong at line 2"), format!("wrong at line 2{named}"));
        }
    }

    proptest! {
        #[test]
        fn any_text_round_trips(text in "[^\0\u{feff}][^\0]*", other: Vec<u8>) {
            prop_assert_eq!(text_of("x", text.clone().into_bytes()).unwrap(), text);
            let _ = text_of("x", other);
        }
    }
}
