//! Tokens: the node's own, which these operations make and end, and those that every node takes.

use crate::api;
use crate::callers::Callers;
use crate::visitors;
use althing_operations::{Context, GrantNeeded, Need, Nothing, Operation, with};
use althing_protocol::Result;
use althing_realm::{Realm, blocking};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// What grants name as the program of the node's own operations.
pub(crate) const PROGRAM: &str = "node";

/// Names a token.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TokenInput {
    /// The caller's name.
    pub name: String,
}

/// A new token.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Shown {
    /// The caller's name.
    pub name: String,
    /// Public key that the node keeps for it, in hexadecimal: grants go to `key:KEY`.
    pub key: String,
    /// The token. It is shown this once.
    pub token: String,
}

/// A token that was revoked.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Revoked {
    /// The caller's name.
    pub name: String,
}

/// The tokens that this node takes.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct List {
    /// All callers, by name.
    pub tokens: Vec<Listed>,
}

/// A token, without its secret.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Listed {
    /// The caller's name.
    pub name: String,
    /// Its public key, in hexadecimal.
    pub key: String,
    /// When it was made, in microseconds since 1970, UTC. 0 if every node takes the token: nobody notes it.
    pub created_us: u64,
    /// Whether every node of the realm takes the token. Otherwise only this one does.
    #[serde(default)] // An older node lacks the field.
    pub is_everywhere: bool,
    /// The end of the token, or else of its last grant, in microseconds since 1970, UTC. 0: never. Null: it may do nothing.
    pub ends_us: Option<u64>,
    /// Whether every node took the token, and none does any more.
    #[serde(default)] // An older node lacks the field.
    pub has_ended: bool,
}

/// The operations on the tokens of `callers` and `realm`.
pub(crate) fn operations(callers: &Arc<Callers>, realm: &Arc<Realm>) -> Vec<Operation> {
    let named = |method: &'static str| {
        move |input: &TokenInput| Ok(Need::new(PROGRAM, method).at(input.name.as_str()))
    };
    let grant = |method: &str| GrantNeeded::new(PROGRAM, method).at("name");
    let (for_list, realm) = (Arc::clone(callers), Arc::clone(realm));
    vec![
        Operation::local_action(
            api::TOKEN_CREATE,
            "Makes a token that this node alone takes, and a key that the node keeps and signs with for it.",
            grant("token_create"),
            named("token_create"),
            with(callers, create),
        ).example(json!({"name": "phone"})),
        Operation::local_action(
            api::TOKEN_REVOKE,
            "Forgets a caller, its token and its key.",
            grant("token_revoke"),
            named("token_revoke"),
            with(callers, revoke),
        ).example(json!({"name": "phone"})),
        Operation::needing(
            api::TOKEN_LIST,
            "Lists the tokens that this node takes.",
            Need::new(PROGRAM, "token_list"),
            move |context, _: Nothing| {
                let (callers, realm) = (Arc::clone(&for_list), Arc::clone(&realm));
                async move {
                    realm.view(context.read).await?;
                    list(&callers, &realm)
                }
            },
        ),
    ]
}

async fn create(callers: Arc<Callers>, _: Context, input: TokenInput) -> Result<Shown> {
    let created = blocking(move || callers.create(&input.name)).await?;
    Ok(Shown {
        name: created.caller.name,
        key: created.caller.key.to_string(),
        token: created.token.to_string(),
    })
}

async fn revoke(callers: Arc<Callers>, _: Context, input: TokenInput) -> Result<Revoked> {
    blocking(move || callers.revoke(&input.name).map(|()| Revoked { name: input.name })).await
}

fn list(callers: &Callers, realm: &Realm) -> Result<List> {
    let (grants, now_us) = realm.grants()?;
    let own = callers.list().into_iter().map(|(own, us)| (own.name, own.key, us, false));
    let everywhere = visitors::named(&grants).into_iter().map(|(name, key)| (name, key, 0, true));
    let tokens = own.chain(everywhere).map(|(name, key, created_us, is_everywhere)| Listed {
        name,
        key: key.to_string(),
        created_us,
        is_everywhere,
        ends_us: grants.ends_us(&key),
        has_ended: is_everywhere && !grants.names(&key, now_us),
    });
    Ok(List { tokens: tokens.collect() })
}
