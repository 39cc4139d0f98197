//! Extracts numeric values from message payloads.

use althing_context::words::quoted;
use althing_protocol::charset::{UTF_8, decode_lossy};
use serde_json::Value;
use std::{collections::BTreeMap, mem};

/// Maximum payload size. Sensor messages are typically a few hundred bytes.
pub(crate) const PAYLOAD_BYTES_MAX: usize = 16 << 10;
const MAP: &str = "use --map to turn a word into a number";

/// The reason a number could not be extracted.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The message lacks the field. Many devices send only the fields that changed.
    Absent(String),
    /// The message does not hold a valid number.
    Bad(String),
}

/// Parses a number from `payload` or its JSON `field`, using `map` to convert text values.
pub(crate) fn number(
    payload: &[u8],
    field: Option<&str>,
    map: &BTreeMap<String, f64>,
) -> Result<Option<f64>, Fault> {
    let word = word(payload, field)?;
    of_text(&word, map).map_err(|()| {
        let shown = quoted(&word);
        let flag = "name a field with --field";
        Fault::Bad(match field {
            Some(field) => format!("the field {} is not a number: {shown}; {MAP}", quoted(field)),
            None if word.starts_with('{') => format!("the message {shown} is not a number; {flag}"),
            None => format!("the message {shown} is not a number; {MAP}"),
        })
    })
}

/// Extracts the text of `payload` or its JSON `field`.
pub(crate) fn word(payload: &[u8], field: Option<&str>) -> Result<String, Fault> {
    if payload.len() > PAYLOAD_BYTES_MAX {
        return Err(Fault::Bad(format!("the message has more than {PAYLOAD_BYTES_MAX} bytes")));
    }
    let text = decode_lossy(payload, UTF_8);
    // Firmware written in C often includes the NUL terminator.
    let text = text.trim_end_matches('\0').trim();
    let Some(field) = field else { return Ok(text.to_owned()) };
    let json: Value = serde_json::from_str(text)
        .or_else(|_| serde_json::from_str(&quote_bare_words(text)))
        .map_err(|_| Fault::Bad(format!("the message {} is not JSON", quoted(text))))?;
    let value = find(&json, field).map(text_of).ok_or_else(|| {
        Fault::Absent(format!("the message {} has no field {}", quoted(text), quoted(field)))
    })?;
    Ok(value.trim().to_owned())
}

