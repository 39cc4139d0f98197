//! Detects encodings that could hide email addresses and card numbers from redaction.
//!
//! Logs and web pages are full of harmless escapes, hashes and tokens. An undeclared encoding is therefore reported
//! only if it decodes to sensitive text or contains an entire file.

use crate::Searches;

/// Encoding declarations in MIME, vCard and URLs, in lowercase and without spaces or quotes.
const DECLARATIONS: [(&str, &str); 8] = [
    ("encoding:base64", "base64"),
    ("encoding=base64", "base64"),
    (";base64,", "base64"),
    ("encoding:quoted-printable", "quoted-printable"),
    ("encoding=quoted-printable", "quoted-printable"),
    ("encoding:x-uue", "uuencode"),
    ("encoding:uue", "uuencode"),
    ("charset=utf-7", "UTF-7"),
];
/// Longer base64 is treated as a file. This length fits in the overlap of two windows.
const TOKEN_BYTES_MAX: usize = 800;
/// Base64-encoded magic numbers of gzip, ZIP and PDF.
const FILES: [&str; 3] = ["H4sI", "UEsDB", "JVBERi"];
/// Encoders never wrap lines shorter than this.
const LINE_BYTES_MIN: usize = 60;

/// Returns the name of the first encoding in `text` that could hide sensitive data.
pub(crate) fn find(text: &str) -> Option<&'static str> {
    declared(text).or_else(|| has_token(text).then_some("base64 or hexadecimal")).or_else(|| {
        has_escape(text).then_some("an address or a card number with escapes or special characters")
    })
}

fn declared(text: &str) -> Option<&'static str> {
    let mut bare = text.to_ascii_lowercase();
    bare.retain(|c| !c.is_ascii_whitespace() && c != '"');
    let is_word = |rest: &str| matches!(rest.split('?').nth(1), Some("b" | "q"));
    let begins_file = |line: &str| {
        let rest = line.strip_prefix("begin ").map(str::as_bytes);
        matches!(rest, Some([b'4'..=b'7', b'0'..=b'7', b'0'..=b'7', b' ', ..]))
    };
    let declared = DECLARATIONS.iter().find(|(mark, _)| bare.contains(mark)).map(|(_, name)| *name);
    declared
        .or_else(|| bare.split("=?").skip(1).any(is_word).then_some("an encoded header of mail"))
        .or_else(|| text.lines().any(begins_file).then_some("uuencode"))
}

fn has_token(text: &str) -> bool {
    let mut token = Vec::new();
    for part in text.as_bytes().split_inclusive(|byte| sextet(*byte).is_none()) {
        let is_joined = !token.is_empty();
        let digits = &part[..part.iter().take_while(|byte| sextet(**byte).is_some()).count()];
        token.extend(digits);
        // Check each line separately too, since the lines may be independent tokens.
        if is_joined && hides(digits) {
            return true;
        }
        let is_full =
            digits.is_empty() || (digits.len() >= LINE_BYTES_MIN && digits.len() % 4 == 0);
        if !(is_full && part.last().is_some_and(u8::is_ascii_whitespace)) {
            if hides(&token) {
                return true;
            }
            token.clear();
        }
    }
    hides(&token)
}

fn hides(token: &[u8]) -> bool {
    // Too short to encode an email address, which needs at least six bytes.
    if token.len() < 8 {
        return false;
    }
    let kinds = [u8::is_ascii_uppercase, u8::is_ascii_lowercase, u8::is_ascii_digit];
    let reveals = |text: Vec<u8>| text.len() >= 6 && Searches::mask(&text) != text;
    (token.len() > TOKEN_BYTES_MAX && kinds.iter().all(|is| token.iter().any(is)))
        || FILES.iter().any(|mark| token.starts_with(mark.as_bytes()))
        || reveals(decoded(token, 6, sextet))
        || reveals(decoded(token, 4, |digit| char::from(digit).to_digit(16)))
}

/// Decodes `token`, which has `width` bits per digit. Returns nothing for binary data, which could match an address by
/// chance.
fn decoded(token: &[u8], width: u32, value: fn(u8) -> Option<u32>) -> Vec<u8> {
    let (mut bytes, mut bits, mut count) = (Vec::new(), 0, 0);
    for digit in token.iter().map_while(|digit| value(*digit)) {
        (bits, count) = (bits << width | digit, count + width);
        if count >= 8 {
            count -= 8;
            bytes.push((bits >> count) as u8);
        }
    }
    let printable =
        bytes.iter().filter(|byte| matches!(byte, 0 | b'\t'..=b'\r' | b' '..=b'~')).count();
    if printable * 10 >= bytes.len() * 9 || str::from_utf8(&bytes).is_ok() {
        // Strip zero bytes so that UTF-16 can be searched too.
        bytes.retain(|byte| *byte != 0);
        return bytes;
    }
    Vec::new()
}

