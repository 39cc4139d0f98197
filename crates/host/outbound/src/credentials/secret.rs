//! A secret on its way to a receiver.

use super::{CredentialKind, refresh, sealed::Sealed};
use crate::{
    Outbound,
    http::header::{HeaderName, HeaderValue},
};
use althing_protocol::{Error, Result};
use data_encoding::BASE64;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use zeroize::ZeroizeOnDrop;

const AUTHORIZATION: &str = "authorization";

/// The secret of a credential. It has no `Debug`, so no log can show it.
#[derive(Serialize, Deserialize, JsonSchema, ZeroizeOnDrop)]
pub struct CredentialSecret {
    /// The name of the credential.
    pub name: String,
    /// `password`, `api-key` or `oauth`.
    #[zeroize(skip)]
    pub kind: CredentialKind,
    /// The password, the key or the access token. No operation returns a refresh token.
    pub secret: String,
    /// The user that goes with the password or the token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The header that takes the API key, unless the key is a bearer token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    /// When the access token expires, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_us: Option<u64>,
}

impl CredentialSecret {
    /// The header that carries the secret in HTTP, marked as sensitive. None if no header can hold the secret.
    pub fn header(&self) -> Option<(HeaderName, HeaderValue)> {
        let Self { kind, secret, user, header, .. } = self;
        let (name, value) = match (kind, header) {
            (CredentialKind::Password, _) => {
                (AUTHORIZATION, basic(user.as_deref().unwrap_or_default(), secret))
            }
            (_, Some(header)) => (header.as_str(), secret.clone()),
            (_, None) => (AUTHORIZATION, format!("Bearer {secret}")),
        };
        let mut value = HeaderValue::try_from(value).ok()?;
        value.set_sensitive(true);
        Some((name.parse().ok()?, value))
    }
}

/// The value of `Authorization` for basic authentication.
pub(super) fn basic(user: &str, password: &str) -> String {
    format!("Basic {}", BASE64.encode(format!("{user}:{password}").as_bytes()))
}

/// An access token that is about to expire is refreshed first.
pub(super) async fn of(
    outbound: &Arc<Outbound>,
    name: &str,
    sealed: &Sealed,
) -> Result<CredentialSecret> {
    let (kind, secret, user, header, expires_us) = match sealed {
        Sealed::Password { user, password, .. } => {
            (CredentialKind::Password, password.clone(), user.clone(), None, None)
        }
        Sealed::ApiKey { header, key, .. } => {
            (CredentialKind::ApiKey, key.clone(), None, header.clone(), None)
        }
        Sealed::Oauth(grant) => {
            let account = refresh::Account { name: name.to_owned(), grant: (**grant).clone() };
            let tokens = refresh::fresh(outbound, &account).await?;
            let token = tokens.access_token.clone();
            (CredentialKind::Oauth, token, grant.user.clone(), None, tokens.expires_us)
        }
        Sealed::Webhook { .. } => {
            return Err(Error::invalid(format!(
                "credential {name}: is a webhook, whose address cannot be read back; name a password, an API key or an account"
            )));
        }
    };
    Ok(CredentialSecret { name: name.to_owned(), kind, secret, user, header, expires_us })
}
