//! Finds the log index at which each key was assigned each role. The grant table does not store this, so the node scans
//! its log, resuming from the [record](super::join_record) persisted by the leader.

use super::join_record;
use crate::{GrantTable, LogEntry, Realm, blocking, halt::internal};
use althing_protocol::{Error, PublicKey, Result, SYS, v1};
use data_encoding::HEXLOWER;
use prost::Message;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::{Mutex, MutexGuard};

/// Maximum bytes per log read.
const PAGE_BYTES_MAX: usize = 1 << 20;
/// Sentinel index above every real entry, but below `u64::MAX`, which stands for the current state.
const NOT_YET: u64 = u64::MAX - 1;

/// Maps each of a key's roles to the log index at which it was assigned.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct Joins(BTreeMap<String, u64>);

impl Joins {
    pub(super) const UNKNOWN: Self = Self(BTreeMap::new());

    pub(super) fn index(&self, role: &str) -> u64 {
        self.0.get(role).copied().unwrap_or(NOT_YET)
    }
}

/// Caches the search state between requests.
#[derive(Default)]
pub(crate) struct JoinCache(Mutex<Known>);

#[derive(Default)]
pub(super) struct Known {
    pub(super) search: Search,
    /// Progress of the persisted record, or `None` if this node cannot resume from one.
    pub(super) source: Option<Source>,
    /// Revision of the most recently loaded record.
    revision: u64,
}

/// The progress of the stored search.
pub(super) struct Source {
    pub(super) next: u64,
    pub(super) grants: Option<String>,
}

/// Role changes found in the log range `first..next`.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Search {
    first: u64,
    pub(super) next: u64,
    /// Grant table version before entry `next`. While it is unchanged, no role has changed and the scan can be skipped.
    pub(super) grants: Option<String>,
    /// Role assignments, keyed by hex-encoded public key.
    found: BTreeMap<String, Joins>,
}

impl JoinCache {
    pub(super) async fn of(&self, realm: &Realm, key: &PublicKey) -> Result<Joins> {
        let known = self.current(realm).await?;
        Ok(known.search.found.get(&key.to_string()).cloned().unwrap_or_default())
    }

    /// Advances the search to the last applied entry. Progress is kept if the call is cancelled.
    pub(super) async fn current(&self, realm: &Realm) -> Result<MutexGuard<'_, Known>> {
        let mut known = self.0.lock().await;
        let first_kept = realm.first_kept()?.max(1);
        let state = State::read(realm, known.revision).await?;
        if state.revision != known.revision {
            known.revision = state.revision;
            known.source = None;
        }
        if let Some(stored) = state.new_record.filter(|it| it.can_resume(&state.grants, first_kept))
        {
            known.source = Some(Source { next: stored.next, grants: stored.grants.clone() });
            known.search = stored;
        }
        let search = &mut known.search;
        if !search.can_resume(&state.grants, first_kept) {
            // Start over: the truncated entries may have revoked and reassigned any role.
            *search = Search { first: first_kept, next: first_kept, ..Search::default() };
        }
        if search.grants.take().as_ref() != Some(&state.grants) {
            search.read_up_to(realm, state.end).await?;
            search.keep_members_of(&state.table);
        }
        search.next = state.end;
        search.grants = Some(state.grants);
        Ok(known)
    }
}

/// Inputs to the search, read from a single state view.
struct State {
    /// Index of the first unapplied entry.
    end: u64,
    table: Arc<GrantTable>,
    /// Grant table version.
    grants: String,
    /// Revision of the persisted record.
    revision: u64,
    /// The persisted record, or `None` if already loaded.
    new_record: Option<Search>,
}

impl State {
    async fn read(realm: &Realm, known_revision: u64) -> Result<Self> {
        let view = realm.local_view();
        let table = realm.core.machine.grants(&view).map_err(internal)?;
        let read = move || {
            let grants = HEXLOWER.encode(&GrantTable::version(&view).map_err(internal)?);
            let revision = join_record::revision(&view)?;
            let new_record =
                if revision == known_revision { None } else { join_record::load(&view, &table)? };
            Ok(Self { end: view.applied().index + 1, table, grants, revision, new_record })
        };
        blocking(read).await
    }
}

impl Search {
    /// Whether the search can resume from the log without missing a role change.
    fn can_resume(&self, grants: &str, first_kept: u64) -> bool {
        self.next >= first_kept || self.grants.as_deref() == Some(grants)
    }

    /// Syncs `found` with the roles in `table`, so that the role limit also bounds the record's size.
    fn keep_members_of(&mut self, table: &GrantTable) {
        let before = std::mem::take(&mut self.found);
        for (role, key) in table.with_role("") {
            let key = key.to_string();
            let seen = before.get(&key).and_then(|joins| joins.0.get(role)).copied();
            let index = seen.unwrap_or(self.first.saturating_sub(1)).min(self.next);
            self.found.entry(key).or_default().0.insert(role.to_owned(), index);
        }
    }

    async fn read_up_to(&mut self, realm: &Realm, end: u64) -> Result<()> {
        while self.next < end {
            let items = realm.log.read(self.next..end, PAGE_BYTES_MAX).await?;
            if items.is_empty() {
                return Err(Error::unavailable("log: was truncated during a search; try again"));
            }
            for item in items {
                if item.bytes.is_some_and(|bytes| memchr::memmem::find(&bytes, b"role_").is_some())
                {
                    let entries = realm.entries(item.index, 1, 0).await?;
                    entries.iter().try_for_each(|entry| self.note(entry))?;
                }
                self.next = item.index + 1;
            }
        }
        Ok(())
    }

    fn note(&mut self, entry: &LogEntry) -> Result<()> {
        let Some((_, batch)) = entry.signed()? else { return Ok(()) };
        let result =
            entry.result.as_deref().map(v1::Result::decode).transpose().map_err(internal)?;
        for (position, instruction) in batch.instructions.iter().enumerate() {
            let adds = match (instruction.program_id.as_str(), instruction.method.as_str()) {
                (SYS, "role_add") => true,
                (SYS, "role_remove") => false,
                _ => continue,
            };
            let Ok(member) = v1::RoleMember::decode(instruction.args.as_slice()) else { continue };
            let Ok(key) = PublicKey::try_from(member.key.as_slice()) else { continue };
            // Skip retries, whose outcome carries the index of the original execution.
            let has_run = |outcome: &v1::Outcome| {
                outcome.index == entry.index
                    && matches!(outcome.result, Some(v1::outcome::Result::Output(_)))
            };
            if result.as_ref().is_none_or(|it| it.outcomes.get(position).is_some_and(has_run)) {
                let joins = self.found.entry(key.to_string()).or_default();
                let joined = joins.0.entry(member.role).or_insert(NOT_YET);
                *joined = if adds { entry.index.min(*joined) } else { NOT_YET };
            }
        }
        Ok(())
    }
}
