//! Decodes files in the text encodings used by loggers and spreadsheets.

use althing_protocol::{Error, Result, text_of};
use encoding_rs::WINDOWS_1252;

/// Longest plausible non-ASCII run in Western text, as in `Größe`. Longer runs indicate another script.
const NON_ASCII_RUN_MAX: usize = 3;
const ASSUMED_WESTERN: &str =
    "the file is not UTF-8, so it is read as Windows-1252; if its names look wrong, use --encoding";

/// A user-specified text encoding.
#[derive(Clone, Copy, Debug)]
pub struct Encoding(&'static encoding_rs::Encoding);

impl Encoding {
    /// Parses an encoding name such as `windows-1251`.
    pub fn parse(name: &str) -> Result<Self, String> {
        let known = encoding_rs::Encoding::for_label_no_replacement(name.as_bytes());
        known.map(Self).ok_or_else(|| "expected a name like windows-1251, gbk or shift_jis".into())
    }
}

/// A decoded file.
#[derive(Debug)]
pub struct Text {
    /// The decoded text, without a byte order mark.
    pub content: String,
    /// A note for the user if the encoding was guessed.
    pub note: Option<String>,
}

impl Text {
    /// Decodes `bytes`. A byte order mark overrides `encoding`. Errors are prefixed with `name`.
    pub fn decode(name: &str, bytes: Vec<u8>, encoding: Option<Encoding>) -> Result<Self> {
        if let Some(Encoding(encoding)) = encoding {
            let (content, used, has_errors) = encoding.decode(&bytes);
            if has_errors {
                return Err(Error::invalid(format!(
                    "{name}: is not valid {}; name another --encoding, or save the file as UTF-8",
                    used.name()
                )));
            }
            return Ok(Self { content: content.into_owned(), note: None });
        }
        if !has_legacy_encoding(&bytes) {
            return Ok(Self { content: text_of(name, bytes)?, note: None });
        }
        if let Some(at) = first_non_western_byte(&bytes) {
            let line = 1 + bytes[..at].iter().filter(|&&byte| byte == b'\n').count();
            return Err(Error::invalid(format!(
                "{name}: line {line}: the file is neither UTF-8 nor Windows-1252; save it as UTF-8, \
                 or name its encoding, like --encoding windows-1251"
            )));
        }
        let (content, _has_errors) = WINDOWS_1252.decode_without_bom_handling(&bytes);
        Ok(Self { content: content.into_owned(), note: Some(ASSUMED_WESTERN.into()) })
    }
}

/// Returns whether `bytes` look like a legacy encoding. NUL bytes indicate UTF-16 or binary data instead.
fn has_legacy_encoding(bytes: &[u8]) -> bool {
    let has_mark = encoding_rs::Encoding::for_bom(bytes).is_some();
    !has_mark && !bytes.contains(&0) && str::from_utf8(bytes).is_err()
}

/// Finds the first byte that is implausible in Windows-1252. This is a heuristic, since decoding never fails.
fn first_non_western_byte(bytes: &[u8]) -> Option<usize> {
    let is_unassigned = |byte: &u8| [0x81, 0x8d, 0x8f, 0x90, 0x9d].contains(byte);
    let is_long_run = |run: &[u8]| run.iter().all(|byte| !byte.is_ascii());
    let first_invalid = || str::from_utf8(bytes).err().map(|error| error.valid_up_to());
    let is_partly_utf8 = bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii());
    if is_partly_utf8 {
        return first_invalid();
    }
    let unassigned = bytes.iter().position(is_unassigned);
    unassigned.or_else(|| bytes.windows(NON_ASCII_RUN_MAX + 1).position(is_long_run))
}
