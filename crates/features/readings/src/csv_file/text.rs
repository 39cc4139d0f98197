//! Decodes files in the text encodings used by loggers and spreadsheets.

use althing_protocol::{
    Result,
    charset::{self, UTF_8, WINDOWS_1252},
    text_in,
};

const ASSUMED_WESTERN: &str =
    "so the file is read as Windows-1252; if its names look wrong, use --encoding";

/// A user-specified text encoding.
#[derive(Clone, Copy, Debug)]
pub struct Encoding(&'static charset::Encoding);

impl Encoding {
    /// Parses an encoding name such as `windows-1251`.
    pub fn parse(name: &str) -> Result<Self, String> {
        let known = charset::Encoding::for_label_no_replacement(name.as_bytes());
        known.map(Self).ok_or_else(|| "expected a name like windows-1251, gbk or shift_jis".into())
    }
}

/// A decoded file.
#[derive(Debug)]
pub struct Text {
    /// The decoded text, without a byte order mark.
    pub content: String,
    /// A note for the user if the encoding was assumed.
    pub note: Option<String>,
}

impl Text {
    /// Decodes `bytes`. A byte order mark overrides `encoding`. Errors are prefixed with `name`.
    pub fn decode(name: &str, bytes: &[u8], encoding: Option<Encoding>) -> Result<Self> {
        let (encoding, note) = match encoding {
            Some(Encoding(encoding)) => (encoding, None),
            None => match charset::decode(bytes, UTF_8) {
                Ok(_) => (UTF_8, None),
                Err(malformed) => (WINDOWS_1252, Some(format!("{malformed}, {ASSUMED_WESTERN}"))),
            },
        };
        Ok(Self { content: text_in(encoding, name, bytes)?, note })
    }
}
