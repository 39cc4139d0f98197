//! Generates passwords, and reads them as people type them.

use althing_protocol::SecretKey;
use data_encoding::BASE64;
use http::{HeaderMap, header::AUTHORIZATION};
use rand::RngExt as _;

/// The first page of a phone's keyboard, without the letters that resemble digits.
const LETTERS: &[u8] = b"abcdefghjkmnpqrstuvwxyz";
/// 20 random letters have 90 bits, which is beyond guessing even with a fast hash.
const LENGTH: usize = 20;
const GROUP_LENGTH: usize = 4;

/// A password or sign-in code in lower case, without separators.
pub struct Password(String);

/// The hash that names a password's record. It does not unlock anything.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct PasswordId(pub(super) blake3::Hash);

impl Password {
    pub(super) fn generate() -> Self {
        Self::with_length(LENGTH)
    }

    /// Generates `length` random letters, of 4.5 bits each.
    pub fn with_length(length: usize) -> Self {
        let mut random = rand::rng();
        let letters = (0..length).map(|_| LETTERS[random.random_range(0..LETTERS.len())]);
        Self(letters.map(char::from).collect())
    }

    /// Reads what a person has typed, ignoring case and separators.
    pub fn typed(text: &str) -> Self {
        Self(text.to_lowercase().chars().filter(|it| it.is_alphanumeric()).collect())
    }

    /// The form to show, like `abcd-efgh`.
    pub fn in_groups(&self) -> String {
        let groups = self.0.as_bytes().chunks(GROUP_LENGTH).map(String::from_utf8_lossy);
        groups.collect::<Vec<_>>().join("-")
    }

    /// Identifies the password without containing it.
    pub fn id(&self) -> PasswordId {
        PasswordId(blake3::derive_key("althing password id v1", self.0.as_bytes()).into())
    }

    /// The key with which the device signs.
    pub fn key(&self) -> SecretKey {
        SecretKey::from_seed(&blake3::derive_key("althing password key v1", self.0.as_bytes()))
    }
}

/// The contents of `Authorization: Basic`.
pub(super) struct Credentials {
    pub(super) user: String,
    pub(super) password: Password,
}

impl Credentials {
    pub(super) fn of(headers: &HeaderMap) -> Option<Self> {
        let (scheme, encoded) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
        if !scheme.eq_ignore_ascii_case("basic") {
            return None;
        }
        let decoded = BASE64.decode(encoded.trim().as_bytes()).ok()?;
        // Windows puts `DOMAIN\` before the user, in its own code page.
        let decoded = String::from_utf8_lossy(&decoded);
        let (user, password) = decoded.rsplit_once(':')?;
        let user = user.rsplit_once('\\').map_or(user, |(_, user)| user);
        Some(Self { user: user.trim().to_lowercase(), password: Password::typed(password) })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(value: &str) -> Option<Credentials> {
        Credentials::of(&HeaderMap::from_iter([(AUTHORIZATION, value.parse().unwrap())]))
    }

    #[test]
    fn case_and_separators_do_not_matter() {
        let password = Password::generate();
        let shown = password.in_groups();
        assert_eq!(shown.split('-').map(str::len).collect::<Vec<_>>(), [4; 5]);
        for separator in ["", "-", " ", "\u{2013}"] {
            let typed = shown.to_uppercase().replace('-', separator);
            assert!(Password::typed(&typed).id() == password.id(), "{typed}");
        }
        assert!(Password::typed(&shown[1..]).id() != password.id());
        assert!(Password::generate().id() != password.id());
    }

    #[test]
    fn a_windows_domain_is_ignored() {
        for pair in [&b"ann:ab"[..], b"Ann :ab", b"B\xdcRO\\ann:ab", b"home.local:3000\\ann:ab"] {
            let credentials = parse(&format!("basic {}", BASE64.encode(pair))).unwrap();
            assert_eq!(credentials.user, "ann");
            assert_eq!(credentials.password.0, "ab");
        }
    }

    #[test]
    fn other_schemes_and_malformed_values_are_no_credentials() {
        for value in ["", "Basic", "Basic !", "Basic YW5u", "Bearer YW5uOmFi"] {
            assert!(parse(value).is_none(), "{value}");
        }
    }
}
