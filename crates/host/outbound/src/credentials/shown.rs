//! Credentials without their secrets.

use super::{
    OauthClient,
    sealed::{CREDENTIALS, CREDENTIALS_MAX, OWN, Sealed, unseal},
    tokens::{Newest, RefreshFailure, Tokens},
};
use crate::{Outbound, stored};
use althing_capsules::Capsules;
use althing_operations::edit::revision;
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The credentials of the realm.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct CredentialList {
    /// The credentials, sorted by name.
    pub credentials: Vec<Credential>,
}

/// A credential without its secret.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Credential {
    /// The credential's unique name, in the form `EXTENSION/NAME` if an extension stored it.
    pub name: String,
    /// `webhook`, `password`, `api-key`, `oauth`, or `unreadable` if the seal is not valid.
    pub kind: CredentialKind,
    /// Identifies this version of its settings, for a later change.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub revision: String,
    /// The first of the `receivers`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receiver: Option<String>,
    /// The only addresses that may receive the secret.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub receivers: Vec<String>,
    /// The user name for the password or token.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    /// For `oauth`: the settings with which the account was connected.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub client: Option<OauthClient>,
    /// For `oauth`: `connected`, `failing` while refreshes are retried, or `reconnect` if the user must log in again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub state: Option<CredentialState>,
    /// The last refresh if `connected`, otherwise when the state began. In microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub since_us: Option<u64>,
    /// When the access token expires, in microseconds since the Unix epoch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub expires_us: Option<u64>,
    /// Why the last refresh failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// The CLI command to reconnect the account, if the state is `reconnect`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

/// What a credential is used for.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum CredentialKind {
    Webhook,
    Password,
    ApiKey,
    Oauth,
    #[default]
    Unreadable,
}

/// An OAuth account's connection state.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum CredentialState {
    Connected,
    Failing,
    Reconnect,
}

/// All credentials of the realm. No grant is checked.
///
/// # Errors
/// `unavailable` if the requested freshness cannot be met.
pub async fn list(outbound: &Outbound, read: Freshness) -> Result<CredentialList> {
    let all = outbound.capsules.inspect(read, |capsules, view| {
        let mut all = below(capsules, view, CREDENTIALS, "")?;
        all.extend(below(capsules, view, OWN, "")?);
        all.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(all)
    });
    Ok(CredentialList { credentials: all.await? })
}

/// Lists the credentials in `folder` whose names begin with `start`. Blocks.
pub(super) fn below(
    capsules: &Capsules,
    view: &View,
    folder: &str,
    start: &str,
) -> Result<Vec<Credential>> {
    let shown = |(rest, value): (String, Vec<u8>)| {
        let name = format!("{start}{rest}");
        match unseal(capsules, view, &format!("{folder}{name}"), &value)? {
            Some(sealed) => Credential::of(capsules, view, name, &sealed),
            None => Ok(Credential { name, ..Credential::default() }),
        }
    };
    let all = stored::below(view, &format!("{folder}{start}"), CREDENTIALS_MAX)?;
    all.into_iter().map(shown).collect()
}

impl Credential {
    fn of(capsules: &Capsules, view: &View, name: String, sealed: &Sealed) -> Result<Self> {
        let receivers = sealed.receivers().to_vec();
        let receiver = receivers.first().cloned();
        let revision = revision(&sealed.parts().1);
        let shown = Self { name, revision, receiver, receivers, ..Self::default() };
        Ok(match sealed {
            Sealed::Webhook { .. } => Self { kind: CredentialKind::Webhook, ..shown },
            Sealed::Password { user, .. } => {
                Self { kind: CredentialKind::Password, user: user.clone(), ..shown }
            }
            Sealed::ApiKey { .. } => Self { kind: CredentialKind::ApiKey, ..shown },
            Sealed::Oauth(grant) => {
                let Newest { tokens, .. } = Newest::read(capsules, view, &shown.name, grant)?;
                let user = grant.user.clone();
                let client = Some(grant.client.clone());
                Self { kind: CredentialKind::Oauth, user, client, ..shown }.with(&tokens)
            }
        })
    }

    fn with(self, tokens: &Tokens) -> Self {
        let (state, since_us) = match &tokens.failure {
            None => (CredentialState::Connected, tokens.asked_us),
            Some(RefreshFailure { retry_us: Some(_), since_us, .. }) => {
                (CredentialState::Failing, *since_us)
            }
            Some(RefreshFailure { since_us, .. }) => (CredentialState::Reconnect, *since_us),
        };
        Self {
            state: Some(state),
            since_us: Some(since_us),
            expires_us: tokens.expires_us,
            reason: tokens.failure.as_ref().map(|failure| failure.reason.clone()),
            command: (state == CredentialState::Reconnect).then(|| connect_command(&self.name)),
            ..self
        }
    }
}

pub(super) fn connect_command(name: &str) -> String {
    format!("althing credentials connect {name}")
}
