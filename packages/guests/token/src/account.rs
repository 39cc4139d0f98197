//! Token accounts.

use althing_sdk::{Error, Result, context};
use serde::{Deserialize, Deserializer, Serialize, de};
use std::fmt;

/// Maximum length of a program id.
const PROGRAM_BYTES_MAX: usize = 64;

/// An account id: either `key:` followed by 64 hex digits, or `program:` followed by a program id.
///
/// Each account has one canonical spelling, so that tokens cannot be sent to an unusable variant.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Account(String);

impl Account {
    /// The direct caller: a key or another program. This is never inferred from the instruction's author, who may have
    /// intended something else.
    pub fn of_caller() -> Self {
        Self(context::caller().to_string())
    }

    /// Parses an account id.
    ///
    /// # Errors
    /// If `text` is not a valid account.
    pub fn parse(text: String) -> Result<Self> {
        let valid = match text.split_once(':') {
            Some(("key", hex)) => hex.len() == 64 && hex.bytes().all(is_hex),
            Some(("program", id)) => is_program(id),
            _ => false,
        };
        if valid {
            return Ok(Self(text));
        }
        let shown: String = text.chars().take(80).collect();
        Err(Error::new(format!(
            "account {shown:?}: wants key: and 64 hexadecimal digits in lower case, or program: and \
             the id of a program"
        )))
    }

    /// Returns the account id as a string.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for Account {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Account {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::parse(String::deserialize(deserializer)?).map_err(de::Error::custom)
    }
}

fn is_hex(byte: u8) -> bool {
    matches!(byte, b'0'..=b'9' | b'a'..=b'f')
}

fn is_program(id: &str) -> bool {
    let inner = |b: u8| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-' || b == b'_';
    id.len() <= PROGRAM_BYTES_MAX
        && id.as_bytes().first().is_some_and(u8::is_ascii_lowercase)
        && id.bytes().all(inner)
}

#[cfg(test)]
mod tests {
    use super::Account;

    #[test]
    fn only_canonical_account_ids_are_accepted() {
        let hex = "0123456789abcdef".repeat(4);
        for text in [format!("key:{hex}"), "program:shop-2".into(), "program:a".into()] {
            assert_eq!(Account::parse(text.clone()).map(|a| a.to_string()), Ok(text));
        }
        for text in [
            hex.clone(),
            format!("key:{}", hex.to_uppercase()),
            format!("key:{hex}0"),
            format!("key: {}", &hex[1..]),
            "key:".into(),
            "program:".into(),
            "program:Shop".into(),
            "program:2nd".into(),
            format!("program:{}", "a".repeat(65)),
            "role:admin".into(),
            String::new(),
        ] {
            assert!(Account::parse(text.clone()).is_err(), "{text}");
        }
    }
}
