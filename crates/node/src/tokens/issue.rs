//! Issues a token that every node accepts. The realm learns only its key's name and grants.

use super::{Tokens, end};
use crate::rights::{Change, Changed, Rights};
use althing_capsules::{
    need,
    share::{Link, Positions},
};
use althing_extensions::follower_mark;
use althing_operations::{
    Context,
    presets::{self, GUEST, ReadyMade, member},
};
use althing_protocol::{AccessToken, Error, Result, TokenRole, grant::PRESENT, sys, v1::Grant};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

/// A request for a token that is valid on every node.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IssueInput {
    /// The caller's name.
    pub name: String,
    /// The token's role. A `guest` can read the current data under `prefix`, which the token's creator must be able to
    /// read.
    pub role: Option<String>,
    /// Further methods that the token may use, each like `sys/get|list`.
    #[serde(default)]
    pub grants: Vec<String>,
    /// Restricts access to this path and below. `*` is literal, not a wildcard.
    pub prefix: Option<String>,
    /// The token expires after this time.
    pub ttl_seconds: Option<u32>,
    /// Whether a guest sees where photos and videos were taken. Default: false.
    pub positions: Option<bool>,
    /// A guest sees only these files and folders below `prefix`, up to 200.
    pub paths: Option<Vec<String>>,
    /// Treat `guest` like any other role: the token gets that role's grants, never opens a private folder, and also sees
    /// what is deleted during its lifetime.
    #[serde(default)]
    pub as_role: bool,
    /// Return the instructions for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// A new token that every node accepts.
#[derive(Clone, Serialize, Deserialize, JsonSchema)]
pub struct Issued {
    /// The caller's name.
    pub name: String,
    /// The caller's public key, in hexadecimal. Use `key:KEY` as the subject of its grants.
    pub key: String,
    /// The token. It is shown only once.
    pub token: String,
    /// What was done.
    #[serde(flatten)]
    pub changed: Changed,
}

impl IssueInput {
    fn is_for_guest(&self) -> bool {
        self.role.as_deref() == Some(GUEST)
    }

    fn path(&self) -> &str {
        self.prefix.as_deref().unwrap_or_default()
    }

    /// A role has neither a path nor an end, so a token with either gets copies of its grants instead.
    fn joins_role(&self) -> bool {
        let is_link = self.is_for_guest() && !self.as_role;
        self.ttl_seconds.is_none() && self.path().is_empty() && !is_link
    }

    fn named_grants(&self) -> Result<Vec<Grant>> {
        let grant = |text: &String| {
            let (program, method) = text.split_once('/').ok_or_else(|| {
                Error::invalid(format!("{text}: expected PROGRAM/METHOD, like sys/put or 'sys/*'"))
            })?;
            let (program, method, prefix) = (program.into(), method.into(), self.path().into());
            Ok(Grant { program, method, prefix, ..Grant::default() })
        };
        self.grants.iter().map(grant).collect()
    }
}

/// Undoes everything if a step is refused.
pub(crate) async fn issue(
    tokens: Arc<Tokens>,
    context: Context,
    input: IssueInput,
) -> Result<Issued> {
    if !input.is_for_guest() && (input.positions.is_some() || input.paths.is_some()) {
        return Err(Error::invalid(
            "positions and paths: are for guests; use the role guest, or leave them out",
        ));
    }
    let realm = &tokens.node.realm;
    let rights = Rights::current(realm).await?;
    if tokens.listed()?.iter().any(|token| token.name == input.name) {
        return Err(presets::name_is_taken(&input.name));
    }
    let token = AccessToken::new(&althing_client::generate()?.seed(), realm.id(), Vec::new());
    let key = AccessToken::key_of(token.secret()).public();
    let give = |role: &str| sys::role_add(&member(role, &key));
    let ends_us = input.ttl_seconds.map(|seconds| rights.now_us + u64::from(seconds) * 1_000_000);

    let mut change = Change::default();
    change.in_turn([give(&TokenRole::Name(&input.name).role())]);
    change.in_turn(ends_us.map(|us| give(&TokenRole::End(us).role())));
    let mut grants = input.named_grants()?;
    match &input.role {
        Some(role) if input.joins_role() => {
            // Giving a role must work with `sys/role_add` alone.
            let ready_made = ReadyMade::named(role).filter(|_| context.may(&need("grants", "")));
            change.add(ready_made.and_then(|role| role.preset(&rights.grants)));
            change.in_turn([give(role)]);
        }
        Some(role) => grants.extend(copies(&context, &rights, role, &input).await?),
        None => {}
    }
    let ends_us = ends_us.unwrap_or(0);
    change.in_turn(grants.into_iter().map(|grant| presets::giving(&key, ends_us, grant)));
    let changed = match change.conclude(&context, input.sign).await {
        Ok(changed) => changed,
        Err(error) => return end(realm, &context, &key).await.and(Err(error)),
    };
    // Without the record, the token is bound at the next write.
    if input.is_for_guest()
        && !input.sign
        && let Err(error) = tokens.capsules.adopt_guest(key).await
    {
        tracing::warn!(%error, "a guest token was not bound to its files");
    }
    Ok(Issued { name: input.name, key: key.to_string(), token: token.secret().into(), changed })
}

/// The grants that stand in for `role`.
async fn copies(
    context: &Context,
    rights: &Rights,
    role: &str,
    input: &IssueInput,
) -> Result<Vec<Grant>> {
    context.allow(&need("grants", "")).await?;
    let of_role = |path: &str| presets::copies(&rights.grants, role, path, rights.now_us);
    if !input.is_for_guest() {
        let mut copies = of_role(input.path())?;
        copies.extend(input.path().is_empty().then(|| follower_mark(role)));
        return Ok(copies);
    }
    let link = Link::new(input.path(), input.paths.as_deref())?;
    let positions =
        if input.positions == Some(true) { Positions::Shown } else { Positions::Hidden };
    if input.as_role {
        return link.grants(positions, of_role);
    }
    // The issuer must have access itself, so only a holder can share a private folder.
    for path in link.paths() {
        context.allow(&need("get", path)).await?;
        context.allow(&need("list", path)).await?;
    }
    let without_past =
        |grant: Grant| Grant { method: format!("{}|{PRESENT}", grant.method), ..grant };
    link.grants(positions, |path| {
        Ok(presets::copies(&[], GUEST, path, rights.now_us)?
            .into_iter()
            .map(without_past)
            .collect())
    })
}
