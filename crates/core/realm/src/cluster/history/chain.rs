//! Identifies a history by an entry id plus the hash chains. The id alone is insufficient because a term may have been
//! reused, and the chains alone because they skip Raft's internal entries.

use super::Comparison;
use crate::{halt::internal, realm::Core, replica::RealmLog};
use althing_log::{Body, Id, Record, StoppedLog};
use althing_protocol::{Result, next_entry_chain};
use althing_state::{Applied, Fingerprint, View};
use prost::Message;
use std::ops::Range;

pub(super) const PAGE_BYTES: usize = 1 << 20;

/// Fingerprint of a node's history up to an entry.
#[derive(Clone, PartialEq, Message)]
pub(super) struct Point {
    #[prost(message, required, tag = "1")]
    pub(super) id: Id,
    /// Chain hashes after this entry or, if it was truncated, after an earlier entry from the same leader.
    #[prost(message, optional, tag = "2")]
    pub(super) chains: Option<ChainsAt>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct ChainsAt {
    #[prost(uint64, tag = "1")]
    pub(super) index: u64,
    #[prost(bytes = "vec", tag = "2")]
    entries: Vec<u8>,
    /// Result chain hash, or `None` if the entry is not yet applied.
    #[prost(bytes = "vec", optional, tag = "3")]
    results: Option<Vec<u8>>,
}

impl ChainsAt {
    fn new(index: u64, chains: Fingerprint) -> Self {
        let Fingerprint { entry_chain, result_chain } = chains;
        Self { index, entries: entry_chain.0.to_vec(), results: Some(result_chain.0.to_vec()) }
    }
}

/// Read access to a running or stopped log. All methods block.
pub(super) trait Records {
    fn page(&self, range: Range<u64>) -> Result<Vec<Record>>;

    fn record(&self, index: u64) -> Result<Option<Record>> {
        Ok(self.page(index..index.saturating_add(1))?.pop())
    }
}

impl Records for RealmLog {
    fn page(&self, range: Range<u64>) -> Result<Vec<Record>> {
        self.written_blocking(range, PAGE_BYTES)
    }
}

impl Records for StoppedLog {
    fn page(&self, range: Range<u64>) -> Result<Vec<Record>> {
        self.read(range, PAGE_BYTES)
    }
}

/// This node's history. All functions block.
pub(super) struct Chain<'a> {
    core: &'a Core,
    log: &'a dyn Records,
    view: View,
}

impl<'a> Chain<'a> {
    pub(super) fn new(core: &'a Core, log: &'a dyn Records) -> Self {
        Self { core, log, view: core.store.view() }
    }

    /// Returns the history fingerprint at `index`, or `None` if neither the entry nor a summary of it is stored.
    pub(super) fn point(&self, index: u64) -> Result<Option<Point>> {
        let applied = self.view.applied();
        let Some(id) = id_of(applied) else { return Ok(None) };
        if index == id.index {
            return Ok(Some(Point { id, chains: Some(ChainsAt::new(index, applied.into())) }));
        }
        if index > id.index {
            return self.unapplied(index);
        }
        let Some(Record { id, .. }) = self.log.record(index)? else {
            let memory = self.core.cluster.history.memory.get();
            return Ok(memory.spans.iter().find_map(|span| span.point(index)));
        };
        let chains = self.view.fingerprint(index).map_err(internal)?;
        Ok(Some(Point { id, chains: chains.map(|chains| ChainsAt::new(index, chains)) }))
    }

    pub(super) fn compare(&self, theirs: &Point) -> Result<Comparison> {
        let Some(own) = self.point(theirs.id.index)? else { return Ok(Comparison::NotCompared) };
        if own.id != theirs.id {
            return Ok(Comparison::Forked);
        }
        let Some(theirs) = &theirs.chains else { return Ok(Comparison::NotCompared) };
        let own = if theirs.index == own.id.index { Some(own) } else { self.point(theirs.index)? };
        let Some(own) = own.and_then(|own| own.chains).filter(|own| own.index == theirs.index)
        else {
            return Ok(Comparison::NotCompared);
        };
        Ok(match (&own.results, &theirs.results) {
            _ if own.entries != theirs.entries => Comparison::Forked,
            (Some(own), Some(theirs)) if own != theirs => Comparison::OtherResults,
            _ => Comparison::Same,
        })
    }

    /// Returns the index of the latest unapplied write at or before `last`.
    pub(super) fn last_unapplied_write(&self, last: u64) -> Result<Option<u64>> {
        first_write(self.log, (self.view.applied().index + 1..=last).rev())
    }

    /// Computes the entry chain at `index` by hashing the unapplied log entries.
    fn unapplied(&self, index: u64) -> Result<Option<Point>> {
        let applied = self.view.applied();
        let mut chain = applied.entry_chain;
        let mut next = applied.index + 1;
        loop {
            let page = self.log.page(next..index.saturating_add(1))?;
            if page.first().is_none_or(|first| first.id.index != next) {
                return Ok(None);
            }
            for Record { id, body } in page {
                if let Body::Command(bytes) = body {
                    chain = next_entry_chain(&chain, id.index, &bytes);
                }
                if id.index == index {
                    let chains = ChainsAt { index, entries: chain.0.to_vec(), results: None };
                    return Ok(Some(Point { id, chains: Some(chains) }));
                }
                next += 1;
            }
        }
    }
}

/// Returns the first of `indices` that is not a Raft-internal entry. Blocks.
pub(super) fn first_write(
    log: &dyn Records,
    indices: impl Iterator<Item = u64>,
) -> Result<Option<u64>> {
    for index in indices {
        if let Some(Record { body: Body::Command(_), .. }) = log.record(index)? {
            return Ok(Some(index));
        }
    }
    Ok(None)
}

/// Returns the last applied entry's id, or `None` if nothing has been applied.
pub(super) fn id_of(applied: &Applied) -> Option<Id> {
    let Applied { term, node, index, .. } = *applied;
    (!applied.membership.is_empty()).then_some(Id { term, node, index })
}

pub(super) fn have_one_leader(one: Id, other: Id) -> bool {
    (one.term, one.node) == (other.term, other.node)
}
