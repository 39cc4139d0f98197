//! The number in a message.

use althing_outbound::stored::quoted;
use serde_json::Value;

/// Messages of sensors have a few hundred bytes.
pub(crate) const PAYLOAD_BYTES_MAX: usize = 16 << 10;

/// Why a message gives no number.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    /// The message lacks the field. Many devices send only the fields that changed.
    Absent(String),
    /// The message has something else in the place of the number.
    Bad(String),
}

/// The number that `payload` is, or that its `field` has.
pub(crate) fn number(payload: &[u8], field: Option<&str>) -> Result<f64, Fault> {
    if payload.len() > PAYLOAD_BYTES_MAX {
        return Err(Fault::Bad(format!("the message has more than {PAYLOAD_BYTES_MAX} bytes")));
    }
    let text = String::from_utf8_lossy(payload);
    // Firmware in C often sends the end of its string along.
    let text = text.trim_start_matches('\u{feff}').trim_end_matches('\0').trim();
    let Some(field) = field else {
        let hint = if text.starts_with('{') { "; name a field with --field" } else { "" };
        let fault = || Fault::Bad(format!("the message {} is no number{hint}", quoted(text)));
        return of_text(text).ok_or_else(fault);
    };
    let json: Value = serde_json::from_str(text)
        .map_err(|_| Fault::Bad(format!("the message {} is no JSON", quoted(text))))?;
    let value = find(&json, field).ok_or_else(|| {
        Fault::Absent(format!("the message {} has no field {}", quoted(text), quoted(field)))
    })?;
    let number = match value {
        Value::String(text) => of_text(text.trim()),
        Value::Bool(is_on) => Some(f64::from(*is_on)),
        other => other.as_f64(),
    };
    number.ok_or_else(|| {
        Fault::Bad(format!(
            "the field {} has no number: {}",
            quoted(field),
            quoted(&value.to_string())
        ))
    })
}

fn of_text(text: &str) -> Option<f64> {
    match text.to_ascii_lowercase().as_str() {
        "on" | "true" => Some(1.0),
        "off" | "false" => Some(0.0),
        number => number.parse().ok().filter(|number: &f64| number.is_finite()),
    }
}

/// Dots lead into objects and arrays. A key may have a dot itself, like Tasmota's `PM2.5`.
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

    #[test]
    fn numbers_are_found_as_devices_send_them() {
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
            assert_eq!(number(payload.as_bytes(), field), Ok(expected), "{payload}");
        }
    }

    #[test]
    fn anything_else_gives_a_reason() {
        let (deep, long) = ("[".repeat(10_000), "1".repeat(PAYLOAD_BYTES_MAX + 1));
        for (payload, field, words) in [
            ("nan", None, "no number"),
            ("1e999", None, "no number"),
            ("21,5", None, "no number"),
            (TASMOTA, None, "--field"),
            (TASMOTA, Some("AM2301"), "has no number"),
            (r#"{"t":null}"#, Some("t"), "has no number"),
            (&deep, Some("t"), "no JSON"),
            (&long, None, "more than 16384 bytes"),
        ] {
            let found = number(payload.as_bytes(), field);
            assert!(matches!(&found, Err(Fault::Bad(why)) if why.contains(words)), "{found:?}");
        }
        assert!(matches!(number(TASMOTA.as_bytes(), Some("t")), Err(Fault::Absent(_))));
    }

    #[test]
    fn a_damaged_message_gives_a_finite_number_or_a_short_line() {
        let mut chance = StdRng::seed_from_u64(1);
        for _ in 0..5_000 {
            let mut payload = TASMOTA.as_bytes().to_vec();
            payload[chance.random_range(0..TASMOTA.len())] = chance.random();
            match number(&payload, Some("SDS0X1.PM2.5")) {
                Ok(number) => assert!(number.is_finite()),
                Err(Fault::Absent(why) | Fault::Bad(why)) => {
                    assert!(why.chars().count() < 200 && !why.contains(char::is_control));
                }
            }
        }
    }
}
