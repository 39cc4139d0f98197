//! Stores, lists and deletes credentials.

use super::{CREDENTIALS, SECRET_BYTES_MAX, Sealed, key, unseal};
use crate::{http, mqtt::Address, stored};
use althing_capsules::{Capsules, Change, Concluded, write_need};
use althing_operations::{Context, GrantNeeded, Need, Operation, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Freshness, View, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use zeroize::Zeroizing;

/// Credentials of one realm.
const CREDENTIALS_MAX: usize = 256;

pub(crate) fn all(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            "action:credentials.store.v1",
            "Keeps the address of a webhook, or a password, encrypted with the realm keys.",
            GrantNeeded::new(SYS, "put at /.althing/credentials/NAME"),
            |input: &StoreInput| Ok(write_need(&key(&input.name)?, input.sign)),
            with(capsules, store),
        )
        .example(json!({"name": "phone", "secret": "http://127.0.0.1:8123/api/webhook/abc"})),
        Operation::local_action(
            "action:credentials.delete.v1",
            "Deletes a credential.",
            GrantNeeded::new(SYS, "delete at /.althing/credentials/NAME"),
            |input: &DeleteInput| Ok(stored::delete_need(&key(&input.name)?, input.sign)),
            with(capsules, delete),
        )
        .example(json!({"name": "phone"})),
        Operation::query(
            "query:credentials.list.v1",
            "Lists the names and kinds of the credentials, without their secrets.",
            GrantNeeded::new(SYS, "list at /.althing/credentials"),
            |_: &ListInput| Ok(Need::new(SYS, "list").at(CREDENTIALS.trim_end_matches('/'))),
            with(capsules, list),
        ),
    ]
}

/// A secret, and the place that may receive it.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct StoreInput {
    /// 1 to 64 of `a-z 0-9 - _`. A credential of this name is replaced.
    name: String,
    /// With `receiver`, a password. Without it, the address of a webhook.
    secret: String,
    /// The only address that may receive the password, such as `mqtts://nas:8883`.
    receiver: Option<String>,
    /// Return the transaction for the client's own signature.
    #[serde(default)]
    sign: bool,
}

/// A credential.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct DeleteInput {
    /// Its name.
    name: String,
    /// Return the transaction for the client's own signature.
    #[serde(default)]
    sign: bool,
}

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ListInput {}

/// The credentials of the realm.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct CredentialList {
    /// In the order of their names.
    pub credentials: Vec<Credential>,
}

/// A credential without its secret.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Credential {
    /// Its name.
    pub name: String,
    /// `webhook`, `password`, or `unreadable` if the seal is not valid.
    pub kind: CredentialKind,
    /// The only address that may receive the password.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub receiver: Option<String>,
}

/// The use of a credential.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum CredentialKind {
    Webhook,
    Password,
    Unreadable,
}

fn checked(name: &str, secret: String, receiver: Option<&str>) -> Result<Sealed> {
    let refused = |fault: &str| Err(Error::invalid(format!("credential {name}: {fault}")));
    if secret.is_empty() || secret.len() > SECRET_BYTES_MAX {
        return refused(&format!("wants a secret of 1 to {SECRET_BYTES_MAX} bytes"));
    }
    if secret.contains(char::is_control) {
        return refused("the secret has a line end or a control character; give one line");
    }
    match receiver.map(str::parse::<Address>).transpose()? {
        Some(to) => Ok(Sealed::Password { password: secret, receiver: to.to_string() }),
        None if http::address(&secret).is_some() => Ok(Sealed::Webhook { address: secret }),
        None => refused(
            "the secret is no address like https://HOST/PATH; for a password, name its receiver with --for",
        ),
    }
}

async fn store(capsules: Arc<Capsules>, context: Context, input: StoreInput) -> Result<Concluded> {
    let StoreInput { name, secret, receiver, sign } = input;
    let (key, sealed) = (key(&name)?, checked(&name, secret, receiver.as_deref())?);
    capsules.look(Freshness::Linearizable, move |_, view| check_room(view, &name)).await?;
    let change = capsules.seal_value(&key, &Zeroizing::new(stored::encode(&sealed)?)).await?;
    capsules.conclude(&context, change, sign).await
}

fn check_room(view: &View, name: &str) -> Result<()> {
    let all = stored::below(view, CREDENTIALS, CREDENTIALS_MAX)?;
    if all.iter().filter(|(other, _)| other != name).count() < CREDENTIALS_MAX {
        return Ok(());
    }
    Err(Error::exhausted(format!("credentials: the realm has {CREDENTIALS_MAX}; delete one")))
}

async fn delete(
    capsules: Arc<Capsules>,
    context: Context,
    input: DeleteInput,
) -> Result<Concluded> {
    let (key, name) = (key(&input.name)?, input.name);
    let change = capsules.look(Freshness::Linearizable, move |_, view| {
        kv::get(view, &key)?.map(|_| Change::default().delete(&key)).ok_or_else(|| {
            Error::not_found(format!(
                "credential {name}: does not exist; `althing credentials list` shows all"
            ))
        })
    });
    capsules.conclude(&context, change.await?, input.sign).await
}

async fn list(capsules: Arc<Capsules>, context: Context, _: ListInput) -> Result<CredentialList> {
    let credentials = capsules.look(context.read, |capsules, view| {
        let shown = |(name, value): (String, Vec<u8>)| {
            let (kind, receiver) =
                match &unseal(capsules, view, &format!("{CREDENTIALS}{name}"), &value)? {
                    Some(Sealed::Webhook { .. }) => (CredentialKind::Webhook, None),
                    Some(Sealed::Password { receiver, .. }) => {
                        (CredentialKind::Password, Some(receiver.clone()))
                    }
                    None => (CredentialKind::Unreadable, None),
                };
            Ok(Credential { name, kind, receiver })
        };
        stored::below(view, CREDENTIALS, CREDENTIALS_MAX)?.into_iter().map(shown).collect()
    });
    Ok(CredentialList { credentials: credentials.await? })
}
