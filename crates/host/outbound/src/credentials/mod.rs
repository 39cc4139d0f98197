//! Stored secrets, each with an allowlist of receivers that it may be sent to.
//!
//! A secret and its receivers are sealed together, and the seal is bound to the key. So a caller who may change other
//! settings, or copy keys, cannot send a secret elsewhere. Only `query:credentials.get.v1` returns a secret to a
//! client.
//!
//! ```text
//!   sealed, receiver, secret   the stored credential, its allowlist, and its decrypted form
//!   oauth, endpoint            the settings of an OAuth client, and requests to its token endpoint
//!   tokens, refresh, keeper    current tokens, refreshing under a lease, and scheduled refreshes
//!   operations, shown          the operations, and a credential without its secret
//! ```

pub mod api;
mod endpoint;
mod keeper;
mod oauth;
pub(crate) mod operations;
mod problems;
mod receiver;
mod refresh;
mod sealed;
mod secret;
mod shown;
mod tokens;

pub(crate) use keeper::keep;
pub use oauth::{Login, OauthClient};
pub(crate) use problems::problems;
pub(crate) use receiver::HOST_BYTES_MAX;
pub use receiver::{Receiver, check_receivers};
pub(crate) use refresh::Refreshes;
pub use sealed::key;
pub use secret::CredentialSecret;
pub use shown::{Credential, CredentialKind, CredentialList, CredentialState, list};

use crate::{Outbound, http, stored};
use althing_capsules::{Capsules, Change};
use althing_context::Failure;
use althing_protocol::{Error, RequiredGrant, Result};
use althing_realm::Freshness;
use reqwest::Url;
use sealed::{Sealed, open};
use std::sync::Arc;

/// Maximum length of a secret.
pub const SECRET_BYTES_MAX: usize = 8 << 10;
/// The program name in grants for node-local actions.
const NODE: &str = "node";

/// Returns the grant required to have the node send credential `name` to an allowed receiver.
///
/// # Errors
/// `invalid` if `name` is not a valid credential name.
pub fn use_need(name: &str) -> Result<RequiredGrant> {
    need("credential_use", name)
}

/// Returns the grant required to read the secret of credential `name`.
///
/// # Errors
/// `invalid` if `name` is not a valid credential name.
pub fn get_need(name: &str) -> Result<RequiredGrant> {
    need("credential_get", name)
}

/// Returns the grant prefix for `extension`'s credentials. `ext:` stops a grant for a user's credential from also
/// matching an extension with the same name.
pub fn own_prefix(extension: &str) -> String {
    format!("ext:{extension}/")
}

fn need(method: &str, name: &str) -> Result<RequiredGrant> {
    key(name)?;
    let own = name.split_once('/').map(|(extension, rest)| own_prefix(extension) + rest);
    Ok(RequiredGrant::new(NODE, method).at(own.as_deref().unwrap_or(name)))
}

/// Whether `name` has the form `EXTENSION/NAME`, meaning that an extension chose its receivers.
pub fn is_own(name: &str) -> bool {
    name.contains('/')
}

/// The secret, if the credential allows the scheme, host and port of `receiver`. An access token that is about to
/// expire is refreshed first. Checks no grants.
///
/// # Errors
/// `denied` if `receiver` is not allowed; `conflict` if the account must be reconnected; `unavailable` for transient
/// failures.
pub async fn secret_for(
    outbound: &Arc<Outbound>,
    name: &str,
    receiver: &str,
) -> Result<CredentialSecret, Failure> {
    let sealed = open_for(&outbound.capsules, name, &receiver::of_address(receiver)?).await?;
    secret::of(outbound, name, &sealed).await
}

/// Checks that the credential exists and allows `receiver`, without refreshing tokens.
///
/// # Errors
/// `not-found`, `invalid` or `denied`, with the command that stores the credential.
pub async fn check_receiver(outbound: &Outbound, name: &str, receiver: &str) -> Result<()> {
    open_for(&outbound.capsules, name, &receiver::of_address(receiver)?).await?;
    Ok(())
}

/// Deletes the credentials that an extension has stored.
///
/// # Errors
/// `unavailable` if the realm is not accepting writes.
pub async fn remove_of(capsules: &Arc<Capsules>, extension: &str) -> Result<()> {
    let folder = sealed::folder(Some(extension))?;
    let change = capsules.inspect(Freshness::Linearizable, move |_, view| {
        let all = stored::below(view, &folder, usize::MAX)?;
        let delete = |change: Change, (name, _): &(_, _)| change.delete(&format!("{folder}{name}"));
        Ok(all.iter().fold(Change::default(), delete))
    });
    capsules.commit_as_node(change.await?).await
}

/// Decrypts a credential and checks that it allows the normalised receiver `to`.
async fn open_for(capsules: &Arc<Capsules>, name: &str, to: &str) -> Result<Sealed, Failure> {
    let user = if to.starts_with("imap") { " --user USER" } else { "" };
    let store = format!("althing credentials store {name} --for {to}{user}");
    let sealed = open(capsules, name, store.clone()).await?;
    if sealed.receivers().iter().any(|receiver| receiver == to) {
        return Ok(sealed);
    }
    let store = format!("{store} --replace");
    let only = format!("may only be sent to {}", sealed.receivers().join(", "));
    let (fault, command) = match &sealed {
        Sealed::Webhook { .. } => ("is a webhook, not a password".to_owned(), store),
        Sealed::Oauth(_) => (only, format!("althing credentials connect {name} --for {to}")),
        _ => (only, store),
    };
    Err(Failure::fixed_by(Error::denied(format!("credential {name}: {fault}")), command))
}

pub(crate) async fn webhook(
    capsules: &Arc<Capsules>,
    name: &str,
) -> Result<(Url, Option<http::WebhookFormat>)> {
    if http::address(name).is_some() {
        return Err(Error::invalid(
            "webhook: expected a name, not the address, which is a secret; run `althing credentials store NAME`, and give NAME",
        ));
    }
    let command = format!("althing credentials store {name}");
    let address = match &open(capsules, name, command).await? {
        Sealed::Webhook { address, format } => http::address(address).map(|url| (url, *format)),
        _ => None,
    };
    address.ok_or_else(|| {
        Error::invalid(format!(
            "credential {name}: is not a webhook; `althing credentials list` shows the webhooks"
        ))
    })
}

/// Returns an MQTT broker password, if it may be sent to `to`.
///
/// # Errors
/// `not-found`, `invalid` or `denied`, with the command that stores the password.
pub async fn password(outbound: &Outbound, name: &str, to: &Receiver) -> Result<String, Failure> {
    match &open_for(&outbound.capsules, name, &to.to_string()).await? {
        Sealed::Password { password, .. } => Ok(password.clone()),
        _ => Err(Failure::fixed_by(
            Error::denied(format!("credential {name}: is not a password")),
            format!("althing credentials store {name} --for {to} --replace"),
        )),
    }
}
