//! Operations on node-local and realm-wide tokens. Changes to the realm are signed by the caller.

use crate::{api, callers::Callers, visitors};
use althing_capsules::Capsules;
use althing_capsules::share::{Link, Positions};
use althing_extensions::follower_mark;
use althing_operations::presets::{self, GUEST, member};
use althing_operations::{Context, GrantTemplate, Nothing, Operation, RequiredGrant, with};
use althing_protocol::grant::{PRESENT, reservations};
use althing_protocol::{AccessToken, Error, PublicKey, Result, SYS, TokenRole, sys, v1::Grant};
use althing_realm::{Freshness, Realm, blocking, blocking_with};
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

/// A request for a token that is valid on every node.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IssueInput {
    /// The caller's name.
    pub name: String,
    /// The role to give the token.
    pub role: String,
    /// Restricts access to this path and below.
    pub prefix: Option<String>,
    /// The token expires after this time.
    pub ttl_seconds: Option<u32>,
}

/// A request for a token that is valid on every node.
// Add new fields only here, because released programs construct `IssueInput` with struct literals.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "IssueInput")]
struct IssueRequest {
    /// The caller's name.
    name: String,
    /// The token's role. A `guest` can read the current data under `prefix`, which the token's creator must be able to
    /// read.
    role: String,
    /// Restricts access to this path and below. `*` is literal, not a wildcard.
    prefix: Option<String>,
    /// The token expires after this time.
    ttl_seconds: Option<u32>,
    /// Whether a guest sees where photos and videos were taken. Default: false.
    positions: Option<bool>,
    /// A guest sees only these files and folders below `prefix`, up to 200.
    paths: Option<Vec<String>>,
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
    #[serde(default)] // An older node lacks the field.
    pub is_everywhere: bool,
    /// Expiry time of the token, or else of its last grant, in microseconds since the Unix epoch. 0 means never. Null
    /// means that the token has no permissions.
    pub ends_us: Option<u64>,
    /// Whether this is a realm-wide token that is no longer valid.
    #[serde(default)] // An older node lacks the field.
    pub has_ended: bool,
}

struct Tokens {
    callers: Arc<Callers>,
    realm: Arc<Realm>,
    capsules: Arc<Capsules>,
}

/// The operations on the tokens of `callers` and of the realm.
pub(crate) fn operations(callers: &Arc<Callers>, capsules: &Arc<Capsules>) -> Vec<Operation> {
    let named = |method: &'static str| {
        move |input: &TokenInput| Ok(RequiredGrant::new(PROGRAM, method).at(input.name.as_str()))
    };
    let grant = |method: &str| GrantTemplate::new(PROGRAM, method).at("name");
    let tokens = Arc::new(Tokens {
        callers: Arc::clone(callers),
        realm: Arc::clone(capsules.realm()),
        capsules: Arc::clone(capsules),
    });
    vec![
        Operation::local_action(
            api::TOKEN_CREATE,
            "Makes a token that only this node accepts, and a key with which the node signs on its behalf.",
            grant("token_create"),
            named("token_create"),
            with(callers, create),
        ).example(json!({"name": "phone"})),
        Operation::local_action(
            api::TOKEN_REVOKE,
            "Revokes a token of this node, or else a realm-wide token with its grants and roles. The latter requires \
             sys/revoke and sys/role_remove too, and sys/grant if a grant is exclusive.",
            grant("token_revoke"),
            named("token_revoke"),
            with(&tokens, revoke),
        ).example(json!({"name": "phone"})),
        Operation::needing(
            api::TOKEN_LIST,
            "Lists the tokens that this node accepts.",
            RequiredGrant::new(PROGRAM, "token_list"),
            with(&tokens, list),
        ),
        Operation::needing(
            api::TOKEN_ISSUE.name(),
            "Makes a token that every node accepts. It requires sys/grants and sys/grant too.",
            RequiredGrant::new(SYS, "role_add"),
            with(&tokens, issue),
        ).example(json!({"name": "gran", "role": GUEST, "prefix": "/photos", "ttl_seconds": 3600})),
    ]
}

async fn create(callers: Arc<Callers>, _: Context, input: TokenInput) -> Result<Shown> {
    let created = blocking(move || callers.create(&input.name)).await?;
    let caller = created.caller;
    let token = created.token.to_string();
    Ok(Shown { name: caller.name, key: caller.key.to_string(), token })
}