/// Decodes a standard or URL-safe base64 digit.
fn sextet(byte: u8) -> Option<u32> {
    Some(u32::from(match byte {
        b'A'..=b'Z' => byte - b'A',
        b'a'..=b'z' => byte - b'a' + 26,
        b'0'..=b'9' => byte - b'0' + 52,
        b'+' | b'-' => 62,
        b'/' | b'_' => 63,
        _ => return None,
    }))
}

/// Returns whether decoding escapes reveals sensitive data that masking missed.
fn has_escape(text: &str) -> bool {
    if unescaped(text) == text {
        return false;
    }
    let masked = Searches::mask(text.as_bytes());
    // A URL within a URL is escaped twice.
    let plain = unescaped(&unescaped(&String::from_utf8_lossy(&masked)));
    let finds = |text: &[u8]| Searches::mask(text).iter().zip(text).filter(|(a, b)| a != b).count();
    finds(plain.as_bytes()) > finds(&masked)
}

fn unescaped(mut rest: &str) -> String {
    let mut plain = String::with_capacity(rest.len());
    while let Some(first) = rest.chars().next() {
        let (meant, bytes) = escape(&plain, rest).unwrap_or((first, first.len_utf8()));
        rest = &rest[bytes..];
        plain.extend(match meant {
            NOTHING | '\u{AD}' | '\u{200C}'..='\u{200F}' | '\u{2060}' | '\u{FEFF}' => None,
            '\u{A0}' | '\u{2000}'..='\u{200A}' | '\u{202F}' | '\u{3000}' => Some(' '),
            '\u{2010}'..='\u{2013}' | '\u{2212}' => Some('-'),
            // Full-width ASCII forms.
            '\u{FF01}'..='\u{FF5E}' => char::from_u32(u32::from(meant) - 0xFEE0),
            _ => Some(meant),
        });
    }
    plain
}

/// A zero-width space represents a soft line break.
const NOTHING: char = '\u{200B}';

/// Decodes an escape at the start of `rest`, returning the character and the escape's length.
fn escape(before: &str, rest: &str) -> Option<(char, usize)> {
    let code = |digits: &str, radix| char::from_u32(u32::from_str_radix(digits, radix).ok()?);
    let hex = |from, to| Some((code(rest.get(from..to)?, 16)?, to));
    let digits_before = || before.bytes().rev().take_while(u8::is_ascii_digit).count();
    // vCard and iCalendar fold long lines. A short line before a space may be a row of a table.
    let is_long =
        || before.bytes().rev().take_while(|byte| *byte != b'\n').nth(LINE_BYTES_MIN).is_some();
    match rest.as_bytes() {
        [b'%', ..] | [b'=', b'4', b'0', b'a'..=b'z' | b'A'..=b'Z', ..] => hex(1, 3),
        [b'\\', b'u', ..] => hex(2, 6),
        [b'\\', b'x', ..] => hex(2, 4),
        [b'\\', sign @ (b'@' | b'.' | b'-'), ..] => Some((char::from(*sign), 2)),
        [b'=', b'\n', ..] => Some((NOTHING, 2)),
        [b'=', b'\r', b'\n', ..] => Some((NOTHING, 3)),
        [b'\n', b' ', ..] if is_long() => Some((NOTHING, 2)),
        [b'\r', b'\n', b' ', ..] if is_long() => Some((NOTHING, 3)),
        // Form encoding uses `+` for the spaces in a card number.
        [b'+', b'0'..=b'9', ..] if matches!(digits_before(), 4 | 6) => Some((' ', 1)),
        [b'&', ..] => {
            let name = &rest[1..rest.bytes().take(12).position(|byte| byte == b';')?];
            let meant = match name.as_bytes() {
                [b'#', b'x' | b'X', ..] => code(&name[2..], 16)?,
                [b'#', ..] => code(&name[1..], 10)?,
                b"commat" => '@',
                b"period" => '.',
                b"amp" => '&',
                b"nbsp" | b"thinsp" | b"ndash" => ' ',
                _ => return None,
            };
            Some((meant, name.len() + 2))
        }
        _ => None,
    }
}
