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
use althing_capsules::{Capsules, Concluded};
use althing_operations::{Context, edit::Edit};
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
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

/// A new credential, or a change of a stored one.
///
/// A new secret keeps the stored settings. Together with other settings it is another credential, and needs `replace`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct StoreInput {
    /// The credential name: 1 to 64 characters from `a-z 0-9 - _`. Extensions prefix it with their own name and `/`.
    pub name: String,
    /// A password or API key if receivers are given, otherwise a webhook URL. Default: the stored one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// Its settings.
    #[serde(flatten)]
    pub edit: Edit<CredentialSettings>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// How a secret is used.
#[derive(Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct CredentialSettings {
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
}

impl Sealed {
    /// Splits the credential into its secret and its settings. An OAuth account has no secret that a person stores.
    pub(in crate::credentials) fn parts(&self) -> (Option<&str>, CredentialSettings) {
        let usual = CredentialSettings { receivers: self.receivers().into(), ..Default::default() };
        match self {
            Self::Webhook { address, format } => {
                (Some(address), CredentialSettings { format: *format, ..usual })
            }
            Self::Password { password, user, .. } => {
                (Some(password), CredentialSettings { user: user.clone(), ..usual })
            }
            Self::ApiKey { key, header, .. } => {
                (Some(key), CredentialSettings { api_key: true, header: header.clone(), ..usual })
            }
            Self::Oauth(grant) => (None, CredentialSettings { user: grant.user.clone(), ..usual }),
        }
    }
}

pub(super) async fn store(
    outbound: Arc<Outbound>,
    context: Context,
    input: StoreInput,
) -> Result<Concluded> {
    let (name, sign) = (input.name.clone(), input.sign);
    let key = key(&name)?;
    let at = key.clone();
    let read = move |capsules: &Capsules, view: &View| {
        let Some(stored) = kv::get(view, &at)? else { return Ok((None, 0)) };
        Ok((sealed::unseal::<Sealed>(capsules, view, &at, &stored.value)?, stored.modify))
    };
    let (stored, revision) = outbound.capsules.inspect(Freshness::Linearizable, read).await?;
    let sealed = changed(input, stored.as_ref())?;
    check_room(&outbound, &name).await?;
    let change = sealed::seal(&outbound.capsules, &key, &sealed).await?;
    // An extension may write its own credentials, but not read their keys, which a condition does.
    let change = change.expect(&key, (!is_own(&name)).then_some(revision));
    conclude(&outbound, &context, &name, change, sign).await
}

/// Returns what the credential `stored` becomes.
fn changed(input: StoreInput, stored: Option<&Sealed>) -> Result<Sealed> {
    let StoreInput { name, secret, mut edit, .. } = input;
    let subject = format!("credential {name}");
    // Nobody but an extension itself relies on what it has stored.
    edit.replace |= is_own(&name);
    let (old_secret, old) = stored.map(Sealed::parts).unzip();
    let mut settings = edit.apply(&subject, old.as_ref())?;
    if edit.patch.names("receiver") && !edit.patch.names("receivers") {
        settings.receivers.clear();
    }
    let base = old_secret.zip(old).filter(|_| !edit.replace);
    let Some((old_secret, old)) = base else {
        let secret = secret.ok_or_else(|| Error::invalid(format!("{subject}: needs a secret")))?;
        return checked(&name, secret, settings);
    };
    let is_taken = || {
        Error::conflict(format!(
            "{subject}: exists with other settings; choose another name, or give it whole with --replace"
        ))
    };
    let old_secret = old_secret.ok_or_else(is_taken)?;
    let is_new_secret = secret.is_some();
    let sealed = checked(&name, secret.unwrap_or_else(|| old_secret.to_owned()), settings)?;
    let (_, new) = sealed.parts();
    if is_new_secret && new != old {
        return Err(is_taken());
    }
    // Whoever may change a credential may not read it, and so must not send it elsewhere.
    if new.receivers != old.receivers {
        return Err(Error::conflict(format!(
            "{subject}: its secret goes only to {}; to use another address, enter the secret again, with --replace",
            if old.receivers.is_empty() {
                "its own address".into()
            } else {
                old.receivers.join(" and ")
            }
        )));
    }
    Ok(sealed)
}

fn checked(name: &str, secret: String, settings: CredentialSettings) -> Result<Sealed> {
    let CredentialSettings { mut receivers, receiver, user, api_key, header, format } = settings;
    let refused = |fault: &str| Err(Error::invalid(format!("credential {name}: {fault}")));
    check_line(name, "secret", &secret, SECRET_BYTES_MAX)?;
    check_user(name, user.as_deref())?;
    receivers.extend(receiver);
    let is_key = api_key || header.is_some();
    if receivers.is_empty() && !is_key && user.is_none() && !is_own(name) {
        return match http::address(&secret) {
            Some(_) => Ok(Sealed::Webhook { address: secret, format }),
            None => refused(
                "the secret is not an address like https://HOST/PATH; for a password, name its receiver with --for",
            ),
        };
    }
    let receivers = check_receivers(&receivers)?;
    let header = header.map(|it| it.to_ascii_lowercase());
    if format.is_some() {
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
