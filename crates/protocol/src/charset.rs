//! Turns bytes into text. The caller names the encoding, and only a byte order mark overrides it.

pub use encoding_rs::{Encoding, UTF_8, UTF_16LE, WINDOWS_1252};
use std::borrow::Cow;

/// Bytes that are not valid in their encoding.
#[derive(Debug, thiserror::Error)]
#[error("line {} is not valid {}", self.line(), encoding.name())]
pub struct Malformed {
    /// The encoding that was used.
    pub encoding: &'static Encoding,
    /// The text, with U+FFFD in place of the invalid bytes.
    pub text: String,
}

impl Malformed {
    fn line(&self) -> usize {
        1 + self.text.chars().take_while(|c| *c != '\u{fffd}').filter(|c| *c == '\n').count()
    }
}

/// Decodes `bytes`, and drops their byte order mark.
///
/// # Errors
/// If a byte is not valid in the encoding.
pub fn decode<'a>(bytes: &'a [u8], encoding: &'static Encoding) -> Result<Cow<'a, str>, Malformed> {
    let (text, encoding, has_errors) = encoding.decode(bytes);
    if has_errors { Err(Malformed { encoding, text: text.into_owned() }) } else { Ok(text) }
}

/// Like [`decode`], with U+FFFD in place of invalid bytes.
pub fn decode_lossy<'a>(bytes: &'a [u8], encoding: &'static Encoding) -> Cow<'a, str> {
    decode(bytes, encoding).unwrap_or_else(|malformed| malformed.text.into())
}
