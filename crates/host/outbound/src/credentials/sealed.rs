//! The keys of credentials, and their sealed values.

use super::oauth::Grant;
use crate::http::WebhookFormat;
use crate::stored;
use althing_capsules::{Capsules, Change};
use althing_context::records::check_name;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Deserializer, Serialize, de::DeserializeOwned};
use std::sync::Arc;
use zeroize::{ZeroizeOnDrop, Zeroizing};

/// People write here.
pub(super) const CREDENTIALS: &str = "/.althing/credentials/";
/// No extension writes in the reserved path, so the nodes write here for the extensions.
pub(super) const OWN: &str = "/.althing/nodes/credentials/own/";
/// The credentials that people store in one realm, and those that all extensions store together.
pub(super) const CREDENTIALS_MAX: usize = 256;

/// The plain text of a credential. It has no `Debug`, so no log can show it.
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
    /// In their normal form. A webhook has none, because its secret is its receiver.
    pub(super) fn receivers(&self) -> &[String] {
        match self {
            Self::Webhook { .. } => &[],
            Self::Password { receivers, .. } | Self::ApiKey { receivers, .. } => receivers,
            Self::Oauth(grant) => &grant.receivers,
        }
    }
}

/// An older node has sealed a password with one `receiver`.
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

/// The prefix of the keys that people write, or of the keys of one extension.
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

/// None if no node sealed `value` for `key`, or a newer node did. Blocks.
pub(super) fn unseal<T: DeserializeOwned>(
    capsules: &Capsules,
    view: &View,
    key: &str,
    value: &[u8],
) -> Result<Option<T>> {
    let plain = capsules.unseal_value(view, key, value)?;
    Ok(plain.and_then(|plain| serde_json::from_slice(&plain).ok()))
}

/// `command` stores the credential that the caller needs.
pub(super) async fn open(capsules: &Arc<Capsules>, name: &str, command: String) -> Result<Sealed> {
    let key = key(name)?;
    let name = name.to_owned();
    // A deleted credential must not be used once more by a node that lags.
    let opened = capsules.inspect(Freshness::Linearizable, move |capsules, view| {
        let stored = kv::get(view, &key)?.ok_or_else(|| {
            Error::not_found(format!("credential {name}: does not exist; run `{command}`"))
        })?;
        unseal(capsules, view, &key, &stored.value)?.ok_or_else(|| {
            Error::invalid(format!(
                "credential {name}: is damaged, or was sealed for another name; run `{command}`"
            ))
        })
    });
    opened.await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_password_of_an_older_node_keeps_its_receiver() {
        let old = r#"{"kind": "password", "password": "sesame", "receiver": "mqtts://nas:8883"}"#;
        assert_eq!(serde_json::from_str::<Sealed>(old).unwrap().receivers(), ["mqtts://nas:8883"]);
    }

    #[test]
    fn a_name_has_one_key() {
        assert_eq!(key("a").unwrap(), "/.althing/credentials/a");
        assert_eq!(key("a/b").unwrap(), "/.althing/nodes/credentials/own/a/b");
        for name in ["", "/a", "a/", "a/b/c", "../a", "a/..", "A"] {
            assert!(key(name).is_err(), "{name}");
        }
    }
}
