//! Operations that list, verify and explain the entries of the log.

use super::{Nothing, need_sys, page_limit};
use crate::{
    ShownEntry, ShownExplanation, api,
    show::{is_upkeep, names_private_path},
    show_entry, show_explanation,
};
use althing_operations::{Context, Operation, with};
use althing_protocol::{Error, Result};
use althing_realm::{LogEntry, Realm, Verified};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// Maximum total entry size per page.
const PAGE_BYTES: usize = 4 << 20;
/// Number of entries per read in a backward scan.
const WINDOW: u64 = 250;
/// Maximum entries examined per backward scan.
const SCANNED_MAX: u64 = 10_000;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::needing(
            api::LOG_LIST,
            "Lists entries of the log with their outcomes.",
            need_sys("log_read"),
            with(realm, list),
        )
        .example(json!({"from": 1, "limit": 10})),
        Operation::needing(
            api::LOG_VERIFY,
            "Recomputes the chains of the log, its signatures and the state hash, and compares.",
            need_sys("log_read"),
            with(realm, verify),
        ),
        Operation::needing(
            api::LOG_EXPLAIN,
            "Runs an entry again on a copy of the state, and says what it did step by step.",
            need_sys("log_explain"),
            with(realm, explain),
        )
        .example(json!({"index": 42})),
    ]
}

/// Options for listing log entries.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// The first index. Default: the first entry that is kept.
    pub from: Option<u64>,
    /// Maximum number of entries to return, up to 1,000. Default: 100.
    pub limit: Option<u64>,
    /// List the entries just before this index instead of starting at `from`.
    pub before: Option<u64>,
    /// Leaves out housekeeping entries: ticks, sessions, member reports, readings. For use
    /// with `before`.
    pub changes: Option<bool>,
}

/// A page of the log.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
// Generic so that clients can deserialise entries as raw JSON.
pub struct Page<E = ShownEntry> {
    /// The entries, oldest first.
    pub entries: Vec<E>,
    /// The oldest retained log index.
    pub first_kept: u64,
    /// The last applied log index.
    pub last: u64,
    /// The first entry that was examined. To continue backwards, pass it as `before`.
    pub from: u64,
}

async fn list(realm: Arc<Realm>, _: Context, input: ListInput) -> Result<Page> {
    let limit = page_limit(input.limit, 1_000)?;
    let first_kept = realm.first_kept()?;
    let last = *realm.applied().borrow();
    let (entries, from) = match (input.before, input.from) {
        (Some(_), Some(_)) => {
            return Err(Error::invalid("from, before: give one of them, not both"));
        }
        (Some(before), None) => {
            let before = before.clamp(first_kept, last + 1);
            backwards(&realm, before, limit, input.changes == Some(true)).await?
        }
        (None, _) if input.changes.is_some() => {
            return Err(Error::invalid(
                "changes: requires `before`, the index to search back from",
            ));
        }
        (None, from) => {
            let from = from.unwrap_or(first_kept);
            (realm.entries(from, limit as u64, PAGE_BYTES).await?, from)
        }
    };
    let shown = entries.iter().map(|item| show_entry(&realm, item));
    let mut entries = shown.collect::<Result<Vec<_>>>()?;
    let privacy = realm.privacy()?;
    for entry in &mut entries {
        entry.private = names_private_path(entry, &privacy);
    }
    Ok(Page { entries, first_kept, last, from })
}

/// Returns up to `limit` entries before `end`, optionally without housekeeping, and the lowest index scanned. Stops
/// early when the page is full or after [`SCANNED_MAX`] entries.
async fn backwards(
    realm: &Realm,
    end: u64,
    limit: usize,
    only_changes: bool,
) -> Result<(Vec<LogEntry>, u64)> {
    let first_kept = realm.first_kept()?;
    let mut from = end;
    let mut bytes = 0;
    let mut window = WINDOW;
    let mut found = Vec::new();
    while from > first_kept && end - from < SCANNED_MAX && found.len() < limit && bytes < PAGE_BYTES
    {
        let entries = realm.entries_before(first_kept..from, &mut window, PAGE_BYTES).await?;
        for entry in entries.into_iter().rev() {
            if found.len() == limit {
                break;
            }
            from = entry.index;
            if !(only_changes && is_upkeep(&entry)) {
                bytes += entry.entry.as_ref().map_or(0, |entry| entry.len());
                found.push(entry);
            }
        }
    }
    found.reverse();
    Ok((found, from))
}

async fn verify(realm: Arc<Realm>, _: Context, _: Nothing) -> Result<Verified> {
    const TRIES: usize = 3;
    for _ in 0..TRIES {
        let first = realm.first_kept()?;
        let verified = realm.verify(|_, _| {}).await;
        // Retry if the log was truncated during verification, since that is not corruption.
        if verified.is_ok() || realm.first_kept()? == first {
            return verified;
        }
    }
    Err(Error::unavailable(
        "log: old entries were cut off during each check; try again when the realm is less busy",
    ))
}

/// An entry to explain.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ExplainInput {
    /// Index of the entry.
    pub index: u64,
    /// The snapshot in the realm's `snapshots` directory to start from, without its extension. Default: the
    /// nearest one before the entry, or genesis.
    pub snapshot: Option<String>,
}

async fn explain(realm: Arc<Realm>, _: Context, input: ExplainInput) -> Result<ShownExplanation> {
    realm.explain(input.index, input.snapshot, show_explanation).await
}
