//! IMAP encodings for strings, folder names, dates and UID sets.

use data_encoding::BASE64_NOPAD;

const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

/// Quotes `text`, which must not contain control characters.
pub(super) fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('\\', "\\\\").replace('"', "\\\""))
}

/// Encodes a folder name in IMAP's modified UTF-7.
pub(super) fn folder(name: &str) -> String {
    let letters: Vec<_> = name.chars().collect();
    let mut encoded = String::new();
    for run in letters.chunk_by(|a, b| a.is_ascii() == b.is_ascii()) {
        let run = String::from_iter(run);
        if run.is_ascii() {
            encoded += &run.replace('&', "&-");
        } else {
            let bytes: Vec<_> = run.encode_utf16().flat_map(u16::to_be_bytes).collect();
            encoded += &format!("&{}-", BASE64_NOPAD.encode(&bytes).replace('/', ","));
        }
    }
    encoded
}

/// The inverse of [`folder`]. A run that cannot be decoded stays as it is.
pub(super) fn readable(encoded: &str) -> String {
    let decode = |run: &str| {
        let bytes = BASE64_NOPAD.decode(run.replace(',', "/").as_bytes()).ok()?;
        let units: Vec<_> = bytes.as_chunks().0.iter().copied().map(u16::from_be_bytes).collect();
        String::from_utf16(&units).ok().filter(|text| !text.is_empty())
    };
    let mut parts = encoded.split('&');
    let mut name = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let (run, rest) = part.split_once('-').unwrap_or(("", part));
        name += &decode(run).unwrap_or_else(|| format!("&{run}"));
        name += rest;
    }
    name
}

/// Converts ` 4-Mar-2025 10:00:00 +0100` to `2025-03-04`.
pub(super) fn day(date: &str) -> Option<String> {
    let mut parts = date.trim_start().split(['-', ' ']);
    let day = parts.next()?;
    let month = parts.next()?;
    let year = parts.next()?;
    let month = 1 + MONTHS.iter().position(|known| known.eq_ignore_ascii_case(month))?;
    // Dates are compared as strings, so each field must have a fixed width.
    let year = year.parse::<u16>().ok().filter(|year| *year <= 9999)?;
    let day = day.parse::<u8>().ok().filter(|day| (1..=31).contains(day))?;
    Some(format!("{year:04}-{month:02}-{day:02}"))
}

pub(super) fn set(uids: &[u32]) -> String {
    uids.iter().map(u32::to_string).collect::<Vec<_>>().join(",")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn converts_imap_folder_names_and_dates() {
        assert_eq!(folder("Käufe/R&D"), "K&AOQ-ufe/R&-D");
        assert_eq!(folder("台北"), "&U,BTFw-");
        assert_eq!(quoted(r#"a"\"#), r#""a\"\\""#);
        assert_eq!(day(" 4-Mar-2025 10:00:00 +0100").as_deref(), Some("2025-03-04"));
        assert_eq!(day("soon"), None);
    }

    #[test]
    fn out_of_range_date_is_treated_as_unknown() {
        for date in ["4-Mar-20255", "104-Mar-2025", "0-Mar-2025"] {
            assert_eq!(day(date), None, "{date}");
        }
    }
}
