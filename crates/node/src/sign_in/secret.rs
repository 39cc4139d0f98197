//! A token's secret, in the form that can be encrypted for a key.

use althing_capsules::{unwrap_key, wrap_key};
use althing_protocol::{AccessToken, BEARER_PREFIX, PublicKey, Result, SecretKey};
use data_encoding::BASE32_NOPAD;
use zeroize::Zeroizing;

const CONTEXT: &[u8] = b"althing sign-in token v1";

/// The random bytes of a token.
pub(super) struct TokenSecret(Zeroizing<[u8; 32]>);

impl TokenSecret {
    /// Returns `None` unless `token` has the form of those that Althing makes.
    pub(super) fn parse(token: &str) -> Option<Self> {
        let text = AccessToken::secret_in(token);
        let digits = Zeroizing::new(text.strip_prefix(BEARER_PREFIX)?.to_uppercase());
        let bytes = Zeroizing::new(BASE32_NOPAD.decode(digits.as_bytes()).ok()?);
        let secret = Self(Zeroizing::new(<[u8; 32]>::try_from(bytes.as_slice()).ok()?));
        (secret.text() == text).then_some(secret)
    }

    pub(super) fn text(&self) -> String {
        format!("{BEARER_PREFIX}{}", BASE32_NOPAD.encode(self.0.as_slice()).to_lowercase())
    }

    pub(super) fn holder(&self) -> PublicKey {
        AccessToken::key_of(&self.text()).public()
    }

    /// Returns `None` if `recipient` is not a usable key.
    pub(super) fn wrap_for(&self, recipient: &PublicKey) -> Result<Option<String>> {
        wrap_key(recipient, CONTEXT, &self.0)
    }

    pub(super) fn open(wrapped: &str, recipient: &SecretKey) -> Option<Self> {
        unwrap_key(recipient, CONTEXT, wrapped).map(Self)
    }
}
