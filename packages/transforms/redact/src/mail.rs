//! Masks email addresses of the form `local@domain`, where the domain has a dot and a non-numeric last label.

use crate::MASK;

/// Only the end of a longer local part is masked. The standard allows 64 bytes, but mailing lists use more.
const LOCAL_BYTES_MAX: usize = 256;
/// The longest domain that fits into an address.
const DOMAIN_BYTES_MAX: usize = 255;
/// At this buffer size, bytes that can no longer belong to a local part are flushed.
const HELD_BYTES_MAX: usize = 16 * LOCAL_BYTES_MAX;

/// Masks e-mail addresses.
#[derive(Debug, Default)]
pub(crate) struct Addresses {
    /// Buffered text that may be part of an address.
    held: Vec<u8>,
    /// Offset of the domain in `held`, once an `@` has been seen.
    domain: Option<usize>,
    /// The previous byte, needed to classify the second byte of a UTF-8 character.
    before: u8,
    /// Whether the previous byte was a backslash that escapes the next one.
    escapes: bool,
    /// Whether `held` directly follows an escaping backslash.
    is_escaped: bool,
}

impl Addresses {
    /// Consumes `input`, and appends the bytes that are final to `output`.
    pub(crate) fn take(&mut self, input: &[u8], output: &mut Vec<u8>) {
        for &byte in input {
            let is_letter = is_letter(byte, self.before);
            if let Some(domain) = self.domain {
                if self.continues_domain(domain, byte, is_letter) {
                    self.before = byte;
                    self.held.push(byte);
                    continue;
                }
                self.end_domain(domain, output);
            }
            if is_letter || self.is_local_sign(byte) {
                self.hold(byte, output);
            } else if byte == b'@' && !self.held.is_empty() {
                self.held.push(byte);
                self.domain = Some(self.held.len());
            } else {
                output.append(&mut self.held);
                output.push(byte);
            }
            self.before = byte;
            self.escapes = byte == b'\\' && !self.escapes;
        }
    }

    /// Flushes the buffer at the end of input.
    pub(crate) fn end(&mut self, output: &mut Vec<u8>) {
        if let Some(domain) = self.domain {
            self.end_domain(domain, output);
        }
        output.append(&mut self.held);
    }

    fn hold(&mut self, byte: u8, output: &mut Vec<u8>) {
        if self.held.is_empty() {
            self.is_escaped = self.escapes;
        }
        if self.held.len() == HELD_BYTES_MAX {
            output.extend(self.held.drain(..HELD_BYTES_MAX - LOCAL_BYTES_MAX));
            self.is_escaped = false;
        }
        self.held.push(byte);
    }

    /// Returns whether `byte` can extend the domain without creating an empty label or exceeding the length limit.
    fn continues_domain(&self, domain: usize, byte: u8, is_letter: bool) -> bool {
        let names = &self.held[domain..];
        let after_name = !names.is_empty() && !names.ends_with(b".");
        let belongs = is_letter || matches!(byte, b'-' | MASK) || byte == b'.' && after_name;
        belongs && names.len() < DOMAIN_BYTES_MAX
    }

    /// Masks the buffered text if it is an address. Keeps the text after `@` buffered, since it may start another
    /// address, as in `a@b@example.org`.
    fn end_domain(&mut self, domain: usize, output: &mut Vec<u8>) {
        let names = trimmed(&self.held[domain..]);
        if is_domain(names) {
            let end = domain + names.len();
            let local = &self.held[..domain - 1];
            let escape = if self.is_escaped { escape_bytes(local) } else { 0 };
            let begin = escape.max(local.len().saturating_sub(LOCAL_BYTES_MAX));
            self.held[begin..end].fill(MASK);
        }
        output.extend(self.held.drain(..domain));
        self.domain = None;
        self.is_escaped = false;
    }

    /// Punctuation allowed in a local part. Characters that more often surround an address are excluded, and an
    /// apostrophe counts only within a name: `o'neill@example.org`.
    fn is_local_sign(&self, byte: u8) -> bool {
        match byte {
            b'.' | b'_' | b'%' | b'+' | b'-' | b'#' | b'$' | b'&' | b'~' | b'!' | MASK => true,
            b'\'' => !self.held.is_empty(),
            _ => false,
        }
    }
}

/// Strips trailing punctuation, like a full stop.
fn trimmed(names: &[u8]) -> &[u8] {
    let last = names.iter().rposition(|byte| !matches!(*byte, b'.' | b'-' | MASK));
    &names[..last.map_or(0, |last| last + 1)]
}

/// Whether there are at least two labels and the last is not numeric. `1.2.3` is a package version.
fn is_domain(names: &[u8]) -> bool {
    let Some(dot) = names.iter().rposition(|byte| *byte == b'.') else { return false };
    let last = &names[dot + 1..];
    last.len() >= 2 && !last[0].is_ascii_digit()
}

/// Matches ASCII letters and digits, and two-byte UTF-8 characters such as `ü` and `ж`.
fn is_letter(byte: u8, before: u8) -> bool {
    let begins_pair = |byte| matches!(byte, 0xC3..=0xDF);
    let ends_pair = matches!(byte, 0x80..=0xBF) && begins_pair(before);
    byte.is_ascii_alphanumeric() || begins_pair(byte) || ends_pair
}

/// The number of leading bytes that complete a JSON escape: `n` in `\n`, `u003c` in `\u003c`. Masking them would break
/// the surrounding JSON.
fn escape_bytes(text: &[u8]) -> usize {
    match text {
        [b'u', code @ ..] if code.len() >= 4 && code[..4].iter().all(u8::is_ascii_hexdigit) => 5,
        [b'b' | b'f' | b'n' | b'r' | b't', ..] => 1,
        _ => 0,
    }
}
