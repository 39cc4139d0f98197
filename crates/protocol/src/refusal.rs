//! The code and data with which a contract refuses a call.
//!
//! A contract's error is one text, so they follow the message, each after a zero byte.

use crate::{json, limits::REFUSAL_DATA_BYTES_MAX, v1};
use serde_json::{Value, json};

const CODE_BYTES_MAX: usize = 64;

impl v1::Refusal {
    /// Splits a contract's error into its message and its refusal. A malformed refusal stays in the message.
    pub fn split(text: &str) -> (&str, Option<Self>) {
        match Self::parse(text) {
            Some((message, refusal)) => (message, Some(refusal)),
            None => (text, None),
        }
    }

    fn parse(text: &str) -> Option<(&str, Self)> {
        let (rest, data) = text.rsplit_once('\0')?;
        let (message, code) = rest.rsplit_once('\0')?;
        let is_allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'_');
        let is_valid = (1..=CODE_BYTES_MAX).contains(&code.len())
            && code.bytes().all(is_allowed)
            && data.len() <= REFUSAL_DATA_BYTES_MAX
            && json::read("data", data.as_bytes()).is_ok();
        is_valid.then(|| (message, Self { code: code.into(), data: data.into() }))
    }

    /// The form that clients get.
    pub fn to_json(&self) -> Value {
        json!({ "code": self.code, "data": self.data.parse::<Value>().ok() })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_well_formed_end_is_a_refusal() {
        let (message, refusal) = v1::Refusal::split("a\0b\0taken\0{\"by\": 7}");
        assert_eq!(message, "a\0b");
        assert_eq!(refusal.unwrap().to_json(), json!({"code": "taken", "data": {"by": 7}}));
        let long = format!("no\0taken\0\"{}\"", "a".repeat(REFUSAL_DATA_BYTES_MAX));
        for text in ["no", "no\0null", "no\0\0null", "no\0Taken\0null", "no\0taken\0{", &long] {
            assert_eq!(v1::Refusal::split(text), (text, None));
        }
    }
}
