//! Canonical JSON (RFC 8785): each value has exactly one encoding, so hashes match on all nodes.
//!
//! The error texts of this module are part of outcomes, so they are frozen.

mod numbers;
mod read;
mod shape;
#[cfg(test)]
mod tokens;
mod write;

pub use shape::Shape;

use crate::{Error, Result, limits::JSON_DEPTH_MAX};
use numbers::Integers;
use serde_json::Value;

/// Extra nesting allowed for the input that wraps a message. The total stays below serde_json's limit.
const LEVELS_AROUND: usize = 32;

/// Canonicalises the JSON `text`. `what` identifies it in errors.
///
/// # Errors
/// `invalid` for malformed JSON, nesting deeper than [`JSON_DEPTH_MAX`], and JSON that parsers could interpret
/// differently according to I-JSON (RFC 7493): duplicate keys, integers that a double cannot represent, numbers outside
/// the range of doubles, and lone surrogates. Unlike in I-JSON, strings may contain noncharacters. A number with a
/// decimal point or exponent means the nearest double, even if it is an integer.
pub fn canonical(what: &str, text: &[u8]) -> Result<Vec<u8>> {
    let mut form = Vec::with_capacity(text.len());
    write::form(&mut form, &read::strict(what, text, JSON_DEPTH_MAX, Integers::Doubles)?);
    Ok(form)
}

/// The canonical form of `value`.
///
/// # Errors
/// As [`canonical`].
pub fn canonical_value(what: &str, value: &Value) -> Result<Vec<u8>> {
    // A `Value` may have nesting or numbers that are not allowed in canonical JSON.
    canonical(what, value.to_string().as_bytes())
}

/// Checks that `text` is canonical.
///
/// # Errors
/// As for [`canonical`], and if `text` differs from its canonical form.
pub fn check_canonical(what: &str, text: &[u8]) -> Result<()> {
    if canonical(what, text)? == text {
        return Ok(());
    }
    Err(Error::invalid(format!(
        "{what}: is JSON, but not in the canonical form (RFC 8785): keys in order, no spaces, one form \
         of each number"
    )))
}

/// Parses the JSON `text` strictly.
///
/// # Errors
/// As [`canonical`].
pub fn parse(what: &str, text: &[u8]) -> Result<Value> {
    read::strict(what, text, JSON_DEPTH_MAX, Integers::Doubles).map(Value::from)
}