/// A string without its quotes, or any other value as JSON.
pub(crate) fn text_of(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Converts text to a number. Empty text is ignored, since older Zigbee2MQTT versions send it after each button press.
fn of_text(text: &str, map: &BTreeMap<String, f64>) -> Result<Option<f64>, ()> {
    let text = text.to_lowercase();
    let mapped = map.iter().find(|(word, _)| word.to_lowercase() == text);
    Ok(Some(match (mapped, text.as_str()) {
        (Some((_, number)), _) => *number,
        (None, "") => return Ok(None),
        (None, "on" | "true" | "open") => 1.0,
        (None, "off" | "false" | "closed") => 0.0,
        (None, number) => number.parse().ok().filter(|it: &f64| it.is_finite()).ok_or(())?,
    }))
}

/// Quotes bare values that are invalid in JSON, such as `nan`, `-Infinity` or `1.#INF`.
fn quote_bare_words(text: &str) -> String {
    let mut json = String::new();
    let mut word = String::new();
    let mut is_string = false;
    let mut is_escaped = false;
    for sign in text.chars() {
        if !is_string && !"{}[],:\"".contains(sign) {
            word.push(sign);
            continue;
        }
        let word = mem::take(&mut word);
        let is_json = word.trim().is_empty() || serde_json::from_str::<Value>(&word).is_ok();
        json += &if is_json { word } else { Value::from(word.trim()).to_string() };
        json.push(sign);
        is_string ^= sign == '"' && !is_escaped;
        is_escaped = sign == '\\' && !is_escaped;
    }
    json + &word
}

/// Looks up a dotted path in nested objects and arrays. Keys may contain dots, like Tasmota's `PM2.5`.
fn find<'a>(json: &'a Value, path: &str) -> Option<&'a Value> {
    let step = |key: &str| json.get(key).or_else(|| json.get(key.parse::<usize>().ok()?));
    let deeper = |(at, _)| find(step(&path[..at])?, &path[at + 1..]);
    step(path).or_else(|| path.match_indices('.').find_map(deeper))
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::{RngExt, SeedableRng, rngs::StdRng};

    const TASMOTA: &str =
        r#"{"AM2301":{"Temperature":21.4},"SDS0X1":{"PM2.5":7},"ENERGY":{"Power":[3,40]}}"#;

    fn number(payload: &[u8], field: Option<&str>) -> Result<Option<f64>, Fault> {
        super::number(payload, field, &BTreeMap::new())
    }

    #[test]
    fn non_finite_number_invalidates_only_its_own_field() {
        let spellings =
            "nan NaN -nan +nan -nan(ind) inf -inf +INF Infinity -Infinity 1.#QNAN 1e999";
        for word in spellings.split(' ') {
            let message = format!(
                r#"{{"a\\":"x\", nan:","nan": {word} ,"list":[{word},2],"text":"nan,inf","Power":41}}"#
            );
            let read = |field| number(message.as_bytes(), Some(field));
            assert_eq!([read("Power"), read("list.1")], [Ok(Some(41.0)), Ok(Some(2.0))], "{word}");
            for (field, text) in [("nan", word), ("list.0", word), ("text", "nan,inf")] {
                let found = read(field);
                assert!(matches!(&found, Err(Fault::Bad(why)) if why.contains(text)), "{found:?}");
            }
        }
    }

    #[test]
    fn words_map_to_numbers_ignoring_case_and_empty_text_is_skipped() {
        let map = [("Single".to_owned(), 1.0), ("GEÖFFNET".into(), 2.0), ("true".into(), 0.0)];
        let read = |text: &str, field| super::number(text.as_bytes(), field, &map.clone().into());
        for (word, expected) in [("OPEN", 1.0), ("Closed", 0.0), ("sINGLE", 1.0), ("geöffnet", 2.0)]
        {
            assert_eq!(read(word, None), Ok(Some(expected)));
            assert_eq!(read(&format!(r#"{{"a":"{word}"}}"#), Some("a")), Ok(Some(expected)));
        }
        assert_eq!(read(r#"{"a":true}"#, Some("a")), Ok(Some(0.0)));
        assert_eq!(read(r#"{"a":""}"#, Some("a")), Ok(None));
        assert_eq!(
            super::number(br#"{"a":""}"#, Some("a"), &[("".into(), 0.0)].into()),
            Ok(Some(0.0))
        );
        assert!(matches!(read("double", None), Err(Fault::Bad(why)) if why.contains("--map")));
    }

    #[test]
    fn parses_numbers_in_common_device_formats() {
        for (payload, field, expected) in [
            ("-18.5", None, -18.5),
            ("\u{feff} 1e3\r\n\0", None, 1_000.0),
            ("ON", None, 1.0),
            (r#"{"contact":false}"#, Some("contact"), 0.0),
            (r#"{"humidity":"45.5"}"#, Some("humidity"), 45.5),
            (TASMOTA, Some("AM2301.Temperature"), 21.4),
            (TASMOTA, Some("SDS0X1.PM2.5"), 7.0),
            (TASMOTA, Some("ENERGY.Power.1"), 40.0),
        ] {
            assert_eq!(number(payload.as_bytes(), field), Ok(Some(expected)), "{payload}");
        }
    }

    #[test]
    fn non_numeric_payloads_are_rejected_with_a_reason() {
        let deep = "[".repeat(10_000);
        let long = "1".repeat(PAYLOAD_BYTES_MAX + 1);
        for (payload, field, words) in [
            ("nan", None, "not a number"),
            ("1e999", None, "not a number"),
            ("21,5", None, "not a number"),
            (TASMOTA, None, "--field"),
            (TASMOTA, Some("AM2301"), "not a number"),
            (r#"{"t":null}"#, Some("t"), "not a number"),
            (&deep, Some("t"), "not JSON"),
            (&long, None, "more than 16384 bytes"),
        ] {
            let found = number(payload.as_bytes(), field);
            assert!(matches!(&found, Err(Fault::Bad(why)) if why.contains(words)), "{found:?}");
        }
        assert!(matches!(number(TASMOTA.as_bytes(), Some("t")), Err(Fault::Absent(_))));
    }

    #[test]
    fn corrupt_message_yields_a_finite_number_or_a_short_error() {
        let mut chance = StdRng::seed_from_u64(1);
        for _ in 0..5_000 {
            let mut payload = TASMOTA.as_bytes().to_vec();
            payload[chance.random_range(0..TASMOTA.len())] = chance.random();
            match number(&payload, Some("SDS0X1.PM2.5")) {
                Ok(number) => assert!(number.is_none_or(f64::is_finite)),
                Err(Fault::Absent(why) | Fault::Bad(why)) => {
                    assert!(why.chars().count() < 200 && !why.contains(char::is_control));
                }
            }
        }
    }
}
