//! Detects a credential in a response, because some servers echo request headers.
//!
//! The node withholds such a response. Masking would silently change the caller's data.

use super::header::HeaderMap;
use althing_protocol::{Error, Result};
use data_encoding::{BASE64_NOPAD, BASE64URL_NOPAD, HEXLOWER};
use percent_encoding::percent_decode_str;
use zeroize::Zeroizing;

/// Minimum length of a base64 pattern. Shorter ones would cause false positives.
const ENCODED_BYTES_MIN: usize = 8;
/// The longest escape of one byte, like `&#x002F;`.
const ESCAPE_BYTES_MAX: usize = 8;

/// Scans one request's responses for echoed secrets. A no-op if none are registered.
#[derive(Default)]
pub(super) struct Echo {
    /// Lower-case, because header names and hosts do not preserve case.
    needles: Zeroizing<Vec<String>>,
    /// The end of the previous buffer, to catch secrets that span a boundary.
    tail: Vec<u8>,
}

impl Echo {
    pub(super) fn watch(&mut self, secret: &str) {
        let plain = [secret.to_owned(), secret.replace(' ', "+")];
        let encoded = (0..3).flat_map(|shift| in_base64(secret, shift));
        let encoded = encoded.chain([HEXLOWER.encode(secret.as_bytes())]);
        let all = plain.into_iter().chain(encoded.filter(|it| it.len() >= ENCODED_BYTES_MIN));
        self.needles.extend(all.filter(|it| !it.is_empty()).map(|it| it.to_ascii_lowercase()));
        self.needles.dedup();
    }

    pub(super) fn check_headers(&self, headers: &HeaderMap) -> Result<()> {
        let texts = headers.iter().flat_map(|(name, value)| [name.as_ref(), value.as_bytes()]);
        self.check(&Vec::<&[u8]>::from_iter(texts).join(&b'\n'))
    }

    /// Scans the next body buffer. Nothing may be released to the caller until the entire body has been scanned.
    pub(super) fn check_piece(&mut self, piece: &[u8]) -> Result<()> {
        let Some(longest) = self.needles.iter().map(String::len).max() else { return Ok(()) };
        self.tail.extend_from_slice(piece);
        self.check(&self.tail)?;
        self.tail.drain(..self.tail.len().saturating_sub(longest * ESCAPE_BYTES_MAX));
        Ok(())
    }

    fn check(&self, bytes: &[u8]) -> Result<()> {
        if self.needles.is_empty() {
            return Ok(());
        }
        // Removing the zero bytes turns UTF-16-encoded ASCII into plain ASCII.
        let text = String::from_utf8_lossy(bytes).replace('\0', "");
        let readings = [
            percent_decode_str(&text).decode_utf8_lossy().into_owned(),
            unescape(&text, '\\', of_json),
            unescape(&text, '&', of_html),
        ];
        let has_secret = |text: &String| {
            let text = text.to_ascii_lowercase();
            self.needles.iter().any(|needle| text.contains(needle.as_str()))
        };
        if has_secret(&text) || readings.iter().filter(|it| **it != text).any(has_secret) {
            return Err(Error::invalid(
                "the response repeats the credential, so the node withholds it; use an address that does not echo requests",
            ));
        }
        Ok(())
    }
}

/// The base64 characters that depend only on `secret`, when `shift` other bytes precede it.
fn in_base64(secret: &str, shift: usize) -> [String; 2] {
    let bytes = Zeroizing::new([&[0; 2][..shift], secret.as_bytes()].concat());
    let own = (shift * 8).div_ceil(6)..bytes.len() * 8 / 6;
    [BASE64_NOPAD, BASE64URL_NOPAD]
        .map(|base| base.encode(&bytes).get(own.clone()).unwrap_or_default().to_owned())
}

/// Decodes escapes that start with `mark`. `read` parses one and returns the character and the length consumed.
fn unescape(mut text: &str, mark: char, read: fn(&str) -> Option<(char, usize)>) -> String {
    let mut plain = String::with_capacity(text.len());
    while let Some((before, behind)) = text.split_once(mark) {
        let (character, length) = read(behind).unwrap_or((mark, 0));
        plain.push_str(before);
        plain.push(character);
        text = &behind[length..];
    }
    plain + text
}

fn of_json(text: &str) -> Option<(char, usize)> {
    match text.chars().next()? {
        'u' => Some((numbered(text.get(1..5)?, 16)?, 5)),
        character => Some((character, character.len_utf8())),
    }
}

fn of_html(text: &str) -> Option<(char, usize)> {
    let end = text.bytes().take(ESCAPE_BYTES_MAX).position(|byte| byte == b';')?;
    let character = match &text[..end] {
        "amp" => '&',
        "lt" => '<',
        "gt" => '>',
        "quot" => '"',
        "apos" => '\'',
        name => match name.strip_prefix('#')?.split_once(['x', 'X']) {
            Some((_, hexadecimal)) => numbered(hexadecimal, 16)?,
            None => numbered(&name[1..], 10)?,
        },
    };
    Some((character, end + 1))
}

fn numbered(digits: &str, radix: u32) -> Option<char> {
    char::from_u32(u32::from_str_radix(digits, radix).ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECRET: &str = "k3Y/a+b=c&d é";

    fn passes(body: &[u8], cut: usize) -> bool {
        let mut echo = Echo::default();
        echo.watch(SECRET);
        echo.check_piece(&body[..cut]).and_then(|()| echo.check_piece(&body[cut..])).is_ok()
    }

    #[test]
    fn a_secret_is_found_in_every_encoding_and_across_pieces() {
        let mut bodies = Vec::from(
            [
                SECRET,
                "K3Y/A+B=C&D é",
                "k3Y%2Fa%2bb%3Dc%26d%20%C3%A9",
                "k3Y%2Fa%2Bb%3Dc%26d+%C3%A9",
                r"k3Y\/a+b\u003dc\u0026d \u00e9",
                "k3Y&#x2F;a&#43;b=c&amp;d é",
            ]
            .map(str::to_owned),
        );
        bodies.push(HEXLOWER.encode(SECRET.as_bytes()));
        bodies.extend(
            ["", "a", "ab"].map(|it| BASE64_NOPAD.encode(format!("{it}{SECRET}!").as_bytes())),
        );
        for body in bodies.iter().map(|body| format!("<\\& {body} &#;\\")) {
            assert!((0..body.len()).all(|cut| !passes(body.as_bytes(), cut)), "{body}");
        }
        assert!(passes("k3Y/a+b=c&d \\u12 &#xffffffff; &é; \\é %".as_bytes(), 3));
    }
}
