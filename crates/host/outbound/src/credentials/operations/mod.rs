//! The operations on credentials.

mod connect;
mod store;

pub use connect::ConnectInput;
pub use store::StoreInput;

use super::{
    CredentialList, CredentialSecret, NODE, api, get_need, is_own, key, need, own_prefix,
    sealed::{self, OWN},
    secret, shown,
};
use crate::{Outbound, stored};
use althing_capsules::{Change, Concluded, write_need};
use althing_operations::{Context, Operation, RequiredGrant, Requirement, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Freshness, kv};
use connect::connect;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;
use store::store;

/// The `node` grant method for storing, listing and deleting `EXTENSION/NAME` credentials.
const STORE: &str = "credential_store";

pub(crate) fn all(outbound: &Arc<Outbound>) -> Vec<Operation> {
    let or_own =
        |grant: Requirement| grant.remark(format!("or {NODE}/{STORE} at ext:EXTENSION/NAME"));
    vec![
        Operation::local_action(
            api::CREDENTIALS_STORE,
            "Stores the address of a webhook, a password or an API key, encrypted with the realm keys.",
            or_own(Requirement::new(SYS, "put").at_name("/.althing/credentials/", "NAME")),
            |input: &StoreInput| change_need(&input.name, input.sign, write_need),
            with(outbound, store),
        )
        .example(json!({"name": "phone", "secret": "http://127.0.0.1:8123/api/webhook/abc"})),
        Operation::local_action(
            api::CREDENTIALS_CONNECT,
            "Exchanges an OAuth 2 authorization code for tokens, and stores them as a credential.",
            Requirement::new(NODE, "credential_connect").at_name("", "NAME")
                .remark("and sys/put at /.althing/credentials/NAME"),
            |input: &ConnectInput| need("credential_connect", &input.name),
            with(outbound, connect),
        )
        .example(json!({
            "name": "post", "receivers": ["imaps://imap.example.com"], "user": "ada@example.com",
            "client": {"auth_url": "http://127.0.0.1:9/authorize", "token_url": "http://127.0.0.1:9/token", "client_id": "althing"},
            "code": "CODE", "verifier": "VERIFIER", "redirect_uri": "http://127.0.0.1:8400/",
        })),
        Operation::local_action(
            api::CREDENTIALS_DELETE,
            "Deletes a credential.",
            or_own(Requirement::new(SYS, "delete").at_name("/.althing/credentials/", "NAME")),
            |input: &DeleteInput| change_need(&input.name, input.sign, stored::delete_need),
            with(outbound, delete),
        )
        .example(json!({"name": "phone"})),
        Operation::query(
            api::CREDENTIALS_LIST,
            "Lists the names, kinds and states of the credentials, without their secrets.",
            or_own(Requirement::new(SYS, "list").at_path("/.althing/credentials")),
            list_need,
            with(outbound, list),
        ),
        Operation::query(
            api::CREDENTIALS_GET,
            "Returns the secret of a credential. An access token that is about to expire is refreshed first.",
            Requirement::new(NODE, "credential_get").at_name("", "NAME"),
            |input: &GetInput| get_need(&input.name),
            with(outbound, get),
        )
        .example(json!({"name": "weather"})),
    ]
}

fn change_need(
    name: &str,
    sign: bool,
    of_key: fn(&str, bool) -> RequiredGrant,
) -> Result<RequiredGrant> {
    if is_own(name) { need(STORE, name) } else { Ok(of_key(&key(name)?, sign)) }
}

/// Commits a credential change or returns it for signing. Extension credentials are always signed by the node.
async fn conclude(
    outbound: &Outbound,
    context: &Context,
    name: &str,
    change: Change,
    sign: bool,
) -> Result<Concluded> {
    if !is_own(name) {
        return outbound.capsules.conclude(context, change, sign).await;
    }
    outbound.capsules.commit_as_node(change).await?;
    let index = outbound.node.realm.view(Freshness::Linearizable).await?.applied().index;
    Ok(Concluded { index: Some(index), unsigned: None })
}

/// The credential to delete.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DeleteInput {
    /// The credential's name.
    pub name: String,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

async fn delete(
    outbound: Arc<Outbound>,
    context: Context,
    input: DeleteInput,
) -> Result<Concluded> {
    let key = key(&input.name)?;
    let name = input.name.clone();
    let change = outbound.node.read(Freshness::Linearizable, move |view| {
        kv::get(view, &key)?.map(|_| Change::default().delete(&key)).ok_or_else(|| {
            Error::not_found(format!(
                "credential {name}: does not exist; `althing credentials list` shows all"
            ))
        })
    });
    conclude(&outbound, &context, &input.name, change.await?, input.sign).await
}

/// Selects either user credentials or one extension's credentials.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// List only the credentials that this extension has stored.
    pub extension: Option<String>,
}

fn list_need(input: &ListInput) -> Result<RequiredGrant> {
    let folder = sealed::folder(input.extension.as_deref())?;
    Ok(match &input.extension {
        Some(extension) => RequiredGrant::new(NODE, STORE).at(own_prefix(extension)),
        None => RequiredGrant::new(SYS, "list").at(folder.trim_end_matches('/')),
    })
}

async fn list(
    outbound: Arc<Outbound>,
    context: Context,
    input: ListInput,
) -> Result<CredentialList> {
    let Some(extension) = input.extension else {
        return shown::list(&outbound, context.read).await;
    };
    let credentials = outbound.capsules.inspect(context.read, move |capsules, view| {
        shown::below(capsules, view, OWN, &format!("{extension}/"))
    });
    Ok(CredentialList { credentials: credentials.await? })
}

/// The password, API key or OAuth credential to read.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GetInput {
    /// The name of the credential.
    pub name: String,
}

async fn get(
    outbound: Arc<Outbound>,
    _: Context,
    GetInput { name }: GetInput,
) -> Result<CredentialSecret> {
    let sealed =
        sealed::open(&outbound.capsules, &name, "althing credentials --help".into()).await?;
    Ok(secret::of(&outbound, &name, &sealed).await?)
}
