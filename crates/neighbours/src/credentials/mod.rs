//! Secrets in the realm, each with the one place that may receive it.
//!
//! The secret and its place are sealed together, and the seal is bound to the key. So a caller who may change other
//! settings, or copy keys, cannot send a secret elsewhere. No function here gives a secret to a client.

pub(crate) mod operations;

pub use operations::{Credential, CredentialKind, CredentialList};

use crate::{http, mqtt::Address, stored::check_name};
use althing_capsules::Capsules;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use reqwest::Url;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use zeroize::ZeroizeOnDrop;

const CREDENTIALS: &str = "/.althing/credentials/";
/// The longest secret.
pub const SECRET_BYTES_MAX: usize = 8 << 10;

/// The plain text of a credential. It has no `Debug`, so no log can show it.
#[derive(Serialize, Deserialize, ZeroizeOnDrop)]
#[serde(tag = "kind", rename_all = "kebab-case")]
enum Sealed {
    Webhook { address: String },
    Password { password: String, receiver: String },
}

pub(crate) fn key(name: &str) -> Result<String> {
    check_name("credential", name).map(|()| format!("{CREDENTIALS}{name}"))
}

/// None if no node sealed `value` for `key`, or a newer node did. Blocks.
fn unseal(capsules: &Capsules, view: &View, key: &str, value: &[u8]) -> Result<Option<Sealed>> {
    let plain = capsules.unseal_value(view, key, value)?;
    Ok(plain.and_then(|plain| serde_json::from_slice(&plain).ok()))
}

/// `command` stores the credential that the caller needs.
async fn open(capsules: &Arc<Capsules>, name: &str, command: String) -> Result<Sealed> {
    let (key, name) = (key(name)?, name.to_owned());
    // A deleted credential must not be used once more by a node that lags.
    let opened = capsules.look(Freshness::Linearizable, move |capsules, view| {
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

/// The address of a webhook.
pub(crate) async fn webhook(capsules: &Arc<Capsules>, name: &str) -> Result<Url> {
    if http::address(name).is_some() {
        return Err(Error::invalid(
            "webhook: is named by its address, which is a secret; run `althing credentials store NAME`, and give NAME",
        ));
    }
    let command = format!("althing credentials store {name}");
    let address = match &open(capsules, name, command).await? {
        Sealed::Webhook { address } => http::address(address),
        Sealed::Password { .. } => None,
    };
    address.ok_or_else(|| {
        Error::invalid(format!(
            "credential {name}: is no webhook; `althing credentials list` shows the webhooks"
        ))
    })
}

/// A password, if it was stored for `to`.
pub(crate) async fn password(capsules: &Arc<Capsules>, name: &str, to: &Address) -> Result<String> {
    let command = format!("althing credentials store {name} --for {to}");
    let fault = match &open(capsules, name, command.clone()).await? {
        Sealed::Password { password, receiver } if *receiver == to.to_string() => {
            return Ok(password.clone());
        }
        Sealed::Password { receiver, .. } => format!("may go only to {receiver}"),
        Sealed::Webhook { .. } => "is a webhook, not a password".to_owned(),
    };
    Err(Error::denied(format!("credential {name}: {fault}; run `{command}`")))
}
