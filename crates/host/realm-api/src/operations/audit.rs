//! The audit: which key did what, when, under which grant.

use super::{admin::Grant, need_sys};
use crate::{api, audit};
use althing_operations::{Context, Operation, with};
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
        )
        .example(json!({"path": "/notes", "backwards": true, "limit": 10})),
    ]
}

/// Which instructions to list. An instruction must pass all filters.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct AuditInput {
    /// Only instructions that this public key signed, in hexadecimal.
    pub key: Option<String>,
    /// Only instructions that name this path, or a path below it.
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
    /// Begins with the newest entries. Without it, the search begins with the oldest.
    pub backwards: Option<bool>,
    /// Runs the log again to find the grants of entries that have none recorded. Requires `sys/log_explain`.
    pub replay: Option<bool>,
    /// The page ends with the entry that brings it to this many records. Default: 100, at most 1,000.
    pub limit: Option<u64>,
}

/// A page of the audit.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AuditPage {
    /// The instructions that were found, oldest first. A page may have none although `next` is present.
    pub records: Vec<AuditRecord>,
    /// The grants that the records name. A revoked grant is missing if the log no longer has the entry that
    /// gave it.
    pub grants: Vec<AuditGrant>,
    /// Present if entries are left to search. Pass it as `since`; with `backwards`, pass it as `before`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<u64>,
    /// First entry that this node keeps. The audit knows nothing of earlier entries.
    pub first_kept: u64,
    /// Last entry that is applied.
    pub last: u64,
}

/// One instruction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct AuditRecord {
    /// Index of its entry.
    pub index: u64,
    /// Its position in the entry, from 0.
    pub position: u32,
    /// When the entry was proposed, in microseconds since the Unix epoch.
    pub timestamp_us: u64,
    /// The public key that signed it.
    pub key: String,
    /// The program.
    pub program: String,
    /// The method.
    pub method: String,
    /// Its effect, in a few words: `put /notes/first`.
    pub summary: String,
    /// The paths for which it needed grants. Bytes that are not valid UTF-8 appear as U+FFFD.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub paths: Vec<String>,
    /// Why it failed. An instruction that failed changed nothing.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure: Option<String>,
    /// Ids of the grants under which it ran. Empty if it needed none, or was refused. Absent if this node has
    /// no record of the entry's grants.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub grants: Option<Vec<u64>>,
}

/// A grant under which an instruction ran.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct AuditGrant {
    /// The grant, as it was given.
    #[serde(flatten)]
    pub grant: Grant,
    /// Whether the realm no longer has the grant.
    pub revoked: bool,
}

async fn list(realm: Arc<Realm>, context: Context, input: AuditInput) -> Result<AuditPage> {
    if input.replay == Some(true) {
        // A replay costs as much as an explanation.
        context.allow(&need_sys("log_explain")).await?;
    }
    if input.path.as_ref().is_some_and(String::is_empty) {
        return Err(Error::invalid("path: is empty; name a path, like /photos, or leave it out"));
    }
    audit::page(realm, context.read, input).await
}
