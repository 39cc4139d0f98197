//! The entries that gave keys their roles. The state does not have them, so this node reads them from its log.

use crate::{GrantTable, LogEntry, Realm, halt::internal};
use althing_protocol::{Error, PublicKey, Result, SYS, v1};
use prost::Message;
use std::{collections::BTreeMap, sync::Arc};
use tokio::sync::Mutex;

/// Entries that are read at once, in bytes.
const PAGE_BYTES_MAX: usize = 1 << 20;
/// Later than each entry, and earlier than the present.
const NOT_YET: u64 = u64::MAX - 1;

/// The entries that gave one key its roles.
#[derive(Debug)]
pub(super) struct Joins {
    by_role: BTreeMap<String, u64>,
    /// The key got all other roles at this entry or earlier.
    latest_other: u64,
}

impl Joins {
    pub(super) const UNKNOWN: Self = Self { by_role: BTreeMap::new(), latest_other: NOT_YET };

    pub(super) fn index(&self, role: &str) -> u64 {
        self.by_role.get(role).copied().unwrap_or(self.latest_other)
    }
}

/// The part of the log that was searched for changes of roles.
#[derive(Default)]
pub(crate) struct JoinCache(Mutex<Search>);

#[derive(Default)]
struct Search {
    first: u64,
    next: u64,
    /// The table before the entry `next`. While it stays, no role has changed, and no entry must be read.
    table: Option<Arc<GrantTable>>,
    found: BTreeMap<PublicKey, BTreeMap<String, u64>>,
}

impl JoinCache {
    /// The answer is exact from the entry `from` on, as far as the log goes back.
    pub(super) async fn of(&self, realm: &Realm, key: &PublicKey, from: u64) -> Result<Joins> {
        let mut search = self.0.lock().await;
        search.cover(realm, from).await?;
        // A key can be given a role that it has already. Only the earlier log tells that.
        if search.found.get(key).is_some_and(|roles| roles.values().any(|index| *index >= from)) {
            search.cover(realm, 0).await?;
        }
        let by_role = search.found.get(key).cloned().unwrap_or_default();
        Ok(Joins { by_role, latest_other: search.first.saturating_sub(1) })
    }
}

impl Search {
    /// Goes on until the search includes all entries from `from` on. If it is cut off, its progress stays.
    async fn cover(&mut self, realm: &Realm, from: u64) -> Result<()> {
        let (end, table) = {
            let view = realm.core.store.view();
            (view.applied().index + 1, realm.core.machine.grants(&view).map_err(internal)?)
        };
        if self.table.take().is_some_and(|last| Arc::ptr_eq(&last, &table)) {
            self.next = end;
        }
        let kept = realm.first_kept()?.max(1);
        let from = from.max(kept).min(end);
        if from < self.first || self.next < kept {
            *self = Self { first: from, next: from, ..Self::default() };
        }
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
        self.table = Some(table);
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
            // A retry has the outcome of the entry in which the instruction ran.
            let has_run = |outcome: &v1::Outcome| {
                outcome.index == entry.index
                    && matches!(outcome.result, Some(v1::outcome::Result::Output(_)))
            };
            if result.as_ref().is_none_or(|it| it.outcomes.get(position).is_some_and(has_run)) {
                let joined =
                    self.found.entry(key).or_default().entry(member.role).or_insert(NOT_YET);
                *joined = if adds { entry.index.min(*joined) } else { NOT_YET };
            }
        }
        Ok(())
    }
}
