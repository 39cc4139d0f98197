//! Grants and roles.

use super::{done, only_output};
use crate::{Among, Effect, GrantTemplate, Operation, Paths, api, text};
use althing_protocol::{Result, SYS, sys, v1};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;

pub(super) fn actions() -> Vec<Operation> {
    let key = "00".repeat(32);
    vec![
        Operation::action(
            api::GRANT_ADD,
            "Lets a subject use a method of a program, at a path and below it.",
            GrantTemplate::new(SYS, "grant"),
            |input: AddInput| Ok(vec![sys::grant(&grant(input)?)]),
            |outcomes| {
                let (index, granted): (_, v1::GrantId) = only_output(outcomes)?;
                Ok(AddOutput { id: granted.id, index })
            },
        )
        .paths(
            Paths::of(&["prefix"])
                .among(|input| (input["program"] == SYS).then_some(Among::Present)),
        )
        .effect(Effect::AddsGrant)
        .example(json!({
            "subject": format!("key:{key}"), "program": SYS, "method": "put",
            "prefix": "/processed_photos", "exclusive": true,
        })),
        Operation::action(
            api::GRANT_REVOKE,
            "Removes a grant.",
            GrantTemplate::new(SYS, "revoke"),
            |input: RevokeInput| Ok(vec![sys::revoke(input.id)]),
            done,
        )
        .effect(Effect::RevokesGrant)
        .example(json!({"id": 7})),
        Operation::action(
            api::ROLE_ADD,
            "Gives a key a role, and with it all grants of the role.",
            GrantTemplate::new(SYS, "role_add"),
            |input: RoleInput| Ok(vec![sys::role_add(&member(input)?)]),
            done,
        )
        .effect(Effect::GivesRole)
        .example(json!({"role": "photographer", "key": key})),
        Operation::action(
            api::ROLE_REMOVE,
            "Removes a role from a key.",
            GrantTemplate::new(SYS, "role_remove"),
            |input: RoleInput| Ok(vec![sys::role_remove(&member(input)?)]),
            done,
        )
        .example(json!({"role": "photographer", "key": key})),
    ]
}

/// A grant, which allows a subject to use a method at a path.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AddInput {
    /// `key:HEX`, `role:NAME`, `program:ID` or `any`.
    pub subject: String,
    /// A program's id, or `*`.
    pub program: String,
    /// A method, or `*`. Queries are methods too.
    pub method: String,
    /// Path prefix as text, matching whole segments. If neither prefix nor prefix_base64 is set, the grant applies to
    /// all paths. A trailing `/*` means the folder; any other `*` must be escaped with a backslash.
    pub prefix: Option<String>,
    /// Path prefix in base64, matching whole segments.
    pub prefix_base64: Option<String>,
    /// Reserves this path: grants for shorter prefixes no longer apply here.
    #[serde(default)]
    pub exclusive: bool,
    /// When the grant expires, in microseconds since the Unix epoch. 0: never.
    #[serde(default)]
    pub expires_us: u64,
}

/// A new grant.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AddOutput {
    /// The grant id, as used by `action:grant.revoke.v1`.
    pub id: u64,
    /// Index of the log entry.
    pub index: u64,
}

/// Identifies a grant.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RevokeInput {
    /// The grant id, as listed by query:grant.list.v1.
    pub id: u64,
}

/// A key's membership in a role.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct RoleInput {
    /// The role's name.
    pub role: String,
    /// The public key, in hexadecimal.
    pub key: String,
}

fn grant(input: AddInput) -> Result<v1::Grant> {
    let AddInput { subject, program, method, prefix, prefix_base64, exclusive, expires_us } = input;
    let prefix = text::typed_prefix(prefix, prefix_base64)?.unwrap_or_default();
    Ok(v1::Grant { subject, program, method, prefix, exclusive, expires_us })
}

fn member(input: RoleInput) -> Result<v1::RoleMember> {
    let key = text::public_key("key", &input.key)?.0.to_vec();
    Ok(v1::RoleMember { role: input.role, key })
}
