//! Operations on node-local and realm-wide tokens. Changes to the realm are signed by the caller.

mod issue;

pub(crate) use issue::issue;
pub use issue::{IssueInput, Issued};

use crate::{
    api,
    callers::Callers,
    people,
    rights::{Change, Changed, Rights, need_to_plan},
};
use althing_capsules::{Capsules, need};
use althing_context::{Feature, NodeContext};
use althing_keys::SECRETS;
use althing_operations::{
    Context, GrantTemplate, Nothing, Operation, RequiredGrant,
    presets::{self, GUEST},
    with,
};
use althing_protocol::{PublicKey, Result, SYS, TokenRole, sys};
use althing_realm::{Realm, blocking, kv};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// The program name that grants use for the node's own operations.
pub(crate) const PROGRAM: &str = "node";

/// Identifies a token.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct TokenInput {
    /// The caller's name.
    pub name: String,
}

/// A token to revoke.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeTokenInput {
    /// The caller's name.
    pub name: String,
    /// Return the instructions for the client to sign. This requires sys/grants.
    #[serde(default)]
    pub sign: bool,
}

/// A new token.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Shown {
    /// The caller's name.
    pub name: String,
    /// The caller's public key, in hexadecimal. Use `key:KEY` as the subject of its grants.
    pub key: String,
    /// The token. It is shown only once.
    pub token: String,
}

/// A token that was revoked.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Revoked {
    /// The caller's name.
    pub name: String,
    /// What was done to the realm.
    #[serde(flatten)]
    pub changed: Changed,
}

/// The tokens that this node accepts.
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
    /// Creation time in microseconds since the Unix epoch. 0 for realm-wide tokens, whose creation time is not
    /// recorded.
    pub created_us: u64,
    /// Whether every node of the realm accepts the token. Otherwise only this one does.
    pub is_everywhere: bool,
    /// Expiry time of the token, or else of its last grant, in microseconds since the Unix epoch. 0 means never. Null
    /// means that the token has no permissions.
    pub ends_us: Option<u64>,
    /// Whether this is a realm-wide token that is no longer valid.
    pub has_ended: bool,
}

/// The tokens of this node's callers, and those of the realm.
pub(crate) struct Tokens {
    pub(crate) node: NodeContext,
    pub(crate) callers: Arc<Callers>,
    pub(crate) capsules: Arc<Capsules>,
}

impl Feature for Tokens {
    fn name(&self) -> &'static str {
        "tokens"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations(&self)
    }
}

fn operations(tokens: &Arc<Tokens>) -> Vec<Operation> {
    let named = |method: &str, name: &str| Ok(RequiredGrant::new(PROGRAM, method).at(name));
    let grant = |method: &str| GrantTemplate::new(PROGRAM, method).at("name");
    vec![
        Operation::local_action(
            api::TOKEN_CREATE,
            "Makes a token that only this node accepts, and a key with which the node signs on its behalf.",
            grant("token_create"),
            move |input: &TokenInput| named("token_create", &input.name),
            with(&tokens.callers, create),
        ).example(json!({"name": "phone"})),
        Operation::local_action(
            api::TOKEN_REVOKE,
            "Revokes a token of this node, or else a realm-wide token with its grants and roles. The latter requires \
             sys/revoke and sys/role_remove too, and sys/grant if a grant is exclusive.",
            grant("token_revoke"),
            move |input: &RevokeTokenInput| named("token_revoke", &input.name),
            with(tokens, revoke),
        ).works_alone().example(json!({"name": "phone"})),
        Operation::needing(
            api::TOKEN_LIST,
            "Lists the tokens that this node accepts.",
            RequiredGrant::new(PROGRAM, "token_list"),
            with(tokens, list),
        ),
        Operation::local_action(
            api::TOKEN_ISSUE,
            "Makes a token that every node accepts. Giving it grants requires sys/grant too, and copying a role's \
             requires sys/grants.",
            GrantTemplate::new(SYS, "role_add"),
            |input: &IssueInput| Ok(need_to_plan("role_add", input.sign)),
            with(tokens, issue),
        ).paths(&["prefix", "paths"]).example(json!({"name": "gran", "role": GUEST, "prefix": "/photos", "ttl_seconds": 3600})),
    ]
}

async fn create(callers: Arc<Callers>, _: Context, input: TokenInput) -> Result<Shown> {
    let created = blocking(move || callers.create(&input.name)).await?;
    let caller = created.caller;
    let token = created.token.to_string();
    Ok(Shown { name: caller.name, key: caller.key.to_string(), token })
}

/// Revokes all grants and roles of `key`. Its private folders stay private.
pub(crate) async fn end(realm: &Arc<Realm>, context: &Context, key: &PublicKey) -> Result<()> {
    ending(realm, context, key).await?.conclude(context, false).await.map(drop)
}

async fn ending(realm: &Arc<Realm>, context: &Context, key: &PublicKey) -> Result<Change> {
    let rights = Rights::current(realm).await?;
    let mut change = Change::default();
    let (view, secret) = (realm.local_view(), format!("{SECRETS}{key}"));
    // Only owners may delete the secret of S3 credentials. Leaving it is harmless once the grants are gone.
    if context.may(&need("delete", &secret)) {
        let stored = blocking(move || Ok(kv::get(&view, &secret)?.map(|_| sys::delete(secret))));
        change.in_turn(stored.await?);
    }
    let ids = Vec::from_iter(rights.grants_of(key).map(|(id, _)| *id));
    let roles = Vec::from_iter(rights.table.roles(key));
    change.notes = rights.notes_on_folders(&ids, true);
    let ordinary = roles.iter().filter(|role| TokenRole::parse(role).is_none());
    change.notes.extend(ordinary.map(|role| format!("it had the role {role}")));
    change.in_turn(rights.reserving(&ids));
    change.in_turn(ids.into_iter().map(sys::revoke));
    change.in_turn(presets::removals(key, roles));
    Ok(change)
}

async fn revoke(tokens: Arc<Tokens>, context: Context, input: RevokeTokenInput) -> Result<Revoked> {
    let RevokeTokenInput { name, sign } = input;
    let token = tokens.listed()?.into_iter().find(|token| token.name == name);
    let Some(token) = token.filter(|token| token.is_everywhere) else {
        let own = name.clone();
        blocking(move || tokens.callers.revoke(&own)).await?;
        return Ok(Revoked { name, changed: Changed::default() });
    };
    let change = ending(&tokens.node.realm, &context, &token.key.parse()?).await?;
    if sign {
        context.allow(&need("grants", "")).await?;
    }
    let changed = change.conclude(&context, sign).await?;
    people::retire_id(&tokens.node, &name).await?;
    Ok(Revoked { name, changed })
}

async fn list(tokens: Arc<Tokens>, context: Context, _: Nothing) -> Result<List> {
    tokens.node.realm.view(context.read).await?;
    Ok(List { tokens: tokens.listed()? })
}

impl Tokens {
    pub(crate) fn listed(&self) -> Result<Vec<Listed>> {
        let (grants, now_us) = self.node.realm.grants()?;
        let own = self.callers.list().into_iter().map(|(own, us)| (own.name, own.key, us, false));
        let everywhere = grants.tokens().map(|(name, key)| (name.to_owned(), key, 0, true));
        let tokens = own.chain(everywhere).map(|(name, key, created_us, is_everywhere)| Listed {
            name,
            key: key.to_string(),
            created_us,
            is_everywhere,
            ends_us: grants.ends_us(&key),
            has_ended: is_everywhere && !grants.names(&key, now_us),
        });
        Ok(tokens.collect())
    }
}
