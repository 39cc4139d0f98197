//! A secret on its way to a receiver.

use super::{refresh, sealed::Sealed};
use crate::{
    Outbound,
    http::header::{HeaderName, HeaderValue},
};
use althing_protocol::{Error, Result};
use data_encoding::BASE64;
use std::sync::Arc;
use zeroize::ZeroizeOnDrop;

const AUTHORIZATION: &str = "authorization";

/// The plain text of a credential. It has no `Debug`, so no log can show it.
#[derive(ZeroizeOnDrop)]
pub enum Secret {
    /// A password.
    Password {
        /// The user, if the credential names one.
        user: Option<String>,
        /// The secret.
        password: String,
    },
    /// A key for an HTTP API.
    ApiKey {
        /// The header that takes the bare key. Without one, the key is a bearer token.
        header: Option<String>,
        /// The secret.
        key: String,
    },
    /// An access token of OAuth 2 that has not expired.
    Token {
        /// The user, if the credential names one. XOAUTH2 needs the user.
        user: Option<String>,
        /// The secret.
        token: String,
    },
}

impl Secret {
    /// The password, key or token alone.
    pub fn text(&self) -> &str {
        match self {
            Self::Password { password: text, .. }
            | Self::ApiKey { key: text, .. }
            | Self::Token { token: text, .. } => text,
        }
    }

    /// The user of a password or of a token.
    pub fn user(&self) -> Option<&str> {
        match self {
            Self::Password { user, .. } | Self::Token { user, .. } => user.as_deref(),
            Self::ApiKey { .. } => None,
        }
    }

    /// The header that carries the secret in HTTP, marked as sensitive. None if no header can hold the secret.
    pub fn header(&self) -> Option<(HeaderName, HeaderValue)> {
        let (name, value) = match self {
            Self::Password { user, password } => {
                (AUTHORIZATION, basic(user.as_deref().unwrap_or_default(), password))
            }
            Self::ApiKey { header: Some(header), key } => (header.as_str(), key.clone()),
            Self::ApiKey { .. } | Self::Token { .. } => {
                (AUTHORIZATION, format!("Bearer {}", self.text()))
            }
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

/// The secret of a credential, and the end of an access token in microseconds since the Unix epoch.
pub(super) async fn of(
    outbound: &Arc<Outbound>,
    name: &str,
    sealed: &Sealed,
) -> Result<(Secret, Option<u64>)> {
    match sealed {
        Sealed::Password { user, password, .. } => {
            Ok((Secret::Password { user: user.clone(), password: password.clone() }, None))
        }
        Sealed::ApiKey { header, key, .. } => {
            Ok((Secret::ApiKey { header: header.clone(), key: key.clone() }, None))
        }
        Sealed::Oauth(grant) => {
            let tokens = refresh::fresh(outbound, name, grant).await?;
            let token = tokens.access_token.clone();
            Ok((Secret::Token { user: grant.user.clone(), token }, tokens.expires_us))
        }
        Sealed::Webhook { .. } => Err(Error::invalid(format!(
            "credential {name}: is a webhook, whose address no caller reads; name a password, an API key or an account"
        ))),
    }
}
