//! Lenient decoding of the transfer encodings and character sets found in real mail.

use mail_parser::decoders::{
    base64::base64_decode, charsets::map::charset_decoder,
    quoted_printable::quoted_printable_decode_char,
};
use std::borrow::Cow;

/// Decodes a body. Returns `None` for invalid base64.
pub(super) fn body<'a>(encoding: &str, body: &'a [u8]) -> Option<Cow<'a, [u8]>> {
    match encoding.trim().to_ascii_lowercase().as_str() {
        "base64" => base64_decode(body).map(Cow::Owned),
        "quoted-printable" => Some(Cow::Owned(quoted_printable(body))),
        _ => Some(Cow::Borrowed(body)),
    }
}

/// An equals sign that does not start an escape is kept, as RFC 2045 advises.
fn quoted_printable(mut rest: &[u8]) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(rest.len());
    while let Some(at) = rest.iter().position(|byte| *byte == b'=') {
        bytes.extend_from_slice(&rest[..at]);
        rest = &rest[at + 1..];
        let blanks = rest.iter().take_while(|byte| b" \t\r".contains(byte)).count();
        if let [high, low, after @ ..] = rest
            && let Some(byte) = quoted_printable_decode_char(*high, *low)
        {
            bytes.push(byte);
            rest = after;
        } else if rest.get(blanks).is_none_or(|byte| *byte == b'\n') {
            rest = rest.get(blanks + 1..).unwrap_or_default();
        } else {
            bytes.push(b'=');
        }
    }
    bytes.extend_from_slice(rest);
    bytes
}

pub(super) fn text(charset: Option<&str>, bytes: &[u8]) -> String {
    let charset = charset.unwrap_or_default().trim().to_ascii_lowercase();
    // Text in a legacy code page is almost never valid UTF-8 by accident.
    let is_utf8 = !bytes.is_ascii() && !bytes.contains(&0) && str::from_utf8(bytes).is_ok();
    let decoder = match charset.as_str() {
        // Mail labelled Latin-1 is really Windows-1252, which includes the euro sign.
        "utf-8" | "utf8" | "us-ascii" | "ascii" | "iso-8859-1" | "latin1" => None,
        _ if is_utf8 => None,
        _ => charset_decoder(charset.as_bytes()),
    };
    decoder.map_or_else(|| mixed(bytes), |decode| decode(bytes))
}

/// Decodes UTF-8, falling back to Windows-1252 for invalid bytes.
fn mixed(bytes: &[u8]) -> String {
    let western = charset_decoder(b"windows-1252");
    let mut text = String::with_capacity(bytes.len());
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend(western.map(|decode| decode(chunk.invalid())));
    }
    text
}
