//! Decrypted secrets and their HTTP authentication headers.

use super::{CredentialKind, refresh, sealed::Sealed};
use crate::{
    Outbound,
    http::header::{HeaderName, HeaderValue},
};
use althing_context::Failure;
use althing_protocol::{Error, Result};
use data_encoding::BASE64;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use zeroize::ZeroizeOnDrop;

const AUTHORIZATION: &str = "authorization";

/// A credential's secret. Deliberately not `Debug`, to keep it out of logs.
#[derive(Serialize, Deserialize, JsonSchema, ZeroizeOnDrop)]
pub struct CredentialSecret {
    /// The name of the credential.
    pub name: String,
    /// `password`, `api-key` or `oauth`.
    #[zeroize(skip)]
    pub kind: CredentialKind,
    /// The password, the key or the access token. No operation returns a refresh token.
    pub secret: String,
    /// The user name for the password or token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// The header to send the API key in. Absent for a bearer token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub header: Option<String>,
    /// When the access token expires, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_us: Option<u64>,
}

impl CredentialSecret {
    /// Builds the HTTP authentication header, marked sensitive. Returns `None` if the secret cannot be sent as a
    /// header.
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

/// Extracts a credential's secret, first refreshing an access token that is about to expire.
pub(super) async fn of(
    outbound: &Arc<Outbound>,
    name: &str,
    sealed: &Sealed,
) -> Result<CredentialSecret, Failure> {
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
            )).into());
        }
    };
    Ok(CredentialSecret { name: name.to_owned(), kind, secret, user, header, expires_us })
}