/// Parses JSON `text` that wraps our messages, without silently altering any value. Supports 64-bit integers.
///
/// # Errors
/// As for [`canonical`], except that 64-bit integers and 32 more levels of nesting are allowed.
pub fn read(what: &str, text: &[u8]) -> Result<Value> {
    let depth_max = JSON_DEPTH_MAX + LEVELS_AROUND;
    read::strict(what, text, depth_max, Integers::Bits64).map(Value::from)
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn check(text: &str, canonical_form: &str) {
        let form = canonical("text", text.as_bytes()).unwrap_or_else(|e| panic!("{text}: {e}"));
        assert_eq!(String::from_utf8(form).unwrap(), canonical_form, "{text}");
        check_canonical("text", canonical_form.as_bytes()).unwrap();
    }

    #[test]
    fn each_value_has_one_canonical_form() {
        for (text, form) in [
            (" { \"b\" : 1.0 , \"a\" : [ ] } ", r#"{"a":[],"b":1}"#),
            ("1e2", "100"),
            ("-0", "0"),
            ("-0.0", "0"),
            ("1E-7", "1e-7"),
            ("0.1", "0.1"),
            ("1e21", "1e+21"),
            ("333333333.33333329", "333333333.3333333"),
            ("9007199254740992", "9007199254740992"),
            ("1e20", "100000000000000000000"),
            ("-9007199254740991", "-9007199254740991"),
            ("\"\\u0041\\/\\u00e9\"", "\"A/é\""),
            ("\"\\ud83d\\ude00\"", "\"😀\""),
            ("\"\\u0007\"", "\"\\u0007\""),
            // Keys are sorted by UTF-16 code units, so U+1F600 comes before U+FB33.
            ("{\"\u{fb33}\":1,\"\u{1f600}\":2}", "{\"\u{1f600}\":2,\"\u{fb33}\":1}"),
            ("\"12345678901234567890123\"", "\"12345678901234567890123\""),
            ("\"\\\"12345678901234567890123\"", "\"\\\"12345678901234567890123\""),
        ] {
            check(text, form);
        }
    }

    fn refused(text: &[u8], reason: &str) {
        let error = canonical("message", text).expect_err(reason);
        assert_eq!(error.kind, crate::Kind::Invalid);
        let text = String::from_utf8_lossy(&text[..text.len().min(60)]);
        assert!(error.message.starts_with("message: "), "{text}: {error}");
        assert!(error.message.contains(reason), "{text}: {error}");
    }

    #[test]
    fn ambiguous_json_is_rejected() {
        for (text, reason) in [
            ("", "ends too early"),
            ("{", "ends too early"),
            ("hello", "no JSON"),
            ("1 2", "no JSON"),
            ("NaN", "no JSON"),
            ("Infinity", "no JSON"),
            ("1e400", "no double is as large"),
            ("-1e400", "no double is as large"),
            ("{\"a\":1,\"a\":1}", "key \"a\" twice"),
            ("{\"a\":1,\"\\u0061\":2}", "key \"a\" twice"),
            ("9007199254740993", "no double"),
            ("-9007199254740993", "no double"),
            ("123456789012345678901234567890", "no double"),
            ("[-123456789012345678901]", "no double"),
            ("1152921504606846976", "no double"),
            ("\"\\ud800\"", "message: has half of a surrogate pair"),
            ("\"\\udc00\\ud800\"", "message: has half of a surrogate pair"),
            ("\"\\ud800\" 2", "is no JSON"),
            ("\"a\nb\"", "no JSON"),
        ] {
            refused(text.as_bytes(), reason);
        }
        refused(b"\"\xff\"", "no JSON");
        for (open, close) in [("[", "]"), ("{\"a\":", "}")] {
            let nested = |depth: usize| format!("{}1{}", open.repeat(depth), close.repeat(depth));
            assert!(canonical("text", nested(JSON_DEPTH_MAX).as_bytes()).is_ok());
            refused(nested(JSON_DEPTH_MAX + 1).as_bytes(), "levels");
            refused(open.repeat(100_000).as_bytes(), "levels");
        }
    }

    #[test]
    fn inputs_may_contain_64_bit_integers() {
        let of = |text: &str| read("input", text.as_bytes());
        for text in ["18446744073709551615", "-9223372036854775808", "[1,9007199254740993]"] {
            assert_eq!(of(text).unwrap().to_string(), text);
        }
        for text in ["18446744073709551617", "-9223372036854775809", "{\"a\":1,\"a\":1}"] {
            assert_eq!(of(text).unwrap_err().kind, crate::Kind::Invalid, "{text}");
        }
    }

    #[test]
    fn non_canonical_json_is_reported() {
        let error = check_canonical("state", b"{\"a\": 1}").unwrap_err();
        assert!(error.message.contains("canonical form"), "{error}");
    }

    fn values() -> impl Strategy<Value = Value> {
        let leaf = prop_oneof![
            Just(Value::Null),
            any::<bool>().prop_map(Value::from),
            any::<i32>().prop_map(Value::from),
            prop::num::f64::NORMAL.prop_map(Value::from),
            ".*".prop_map(Value::from),
        ];
        leaf.prop_recursive(4, 32, 4, |inner| {
            prop_oneof![
                prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
                prop::collection::btree_map(".*", inner, 0..4)
                    .prop_map(|map| Value::Object(map.into_iter().collect())),
            ]
        })
    }

    proptest! {
        #[test]
        fn canonicalisation_is_idempotent(value in values()) {
            let form = canonical_value("value", &value).unwrap();
            prop_assert_eq!(&canonical("form", &form).unwrap(), &form);
            prop_assert_eq!(&serde_json_canonicalizer::to_vec(&value).unwrap(), &form);
            let pretty = serde_json::to_vec_pretty(&value).unwrap();
            prop_assert_eq!(canonical("pretty", &pretty).unwrap(), form);
        }

        #[test]
        fn arbitrary_bytes_do_not_panic(bytes: Vec<u8>) {
            let _ = canonical("bytes", &bytes);
        }
    }
}
