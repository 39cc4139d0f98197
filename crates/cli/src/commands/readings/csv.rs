//! Formats values as CSV that spreadsheets interpret correctly.

use crate::output;
use althing_readings::csv_file::looks_like_formula;

/// CSV header, with a BOM so that spreadsheets detect UTF-8.
pub(super) const HEAD: &str = "\u{feff}time (UTC),series,mean,min,max,unit\r\n";

/// Formats one value. Spreadsheets recognize a timestamp if a space separates date and time.
pub(super) fn line(time_us: u64, series: &str, values: [f64; 3], unit: &str) -> String {
    let time = output::time(time_us).replace('T', " ").replace('Z', "");
    let [mean, min, max] = values;
    format!("{time},{},{mean},{min},{max},{}\r\n", cell(series), cell(unit))
}

/// Formats a text cell. Text that looks like a formula gets a leading apostrophe, so that spreadsheets do not run it.
pub(crate) fn cell(text: &str) -> String {
    let guard = if looks_like_formula(text) { "'" } else { "" };
    match text.contains([',', ';', '"', '\n', '\r', '\t']) {
        true => format!("\"{guard}{}\"", text.replace('"', "\"\"")),
        false => format!("{guard}{text}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_a_time_numbers_and_escaped_text() {
        let line = |series, unit| line(1_790_000_000_123_000, series, [-1.5, -2.0, 1e-7], unit);
        let time = "2026-09-21 14:13:20.123";
        assert_eq!(line("a/b/c", "°C"), format!("{time},a/b/c,-1.5,-2,0.0000001,°C\r\n"));
        assert_eq!(line("-a/b/c", "=1+1"), format!("{time},'-a/b/c,-1.5,-2,0.0000001,'=1+1\r\n"));
        let series = "a/b/c";
        let unit = " @x,\"y\"";
        let quoted = format!("{time},a/b/c,-1.5,-2,0.0000001,\"' @x,\"\"y\"\"\"\r\n");
        assert_eq!(line(series, unit), quoted);
    }
}
