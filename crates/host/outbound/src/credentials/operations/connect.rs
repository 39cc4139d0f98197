//! Exchanges the OAuth authorisation code on the node, so that clients never see the tokens.

use super::store::{check_line, check_room, check_user};
use crate::{
    Outbound,
    credentials::{
        OauthClient, SECRET_BYTES_MAX, check_receivers, endpoint, is_own, key,
        oauth::Grant,
        refresh,
        sealed::{self, Sealed},
        shown::connect_command,
    },
};
use althing_capsules::{Concluded, write_need};
use althing_operations::Context;
use althing_protocol::{Error, Kind, Result};
use data_encoding::HEXLOWER;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// The authorisation code from the provider's redirect, and the account settings.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ConnectInput {
    /// The credential name: 1 to 64 characters from `a-z 0-9 - _`. Replaces any credential with this name.
    pub name: String,
    /// The only addresses that may receive the access token, such as `imaps://imap.example.com`.
    pub receivers: Vec<String>,
    /// The account's user name. Required for IMAP.
    pub user: Option<String>,
    /// The registered OAuth application.
    pub client: OauthClient,
    /// The client secret, if any. Defaults to this credential's stored one if the client id and token endpoint match.
    pub client_secret: Option<String>,
    /// The authorization code.
    pub code: String,
    /// The PKCE verifier.
    pub verifier: String,
    /// The address to which the provider sent the code.
    pub redirect_uri: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

pub(super) async fn connect(
    outbound: Arc<Outbound>,
    context: Context,
    input: ConnectInput,
) -> Result<Concluded> {
    let key = key(&input.name)?;
    let receivers = check_receivers(&input.receivers)?;
    check(&input)?;
    let ConnectInput {
        name, user, client, client_secret, code, verifier, redirect_uri, sign, ..
    } = input;
    // Validate everything first, because the code is single-use.
    context.allow(&write_need(&key, sign)).await?;
    refresh::check_may_refresh(&outbound, &name)?;
    check_room(&outbound, &name).await?;
    let client_secret = match client_secret {
        None => stored_secret(&outbound, &name, &client).await?,
        given => given,
    };
    let exchanged =
        endpoint::exchange(&client, client_secret.as_deref(), &code, &verifier, &redirect_uri);
    // Avoid `unavailable`, which would make clients retry with the spent code.
    let first = exchanged.await.map_err(|reason| {
        Error::invalid(format!(
            "credential {name}: {reason}; check the settings and the provider, then connect again"
        ))
    })?;
    let id = HEXLOWER.encode(&rand::random::<[u8; 16]>());
    let grant =
        Sealed::Oauth(Box::new(Grant { id, client, client_secret, user, receivers, first }));
    let change = sealed::seal(&outbound.capsules, &key, &grant).await?;
    outbound.capsules.conclude(&context, change, sign).await
}

fn check(input: &ConnectInput) -> Result<()> {
    let name = &input.name;
    if is_own(name) {
        return Err(Error::invalid(format!(
            "credential {name}: belongs to an extension; connect an account under a name without /"
        )));
    }
    input.client.check()?;
    check_user(name, input.user.as_deref())?;
    let texts = [
        ("code", &input.code),
        ("verifier", &input.verifier),
        ("redirect address", &input.redirect_uri),
    ];
    let secret = input.client_secret.as_ref().map(|secret| ("client secret", secret));
    let mut all = texts.into_iter().chain(secret);
    all.try_for_each(|(what, text)| check_line(name, what, text, SECRET_BYTES_MAX))
}

/// Returns the stored client secret, but only for the endpoint that it was stored for.
async fn stored_secret(
    outbound: &Outbound,
    name: &str,
    client: &OauthClient,
) -> Result<Option<String>> {
    match &sealed::open(&outbound.capsules, name, connect_command(name)).await {
        Ok(Sealed::Oauth(old))
            if (&old.client.token_url, &old.client.client_id)
                == (&client.token_url, &client.client_id) =>
        {
            Ok(old.client_secret.clone())
        }
        Err(failure) if !matches!(failure.error.kind, Kind::NotFound | Kind::Invalid) => {
            Err(failure.clone().into())
        }
        _ => Ok(None),
    }
}
