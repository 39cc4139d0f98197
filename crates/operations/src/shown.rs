//! Formats text, numbers and times for display.

use crate::text::steers;
use std::{
    borrow::Cow,
    time::{Duration, UNIX_EPOCH},
};

/// `text` without control and bidirectional formatting characters, so that stored data cannot manipulate a terminal.
pub fn printable(text: &str) -> Cow<'_, str> {
    if !text.contains(steers) {
        return Cow::Borrowed(text);
    }
    let shown = |c: char| if steers(c) { c.escape_default().to_string() } else { c.to_string() };
    Cow::Owned(text.chars().map(shown).collect())
}

/// A one-line preview of a value. Text is truncated to `width` characters.
pub fn preview(bytes: &[u8], width: usize) -> String {
    let Ok(text) = std::str::from_utf8(bytes) else {
        return format!("({} bytes)", bytes.len());
    };
    let shown = printable(text);
    if shown.chars().count() <= width {
        return shown.into_owned();
    }
    let mut cut: String = shown.chars().take(width.saturating_sub(1)).collect();
    cut.push('…');
    cut
}

/// Microseconds since the epoch as a time in UTC.
pub fn time(us: u64) -> String {
    // The format cannot represent years after 9999.
    const LATEST_US: u64 = 253_402_300_799_000_000;
    if us > LATEST_US {
        return format!("{us} us");
    }
    humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_micros(us)).to_string()
}

/// Formats a number with thousands separators.
pub fn number(n: u64) -> String {
    let digits = n.to_string();
    digits.as_bytes().rchunks(3).rev().map(String::from_utf8_lossy).collect::<Vec<_>>().join(" ")
}

/// Formats a count and a noun, adding an s for the plural.
pub fn counted(n: u64, what: &str) -> String {
    format!("{} {what}{}", number(n), if n == 1 { "" } else { "s" })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn previews_are_truncated_and_flag_binary_data() {
        assert_eq!(preview(b"abc", 3), "abc");
        assert_eq!(preview("abäd".as_bytes(), 3), "ab…");
        assert_eq!(preview(&[0xff, 0], 9), "(2 bytes)");
        assert_eq!(printable("a\u{202e}b\u{7}"), "a\\u{202e}b\\u{7}");
    }

    #[test]
    fn times_and_numbers() {
        assert_eq!(time(1_500_000), "1970-01-01T00:00:01.500Z");
        assert_eq!(time(u64::MAX), format!("{} us", u64::MAX));
        assert_eq!([number(7), number(1_234), number(1_234_567)], ["7", "1 234", "1 234 567"]);
    }
}
