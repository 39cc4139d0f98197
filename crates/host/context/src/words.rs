//! Human-readable formatting of numbers, times and sentences.

use althing_operations::text::on_one_line;
use std::time::{Duration, UNIX_EPOCH};

/// Spells out numbers below ten.
pub fn count(n: u64) -> String {
    const WORDS: [&str; 10] =
        ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];
    let word = usize::try_from(n).ok().and_then(|n| WORDS.get(n));
    word.map_or_else(|| n.to_string(), |word| (*word).to_owned())
}

/// Capitalizes the first letter of `text`.
pub fn capital(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

/// Truncates untrusted text to one short line and quotes it.
pub fn quoted(text: &str) -> String {
    format!("\"{}\"", on_one_line(text, 60))
}

/// Formats an error message as a sentence.
pub fn said(text: &str) -> String {
    let text = text.trim().trim_end_matches('.');
    format!("{}.", capital(text))
}

/// Formats a time of day, including the date unless it is today.
pub fn time(us: u64, now_us: u64) -> String {
    const DAY_US: u64 = 86_400_000_000;
    // RFC 3339 cannot represent years after 9999.
    let us = us.min(253_402_300_799_000_000);
    let text =
        humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_micros(us)).to_string();
    let (date, time) = text.split_once('T').unwrap_or(("", &text));
    let time = time.get(..5).unwrap_or(time);
    if us / DAY_US == now_us / DAY_US {
        format!("{time} UTC")
    } else {
        format!("{date} {time} UTC")
    }
}

/// Formats a size in MiB or GiB, matching the web UI and CLI.
pub fn size(bytes: u64) -> String {
    match bytes >> 20 {
        mib @ ..1024 => format!("{mib} MiB"),
        mib => format!("{:.1} GiB", mib as f64 / 1024.0),
    }
}
