//! Stores a secret supplied by a person or an extension.

use super::conclude;
use crate::{
    Outbound,
    credentials::{
        SECRET_BYTES_MAX, check_receivers, is_own, key,
        sealed::{self, CREDENTIALS, CREDENTIALS_MAX, OWN, Sealed},
    },
    http, stored,
};
use althing_capsules::Concluded;
use althing_operations::Context;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use reqwest::header::HeaderName;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// Maximum credentials per extension.
const OWN_MAX: usize = 16;
/// Maximum length of a user name or header name.
const WORD_BYTES_MAX: usize = 256;
/// These headers control the request, so they cannot carry an API key.
const CONTROL_HEADERS: [&str; 6] =
    ["host", "connection", "content-length", "transfer-encoding", "upgrade", "accept-encoding"];

/// A secret and the addresses that it may be sent to.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct StoreInput {
    /// The credential name: 1 to 64 characters from `a-z 0-9 - _`. Extensions prefix it with their own name and `/`.
    /// Replaces any credential with this name.
    pub name: String,
    /// A password or API key if receivers are given, otherwise a webhook URL.
    pub secret: String,
    /// The only addresses that may receive the secret, such as `https://api.example.com` or `imaps://nas:993`.
    #[serde(default)]
    pub receivers: Vec<String>,
    /// An additional entry for `receivers`.
    pub receiver: Option<String>,
    /// The user name for the password.
    pub user: Option<String>,
    /// Treat the secret as an API key, sent as `Authorization: Bearer KEY`.
    #[serde(default)]
    pub api_key: bool,
    /// Treat the secret as an API key, sent verbatim in this header.
    pub header: Option<String>,
    /// The webhook's payload format. By default, the full notice is sent as JSON.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub format: Option<http::WebhookFormat>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

pub(super) async fn store(
    outbound: Arc<Outbound>,
    context: Context,
    input: StoreInput,
) -> Result<Concluded> {
    let name = input.name.clone();
    let sign = input.sign;
    let sealed = checked(input)?;
    check_room(&outbound, &name).await?;
    let change = sealed::seal(&outbound.capsules, &key(&name)?, &sealed).await?;
    conclude(&outbound, &context, &name, change, sign).await
}

fn checked(input: StoreInput) -> Result<Sealed> {
    let StoreInput { name, secret, mut receivers, receiver, user, api_key, header, .. } = input;
    let refused = |fault: &str| Err(Error::invalid(format!("credential {name}: {fault}")));
    check_line(&name, "secret", &secret, SECRET_BYTES_MAX)?;
    check_user(&name, user.as_deref())?;
    receivers.extend(receiver);
    let is_key = api_key || header.is_some();
    if receivers.is_empty() && !is_key && user.is_none() && !is_own(&name) {
        return match http::address(&secret) {
            Some(_) => Ok(Sealed::Webhook { address: secret, format: input.format }),
            None => refused(
                "the secret is not an address like https://HOST/PATH; for a password, name its receiver with --for",
            ),
        };
    }
    let receivers = check_receivers(&receivers)?;
    let header = header.map(|it| it.to_ascii_lowercase());
    if input.format.is_some() {
        refused("only a webhook has a format; leave --format out")
    } else if !is_key {
        Ok(Sealed::Password { password: secret, user, receivers })
    } else if user.is_some() {
        refused("an API key has no user; leave --user out")
    } else if !receivers.iter().all(|receiver| receiver.starts_with("http")) {
        refused(
            "an API key can only be sent to https:// and http://; store a password for other receivers",
        )
    } else if !secret.is_ascii() || secret.trim() != secret {
        refused(
            "the API key has a non-ASCII character, or a leading or trailing space; copy the key again",
        )
    } else if header.as_deref().is_some_and(|header| !carries_keys(header)) {
        refused("this header cannot carry a key; name a header like X-Api-Key")
    } else {
        Ok(Sealed::ApiKey { key: secret, header, receivers })
    }
}

fn carries_keys(header: &str) -> bool {
    header.len() <= WORD_BYTES_MAX
        && header.parse::<HeaderName>().is_ok()
        && !CONTROL_HEADERS.contains(&header)
}

pub(super) fn check_user(name: &str, user: Option<&str>) -> Result<()> {
    user.map_or(Ok(()), |user| check_line(name, "user", user, WORD_BYTES_MAX))
}

/// `what` labels the text in errors, which never include the text itself.
pub(super) fn check_line(name: &str, what: &str, text: &str, bytes_max: usize) -> Result<()> {
    let fault = if text.is_empty() || text.len() > bytes_max {
        format!("expected a {what} of 1 to {bytes_max} bytes")
    } else if text.contains(char::is_control) {
        format!("the {what} contains a line break or a control character; give one line")
    } else {
        return Ok(());
    };
    Err(Error::invalid(format!("credential {name}: {fault}")))
}

/// Enforces the credential quota. Extensions have a separate one, so that they cannot exhaust the users'.
pub(super) async fn check_room(outbound: &Outbound, name: &str) -> Result<()> {
    let name = name.to_owned();
    let checked = outbound.node.read(Freshness::Linearizable, move |view| {
        let Some((extension, rest)) = name.split_once('/') else {
            return has_room(view, CREDENTIALS, &name, CREDENTIALS_MAX, "the realm has");
        };
        let folder = sealed::folder(Some(extension))?;
        has_room(view, &folder, rest, OWN_MAX, &format!("extension {extension} has"))?;
        has_room(view, OWN, &name, CREDENTIALS_MAX, "all extensions together have")
    });
    checked.await
}

fn has_room(view: &View, folder: &str, name: &str, count_max: usize, has: &str) -> Result<()> {
    let all = stored::below(view, folder, count_max)?;
    if all.iter().filter(|(other, _)| other != name).count() < count_max {
        return Ok(());
    }
    Err(Error::exhausted(format!("credentials: {has} {count_max}; delete one")))
}