async fn issue(tokens: Arc<Tokens>, context: Context, input: IssueRequest) -> Result<Shown> {
    let IssueRequest { name, role, prefix, ttl_seconds, positions, paths } = input;
    if role != GUEST && (positions.is_some() || paths.is_some()) {
        return Err(Error::invalid(
            "positions and paths: are for guests; use the role guest, or leave them out",
        ));
    }
    let realm = &tokens.realm;
    context.allow(&RequiredGrant::new(SYS, "grants")).await?;
    let view = realm.view(Freshness::Linearizable).await?;
    if listed(&tokens)?.iter().any(|token| token.name == name) {
        return Err(presets::name_is_taken(&name));
    }
    let grants = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
    let token = AccessToken::new(&althing_client::generate()?.seed(), realm.id(), Vec::new());
    let key = AccessToken::key_of(token.secret()).public();
    let now_us = realm.grants()?.1;
    let ends_us = ttl_seconds.map_or(0, |seconds| now_us + u64::from(seconds) * 1_000_000);
    let path = prefix.unwrap_or_default();
    let add = |role: &str| sys::role_add(&member(role, &key));
    let mut steps = vec![add(&TokenRole::Name(&name).role())];
    steps.extend(ttl_seconds.map(|_| add(&TokenRole::End(ends_us).role())));
    if role == GUEST {
        let link = Link::new(&path, paths.as_deref())?;
        let positions = if positions == Some(true) { Positions::Shown } else { Positions::Hidden };
        let grants = guest_grants(&context, &link, positions, now_us).await?;
        steps.extend(grants.into_iter().map(|grant| presets::giving(&key, ends_us, grant)));
    } else if ends_us == 0 && path.is_empty() {
        steps.extend(presets::lacking(&grants, &role).iter().map(sys::grant).chain([add(&role)]));
    } else {
        let mut copies = presets::copies(&grants, &role, &path, now_us)?;
        copies.extend(path.is_empty().then(|| follower_mark(&role)));
        steps.extend(copies.into_iter().map(|grant| presets::giving(&key, ends_us, grant)));
    }
    if let Err(error) = context.submit_each(steps).await {
        return end(realm, &context, &key).await.and(Err(error));
    }
    // Without the record, the token is bound at the next write, like one from an older node.
    if role == GUEST
        && let Err(error) = tokens.capsules.adopt_guest(key).await
    {
        tracing::warn!(%error, "a guest token was not bound to its files");
    }
    Ok(Shown { name, key: key.to_string(), token: token.secret().into() })
}

async fn guest_grants(
    context: &Context,
    link: &Link,
    positions: Positions,
    now_us: u64,
) -> Result<Vec<Grant>> {
    // The issuer must have access itself, so only a holder can share a private folder.
    for path in link.paths() {
        context.allow(&RequiredGrant::new(SYS, "get").at(path)).await?;
        context.allow(&RequiredGrant::new(SYS, "list").at(path)).await?;
    }
    let without_past =
        |grant: Grant| Grant { method: format!("{}|{PRESENT}", grant.method), ..grant };
    link.grants(positions, |path| {
        Ok(presets::copies(&[], GUEST, path, now_us)?.into_iter().map(without_past).collect())
    })
}

/// Revokes all grants and roles of `key`. Its private folders stay private.
pub(crate) async fn end(realm: &Arc<Realm>, context: &Context, key: &PublicKey) -> Result<()> {
    let view = realm.view(Freshness::Linearizable).await?;
    let grants = blocking_with(realm, move |realm| realm.grant_list(&view)).await?;
    let ((table, now_us), subject) = (realm.grants()?, format!("key:{key}"));
    let ids: Vec<_> = grants.iter().filter(|it| it.1.subject == subject).map(|it| it.0).collect();
    let mut steps: Vec<_> = reservations(&grants, &ids, now_us).iter().map(sys::grant).collect();
    steps.extend(ids.into_iter().map(sys::revoke));
    steps.extend(presets::removals(key, table.roles(key).collect()));
    context.submit_each(steps).await
}

async fn revoke(tokens: Arc<Tokens>, context: Context, input: TokenInput) -> Result<Revoked> {
    let name = input.name.clone();
    match listed(&tokens)?.into_iter().find(|token| token.name == name) {
        Some(it) if it.is_everywhere => end(&tokens.realm, &context, &it.key.parse()?).await?,
        _ => blocking(move || tokens.callers.revoke(&input.name)).await?,
    }
    Ok(Revoked { name })
}

async fn list(tokens: Arc<Tokens>, context: Context, _: Nothing) -> Result<List> {
    tokens.realm.view(context.read).await?;
    Ok(List { tokens: listed(&tokens)? })
}

fn listed(Tokens { callers, realm, .. }: &Tokens) -> Result<Vec<Listed>> {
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
    Ok(tokens.collect())
}
