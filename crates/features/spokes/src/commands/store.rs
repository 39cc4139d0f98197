//! Key-value storage for commands.
//!
//! ```text
//! /commands/NODE/DEVICE         the pending command for this device. Its id is its log index
//! /commands/.history/NODE/ID    the record of a command that is no longer pending
//! ```
//!
//! One transaction deletes the command and writes its record before any board sees it, so a command runs at most once.
//! Values that do not parse as commands or records are user data, and are left alone.

use super::{Command, CommandState, REASON_CHARS_MAX, ROOT, Report, WITHIN_MS_MAX, within};
use crate::time_of_entry;
use althing_operations::{Freshness, text::on_one_line};
use althing_protocol::{Result, SecretKey, decode, sys, v1};
use althing_readings::transfer::is_name;
use althing_realm::{Realm, View, blocking, kv};
use serde::{Deserialize, Serialize};
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;

/// The maximum number of keys per scan.
const SCAN_KEYS_MAX: usize = 4_096;

/// A pending command, stored as JSON.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct CommandRequest {
    pub(super) command: Command,
    /// Timeout, measured from the timestamp of the command's log entry.
    pub(super) within_ms: u64,
}

impl CommandRequest {
    pub(super) fn check(&self) -> Result<()> {
        self.command.check()?;
        within("within_ms", self.within_ms, 1..=WITHIN_MS_MAX)
    }

    /// The deadline of a command sent at `sent_us`. If that time is unknown, the command is late.
    pub(super) fn until_us(&self, sent_us: Option<u64>) -> u64 {
        sent_us.map_or(0, |sent_us| sent_us.saturating_add(self.within_ms.saturating_mul(1_000)))
    }
}

/// A command and its state. Stored as JSON at its record's key once it is no longer pending.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Record {
    pub(super) node: String,
    pub(super) id: u64,
    pub(super) asked: CommandRequest,
    /// When the command was sent. `None` if not looked up yet, or if its log entry was compacted.
    pub(super) sent_us: Option<u64>,
    pub(super) state: CommandState,
    pub(super) reason: Option<String>,
}

/// A command that this node must carry out, or hand to a spoke.
#[derive(Clone, Debug)]
pub(crate) struct ClaimedCommand {
    pub(crate) id: u64,
    pub(crate) command: Command,
    pub(crate) until: Instant,
}

pub(super) fn key(node: &str, device: &str) -> String {
    format!("{ROOT}/{node}/{device}")
}

pub(super) fn record_key(node: &str, id: u64) -> String {
    format!("{ROOT}/.history/{node}/{id:020}")
}

/// Returns the pending commands for `node`, or for all machines, oldest first.
pub(super) fn waiting(view: &View, node: Option<&str>) -> Result<Vec<Record>> {
    let prefix = format!("{ROOT}/{}", node.map(|node| format!("{node}/")).unwrap_or_default());
    // Start at `0` to skip `.history`, since a dot sorts before digits and letters.
    let mut found = read(view, &prefix, Some(&format!("{prefix}0")), |at, stored| {
        let asked: CommandRequest = serde_json::from_slice(&stored.value).ok()?;
        let (node, device) = at.strip_prefix(ROOT)?.strip_prefix('/')?.split_once('/')?;
        // The grant only covered this key, so the command must target the key's device.
        let is_command = is_name(node) && device == asked.command.device() && asked.check().is_ok();
        let node = node.to_owned();
        let id = stored.modify;
        let state = CommandState::Waiting;
        is_command.then_some(Record { node, id, asked, sent_us: None, state, reason: None })
    })?;
    found.sort_by_key(|waiting| waiting.id);
    Ok(found)
}

/// The records of `node`, or of all machines, by machine and id.
pub(super) fn records(view: &View, node: Option<&str>) -> Result<Vec<Record>> {
    let node = node.map(|node| format!("{node}/")).unwrap_or_default();
    read(view, &format!("{ROOT}/.history/{node}"), None, |at, stored| {
        let record: Record = serde_json::from_slice(&stored.value).ok()?;
        (at == record_key(&record.node, record.id)).then_some(record)
    })
}

