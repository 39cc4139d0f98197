//! Bytes in JSON: a string if they are valid UTF-8, otherwise base64.
//!
//! A field `value` has a sibling `value_base64`, and exactly one of them is present.

use althing_protocol::{Error, Hash, PublicKey, Result, prefix};
use data_encoding::BASE64;
use serde_json::{Map, Value};

/// Decodes whichever of `field` and `field_base64` is set. Exactly one is required.
///
/// # Errors
/// `invalid` if neither or both are set, or the base64 is malformed.
pub fn bytes(field: &str, text: Option<String>, base64: Option<String>) -> Result<Vec<u8>> {
    optional_bytes(field, text, base64)?.ok_or_else(|| {
        Error::invalid(format!("{field}: missing; give {field} (text) or {field}_base64"))
    })
}

/// Decodes whichever of `field` and `field_base64` is set, if any.
///
/// # Errors
/// `invalid` if both are set or the base64 is malformed.
pub fn optional_bytes(
    field: &str,
    text: Option<String>,
    base64: Option<String>,
) -> Result<Option<Vec<u8>>> {
    match (text, base64) {
        (None, None) => Ok(None),
        (Some(text), None) => Ok(Some(text.into_bytes())),
        (None, Some(base64)) => decode_base64(&format!("{field}_base64"), &base64).map(Some),
        (Some(_), Some(_)) => Err(Error::invalid(format!(
            "{field}: given twice; give {field} (text) or {field}_base64, not both"
        ))),
    }
}

/// Parses `prefix` as user input, or takes the bytes of `prefix_base64` literally.
pub(crate) fn typed_prefix(
    text: Option<String>,
    base64: Option<String>,
) -> Result<Option<Vec<u8>>> {
    optional_bytes("prefix", text.as_deref().map(prefix::read).transpose()?, base64)
}

/// Decodes the `base64` value of `field`.
///
/// # Errors
/// `invalid`, naming the field.
pub fn decode_base64(field: &str, base64: &str) -> Result<Vec<u8>> {
    BASE64
        .decode(base64.as_bytes())
        .map_err(|e| Error::invalid(format!("{field}: not base64 (standard, padded): {e}")))
}

/// Base64 of `bytes`, standard and padded.
pub fn encode_base64(bytes: &[u8]) -> String {
    BASE64.encode(bytes)
}

/// `(text, None)` if `bytes` are UTF-8, else `(None, base64)`: the two fields of an output.
pub fn text_or_base64(bytes: Vec<u8>) -> (Option<String>, Option<String>) {
    match String::from_utf8(bytes) {
        Ok(text) => (Some(text), None),
        Err(error) => (None, Some(encode_base64(error.as_bytes()))),
    }
}

/// Adds `bytes` to a document: as `name` if they are text, else as `name_base64`.
pub fn insert(document: &mut Map<String, Value>, name: &str, bytes: Vec<u8>) {
    match text_or_base64(bytes) {
        (Some(text), _) => document.insert(name.to_owned(), text.into()),
        (None, base64) => document.insert(format!("{name}_base64"), base64.into()),
    };
}

/// A key change as reported by `GET /v1/watch` and `althing kv watch --json`. A deleted key has no `value`.
pub fn changed_key(key: Vec<u8>, value: Option<Vec<u8>>, modify: u64) -> Value {
    let mut document = Map::new();
    insert(&mut document, "key", key);
    match value {
        Some(value) => insert(&mut document, "value", value),
        None => drop(document.insert("deleted".into(), true.into())),
    }
    document.insert("modify".into(), modify.into());
    document.into()
}

/// Parses the hexadecimal public key in `field`.
///
/// # Errors
/// `invalid`, naming the field.
pub fn public_key(field: &str, hex: &str) -> Result<PublicKey> {
    hex.parse().map_err(|e: Error| Error::invalid(format!("{field}: {}", e.message)))
}

/// Parses the hexadecimal hash in `field`.
///
/// # Errors
/// `invalid`, naming the field.
pub fn hash(field: &str, hex: &str) -> Result<Hash> {
    hex.parse().map_err(|e: Error| Error::invalid(format!("{field}: {}", e.message)))
}

/// Whether a character is invisible but affects how surrounding text is displayed: control characters, line breaks and
/// bidirectional marks. Joiners, as used in Persian and emoji, are excluded.
pub fn steers(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{ad}' | '\u{61c}' | '\u{200b}' | '\u{200e}' | '\u{200f}' | '\u{feff}')
        || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{e0000}'..='\u{e007f}')
}

/// Prepares a name for use in a sentence: replaces control and formatting characters, and truncates it to `chars_max`.
pub fn on_one_line(text: &str, chars_max: usize) -> String {
    let shown = text.chars().map(|c| if steers(c) { char::REPLACEMENT_CHARACTER } else { c });
    match text.chars().nth(chars_max) {
        Some(_) => shown.take(chars_max.saturating_sub(1)).chain(['…']).collect(),
        None => shown.collect(),
    }
}

/// Quotes `text` as a single shell word.
pub fn shell_word(text: &str) -> String {
    let is_plain = |b: u8| b.is_ascii_alphanumeric() || b"/._-+=:@%,".contains(&b);
    match !text.is_empty() && text.bytes().all(is_plain) {
        true => text.to_owned(),
        false => format!("'{}'", text.replace('\'', r"'\''")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn arbitrary_bytes_round_trip(given: Vec<u8>) {
            let (text, base64) = text_or_base64(given.clone());
            prop_assert!(text.is_some() != base64.is_some());
            prop_assert_eq!(bytes("value", text, base64).unwrap(), given);
        }
    }

    #[test]
    fn a_name_is_sanitised_to_one_line() {
        assert_eq!(on_one_line("kitchen", 7), "kitchen");
        assert_eq!(on_one_line("kitchens", 7), "kitche…");
        assert_eq!(on_one_line("a\r\n\u{202e}b\u{2067}", 9), "a\u{fffd}\u{fffd}\u{fffd}b\u{fffd}");
        for kept in ["<b>&amp;</b>", "می\u{200c}خواهم", "👩\u{200d}🍳", "Küche"] {
            assert_eq!(on_one_line(kept, 20), kept);
        }
    }

    #[test]
    fn requires_either_text_or_base64() {
        let some = || Some("YQ==".to_owned());
        assert!(bytes("value", None, None).unwrap_err().message.contains("value_base64"));
        assert!(bytes("value", some(), some()).unwrap_err().message.contains("not both"));
        assert_eq!(bytes("value", None, some()).unwrap(), b"a");
        assert!(
            bytes("value", None, Some("%".into())).unwrap_err().message.contains("value_base64")
        );
    }
}
