//! The audit: which key did what, when, under which grant.

use super::{admin::Grant, need_sys};
use crate::{api, audit};
use althing_operations::{Context, Operation, Paths, with};
use althing_protocol::{Error, Result};
use althing_realm::Realm;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::AUDIT_LIST,
            "Lists the instructions of the log, each with its author, its time and the grants that allowed it.",
            need_sys("log_read"),
            with(realm, list),
        ).paths(Paths::in_history(&["path"]))
        .example(json!({"path": "/notes", "backwards": true, "limit": 10})),
    ]
}

/// Which instructions to list. An instruction must pass all filters.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AuditInput {
    /// Only instructions that this public key signed, in hexadecimal.
    pub key: Option<String>,
    /// Only instructions that refer to this path or one below it.
    pub path: Option<String>,
    /// Only instructions that ran under the grant with this id.
    pub grant: Option<u64>,
    /// Only this entry and later ones.
    pub since: Option<u64>,
    /// Only entries before this one.
    pub before: Option<u64>,
    /// Only entries from this time or later, in microseconds since the Unix epoch.
    pub since_us: Option<u64>,
    /// Only entries before this time.
    pub before_us: Option<u64>,
    /// Includes the realm's housekeeping: sessions, member reports, renewals, readings.
    pub upkeep: Option<bool>,
    /// Search from newest to oldest. The default is oldest first.
    pub backwards: Option<bool>,
    /// Replay the log to determine grants that were not recorded. Requires `sys/log_explain`.
    pub replay: Option<bool>,
    /// Records per page, exceeded only to finish the last log entry. Default: 100. Maximum: 1,000.
    pub limit: Option<u64>,
}

/// A page of the audit.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AuditPage {
    /// The matching instructions, oldest first. May be empty even if `next` is present.
    pub records: Vec<AuditRecord>,
    /// The grants that the records refer to. A revoked grant is omitted if the entry that created it was truncated from
    /// the log.
    pub grants: Vec<AuditGrant>,
    /// Present if entries are left to search. Pass it as `since`; with `backwards`, pass it as `before`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// The oldest log index retained on this node. Earlier entries cannot be searched.
    pub first_kept: u64,
    /// The last applied log index.
    pub last: u64,
}

/// An audited instruction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditRecord {
    /// The index of the log entry that contains the instruction.
    pub index: u64,
    /// The instruction's 0-based position in the entry.
    pub position: u32,
    /// When the entry was proposed, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
    /// The signer's public key.
    pub key: String,
    /// The program.
    pub program: String,
    /// The method.
    pub method: String,
    /// A short description, such as `put /notes/first`.
    pub summary: String,
    /// The paths that the instruction needed grants for. Invalid UTF-8 appears as U+FFFD.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<String>,
    /// The error, if the instruction failed. Failed instructions change nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Ids of the grants that authorised the instruction. Empty if it needed none or was rejected. Absent if this node
    /// did not record them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grants: Option<Vec<u64>>,
}

/// A grant under which an instruction ran.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AuditGrant {
    /// The grant as originally issued.
    #[serde(flatten)]
    pub grant: Grant,
    /// Whether the grant has since been removed.
    pub revoked: bool,
}

async fn list(realm: Arc<Realm>, context: Context, input: AuditInput) -> Result<AuditPage> {
    if input.replay == Some(true) {
        // Replay is as expensive as `log.explain`, so require the same permission.
        context.allow(&need_sys("log_explain")).await?;
    }
    if input.path.as_ref().is_some_and(String::is_empty) {
        return Err(Error::invalid("path: is empty; name a path, like /photos, or leave it out"));
    }
    audit::page(realm, context.read, input).await
}