fn read<T>(
    view: &View,
    prefix: &str,
    start: Option<&str>,
    parse: impl Fn(&str, kv::Stored) -> Option<T>,
) -> Result<Vec<T>> {
    let mut found = Vec::new();
    let mut looked = 0;
    kv::each(view, prefix, start, |key, stored| {
        found.extend(std::str::from_utf8(&key).ok().and_then(|key| parse(key, stored)));
        looked += 1;
        let has_room = looked < SCAN_KEYS_MAX;
        Ok(if has_room { ControlFlow::Continue(()) } else { ControlFlow::Break(()) })
    })?;
    Ok(found)
}

/// Updates stored commands on behalf of this node.
#[derive(Clone)]
pub(crate) struct CommandStore {
    pub(crate) realm: Arc<Realm>,
    pub(crate) secret: SecretKey,
}

impl CommandStore {
    pub(crate) async fn waiting(&self, node: &str) -> Result<Vec<Record>> {
        let view = self.realm.view(Freshness::Local).await?;
        let node = node.to_owned();
        blocking(move || waiting(&view, Some(&node))).await
    }

    /// Claims a command. None if it was replaced, or another node claimed it first.
    pub(crate) async fn take(&self, waiting: Record) -> Result<Option<ClaimedCommand>> {
        let begun = Instant::now();
        let sent_us = time_of_entry(&self.realm, waiting.id).await;
        let record = Record { sent_us, state: CommandState::Taken, ..waiting };
        let Some(index) = self.close(&record).await? else { return Ok(None) };
        // Take the log's time from the entry just written. This machine's clock may not be set yet.
        let now_us = self.realm.view(Freshness::AtLeast(index)).await?.applied().timestamp_us;
        let left = Duration::from_micros(record.asked.until_us(sent_us).saturating_sub(now_us));
        Ok(Some(ClaimedCommand {
            id: record.id,
            command: record.asked.command,
            until: begun + left,
        }))
    }

    /// Replaces a command with its record. Returns the entry's index, or `None` if it was no longer pending.
    pub(super) async fn close(&self, record: &Record) -> Result<Option<u64>> {
        let key = key(&record.node, &record.asked.command.device());
        self.change(Some((&key, record.id)), vec![v1::Op::delete(key.as_str()), put(record)]).await
    }

    /// Records the result of a command claimed for `node`. Duplicate reports are ignored.
    pub(crate) async fn finish(&self, node: &str, report: &Report) -> Result<()> {
        let view = self.realm.view(Freshness::Linearizable).await?;
        let key = record_key(node, report.id);
        let at = key.clone();
        let Some(stored) = blocking(move || kv::get(&view, &at)).await? else { return Ok(()) };
        let record = serde_json::from_slice::<Record>(&stored.value).ok();
        let is_open =
            |it: &Record| it.state == CommandState::Taken && record_key(&it.node, it.id) == key;
        let Some(record) = record.filter(is_open) else { return Ok(()) };
        let reason = report.reason.as_ref().map(|reason| on_one_line(reason, REASON_CHARS_MAX));
        let record = put(&Record { state: report.state, reason, ..record });
        self.change(Some((&key, stored.modify)), vec![record]).await.map(drop)
    }

    /// Applies `ops` if the key in `unchanged` is still at the given revision. Returns the log index if they were
    /// applied.
    pub(super) async fn change(
        &self,
        unchanged: Option<(&str, u64)>,
        ops: Vec<v1::Op>,
    ) -> Result<Option<u64>> {
        let conditions =
            Vec::from_iter(unchanged.map(|(key, at)| v1::Condition::unchanged(key, at)));
        let txn = v1::Txn { conditions, success: ops, failure: Vec::new() };
        let mut outcomes = self.realm.submit_as(&self.secret, vec![sys::txn(&txn)]).await?;
        let outcome = outcomes.pop().unwrap_or_default();
        let index = outcome.index;
        Ok(decode::<v1::TxnResult>("output", &outcome.into_output()?)?.succeeded.then_some(index))
    }
}

fn put(record: &Record) -> v1::Op {
    v1::Op::put(record_key(&record.node, record.id), serde_json::to_vec(record).unwrap_or_default())
}
