//! Reads a photo's capture date from its Google Takeout JSON file.

use althing_models_wire::Moment;
use althing_protocol::charset::{UTF_8, decode_lossy};
use serde_json::Value;

pub(crate) fn takeout_date(file: &[u8]) -> Option<Moment> {
    let notes: Value = serde_json::from_str(&decode_lossy(file, UTF_8)).ok()?;
    // Do not use `creationTime`, which is when the photo was uploaded to Google.
    let timestamp = notes.pointer("/photoTakenTime/timestamp")?;
    Moment::of_unix(timestamp.as_i64().or_else(|| timestamp.as_str()?.parse().ok())?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reads_utf16_and_dates_before_1970() {
        let text =
            "\u{feff}{\"title\": \"Bäume\",\r\n\"photoTakenTime\": {\"timestamp\": \"-86400\"}}";
        let utf16: Vec<_> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
        for file in [text.as_bytes(), &utf16] {
            let date = takeout_date(file).map(String::from);
            assert_eq!(date.as_deref(), Some("1969-12-31T00:00:00Z"));
        }
    }

    #[test]
    fn other_files_and_unset_times_have_no_date() {
        for file in [
            "",
            "[]",
            r#"{"creationTime": {"timestamp": "1660471200"}}"#,
            r#"{"photoTakenTime": {"timestamp": "0"}}"#,
            r#"{"photoTakenTime": {"timestamp": 1660471200000}}"#,
        ] {
            assert_eq!(takeout_date(file.as_bytes()), None, "{file}");
        }
    }
}
