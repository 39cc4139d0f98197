//! Storage keys and encryption for credentials.

use super::oauth::Grant;
use crate::http::WebhookFormat;
use crate::stored;
use althing_capsules::{Capsules, Change};
use althing_context::Failure;
use althing_context::records::check_name;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Deserializer, Serialize, de::DeserializeOwned};
use std::sync::Arc;
use zeroize::{ZeroizeOnDrop, Zeroizing};

/// Key prefix for user credentials.
pub(super) const CREDENTIALS: &str = "/.althing/credentials/";
/// Key prefix for extension credentials. Nodes write these, since extensions cannot write reserved paths.
pub(super) const OWN: &str = "/.althing/nodes/credentials/own/";
/// Maximum user credentials per realm. The same limit applies separately to all extensions combined.
pub(super) const CREDENTIALS_MAX: usize = 256;

/// A decrypted credential. Deliberately not `Debug`, to keep it out of logs.
#[derive(Serialize, Deserialize, ZeroizeOnDrop)]
#[serde(tag = "kind", rename_all = "kebab-case")]
pub(super) enum Sealed {
    Webhook {
        address: String,
        #[zeroize(skip)]
        #[serde(skip_serializing_if = "Option::is_none")]
        format: Option<WebhookFormat>,
    },
    Password {
        password: String,
        user: Option<String>,
        #[serde(alias = "receiver", deserialize_with = "one_or_many")]
        receivers: Vec<String>,
    },
    ApiKey {
        key: String,
        header: Option<String>,
        receivers: Vec<String>,
    },
    Oauth(#[zeroize(skip)] Box<Grant>),
}

impl Sealed {
    /// Returns the normalised receivers. Empty for a webhook, whose secret is itself the address.
    pub(super) fn receivers(&self) -> &[String] {
        match self {
            Self::Webhook { .. } => &[],
            Self::Password { receivers, .. } | Self::ApiKey { receivers, .. } => receivers,
            Self::Oauth(grant) => &grant.receivers,
        }
    }
}

/// Deserialises a list of receivers, or the single `receiver` that old records have.
fn one_or_many<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Receivers {
        One(String),
        Many(Vec<String>),
    }
    Ok(match Receivers::deserialize(deserializer)? {
        Receivers::One(one) => vec![one],
        Receivers::Many(many) => many,
    })
}

/// Returns the key prefix for `extension`'s credentials, or for user credentials if `None`.
pub(super) fn folder(extension: Option<&str>) -> Result<String> {
    match extension {
        Some(extension) => {
            check_name("credential", extension).map(|()| format!("{OWN}{extension}/"))
        }
        None => Ok(CREDENTIALS.to_owned()),
    }
}

/// The key of the credential `NAME` or `EXTENSION/NAME`.
///
/// # Errors
/// `invalid` for any other name.
pub fn key(name: &str) -> Result<String> {
    let (extension, name) = name.split_once('/').map_or((None, name), |(a, b)| (Some(a), b));
    check_name("credential", name)?;
    Ok(folder(extension)? + name)
}

pub(super) async fn seal(capsules: &Capsules, key: &str, plain: &impl Serialize) -> Result<Change> {
    capsules.seal_value(key, &Zeroizing::new(stored::encode(plain)?)).await
}

/// Decrypts and parses `value`. Returns `None` if the seal is invalid for `key` or the format is too new. Blocks.
pub(super) fn unseal<T: DeserializeOwned>(
    capsules: &Capsules,
    view: &View,
    key: &str,
    value: &[u8],
) -> Result<Option<T>> {
    let plain = capsules.keyring.unseal_value(view, key, value)?;
    Ok(plain.and_then(|plain| serde_json::from_slice(&plain).ok()))
}

/// Loads and decrypts a credential. `command` is the CLI command that errors suggest for storing it.
pub(super) async fn open(
    capsules: &Arc<Capsules>,
    name: &str,
    command: String,
) -> Result<Sealed, Failure> {
    let key = key(name)?;
    // Read linearizably, so that a lagging node cannot use a deleted credential.
    let stored = capsules.inspect(Freshness::Linearizable, move |capsules, view| {
        kv::get(view, &key)?.map(|stored| unseal(capsules, view, &key, &stored.value)).transpose()
    });
    let error = match stored.await? {
        Some(Some(sealed)) => return Ok(sealed),
        Some(None) => Error::invalid("is damaged, or was sealed for another name"),
        None => Error::not_found("does not exist"),
    };
    Err(Failure::fixed_by(error.at(format!("credential {name}")), command))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn legacy_single_receiver_format_is_accepted() {
        let old = r#"{"kind": "password", "password": "sesame", "receiver": "mqtts://nas:8883"}"#;
        assert_eq!(serde_json::from_str::<Sealed>(old).unwrap().receivers(), ["mqtts://nas:8883"]);
    }

    #[test]
    fn credential_names_map_to_unique_keys() {
        assert_eq!(key("a").unwrap(), "/.althing/credentials/a");
        assert_eq!(key("a/b").unwrap(), "/.althing/nodes/credentials/own/a/b");
        for name in ["", "/a", "a/", "a/b/c", "../a", "a/..", "A"] {
            assert!(key(name).is_err(), "{name}");
        }
    }
}
