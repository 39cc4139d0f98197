//! Garbage collection: deletes local chunks that are not used by any record, snapshot or running operation.
//!
//! The order of the steps makes this safe with concurrent puts; `docs/internals/capsules.md` explains why.

mod listing;
mod oldest;
pub(crate) mod passed_over;
mod room;
pub(super) mod witness;

use super::{known::each_record, surplus::Surplus};
use crate::{
    Options, derive::Results, path::UNSALVAGED, record::Record, records::Records, trash::Trash,
};
use althing_chunks::{Placement, Store, chunk::Link};
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Freshness, View, kv};
use listing::{Listing, Stored};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    collections::{HashMap, HashSet},
    path::PathBuf,
    sync::{Arc, atomic::AtomicBool},
};
use tokio::sync::Mutex;

/// The result of garbage collection on one node.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Collected {
    /// The number of chunks deleted.
    pub freed_chunks: u64,
    /// The stored size of the deleted chunks.
    pub freed_bytes: u64,
    /// The number of chunks kept.
    pub kept_chunks: u64,
    /// The stored size of the kept chunks.
    pub kept_bytes: u64,
    /// The portion of `kept_bytes` needed only by saved snapshots, or by reads and writes in progress.
    pub held_bytes: u64,
}

/// The chunk garbage collector.
pub(crate) struct Collector {
    records: Arc<Records>,
    store: Arc<Store>,
    trash: Arc<Trash>,
    results: Arc<Results>,
    surplus: Arc<Surplus>,
    snapshot_dirs: Vec<PathBuf>,
    holds: Vec<PathBuf>,
    /// Serialises GC runs on this node.
    collecting: Mutex<()>,
    /// Prevents two tasks from both evicting trash for the same shortfall.
    making_room: Mutex<Option<room::Rest>>,
    has_leftovers: AtomicBool,
}

impl Collector {
    pub(super) fn new(
        surplus: Arc<Surplus>,
        trash: Arc<Trash>,
        results: Arc<Results>,
        options: &Options,
    ) -> Arc<Self> {
        let records = surplus.records.clone();
        let store = surplus.store.clone();
        let snapshot_dirs = options.snapshot_dirs.clone();
        let (collecting, making_room, has_leftovers) = Default::default();
        Arc::new(Self {
            records,
            store,
            trash,
            results,
            surplus,
            snapshot_dirs,
            holds: options.gc_holds.clone(),
            collecting,
            making_room,
            has_leftovers,
        })
    }

    pub(crate) async fn collect(self: &Arc<Self>) -> Result<Collected> {
        let _alone = self.collecting.lock().await;
        // Safe to continue if the log rejects writes, since members still report holds for records not yet in the
        // trash.
        if let Err(error) = self.trash.expire().await {
            tracing::debug!(%error, "gc: could not clean up the trash");
        }
        let Listing { open, kept_chunks, kept_bytes } = self.list().await?;
        let here = Arc::new(open);
        let placement = self.fresh_placement().await?;
        let (mut unused, unrecorded) = self.unused(&placement, Arc::clone(&here)).await?;
        let is_held =
            |this: &Self| Ok(this.holds.iter().any(|file| file.try_exists().unwrap_or(true)));
        if althing_realm::blocking_with(self, is_held).await? {
            unused.clear();
        }
        if self.fresh_placement().await? != placement {
            return Err(Error::unavailable(
                "gc: the members changed while it was running; run it again",
            ));
        }
        let parts = || here.iter().map(|stored| stored.part);
        for part in parts().filter(|part| unused.contains(&part.name)) {
            self.store.local_chunks.remove(part).await?;
        }
        // A part can also become surplus when the last capsule that assigned it to this node is deleted.
        let is_doubtful = self.surplus.doubts();
        let recorded = parts().filter(|part| !unrecorded.contains(&part.name));
        let doubtful = recorded.filter(|part| is_doubtful(*part)).collect();
        let surplus: HashSet<_> = self.surplus.shed(doubtful).await?.into_iter().collect();
        let mut collected = Collected { kept_chunks, kept_bytes, ..Collected::default() };
        for &Stored { part, bytes } in here.iter() {
            let name = part.name;
            if unused.contains(&name) || surplus.contains(&part) {
                self.store.counters.freed_bytes.add(bytes);
                collected.freed_chunks += 1;
                collected.freed_bytes += bytes;
            } else {
                collected.kept_chunks += 1;
                collected.kept_bytes += bytes;
                collected.held_bytes += if unrecorded.contains(&name) { bytes } else { 0 };
            }
        }
        self.results.prune().await?;
        Ok(collected)
    }

    async fn fresh_placement(&self) -> Result<Placement> {
        self.records.realm.view(Freshness::Linearizable).await?;
        self.store.placement()
    }

    /// Returns two subsets of `here`: unused chunks that no later put can reuse, and all chunks without a record.
    async fn unused(
        self: &Arc<Self>,
        placement: &Placement,
        here: Arc<Vec<Stored>>,
    ) -> Result<(HashSet<Hash>, HashSet<Hash>)> {
        let witness = self.store.ledger.witness();
        let mut others = Vec::new();
        let fleet = self.records.inspect(Freshness::Local, Records::fleet).await?;
        let mut skipped = Vec::new();
        for &member in placement.members.iter().filter(|member| **member != self.records.realm.me())
        {
            match witness::call(&self.store, member).await {
                Err(_) if fleet.may_pass_over(member) => {
                    passed_over::note(&self.records, member).await?;
                    skipped.push(member);
                }
                line => others.push((member, line.map_err(silent(member))?)),
            }
        }
        let read = move |records: &Records, view: &View| {
            check_is_unsplit(records, view)?;
            for member in skipped {
                if passed_over::returned_at(view, member)?.is_some() {
                    return Err(Error::unavailable(format!(
                        "gc: member {member} has just come back; run it again"
                    )));
                }
            }
            recorded(records, view, &here)
        };
        let Recorded { index, mut names, lists, owners } =
            self.records.inspect(Freshness::Linearizable, read).await?;
        let lost = strike(&self.store, &mut names, lists).await?;
        // Abort if a chunk list is missing. It may yet be restored from a backup, and its chunks only appear unused.
        if let Some(path) = lost.iter().find_map(|list| owners.get(list)) {
            return Err(Error::conflict(format!(
                "gc: no member has the list of the chunks of capsule {path}, so nothing was deleted; put that \
                 file again, or remove it"
            )));
        }
        let unrecorded: Vec<_> = names.iter().copied().collect();
        let found = Some((index, &unrecorded[..]));
        let held = self.testify(witness, found).await?;
        let mut needed = held.links_to(&names);
        for (member, line) in others {
            needed.extend(witness::hear(line, found).await.map_err(silent(member))?);
        }
        strike(&self.store, &mut names, needed).await?;
        Ok((names, unrecorded.into_iter().collect()))
    }
}

/// The result of scanning all records in one view.
#[derive(Default)]
struct Recorded {
    /// The view's log index.
    index: u64,
    /// Local chunks that no record references directly. A chunk list may still reference them.
    names: HashSet<Hash>,
    lists: HashSet<Link>,
    /// An owning path for each chunk list. Excludes forged and trashed records, so that they cannot block GC.
    owners: HashMap<Hash, String>,
}

/// Reads all values that look like records. Seals are not checked, so that a lost key cannot cause chunks to be
/// deleted. `here` is sorted.
fn recorded(records: &Records, view: &View, here: &[Stored]) -> Result<Recorded> {
    let mut recorded = Recorded { index: view.applied().index, ..Recorded::default() };
    let keys = records.keyring.get(view)?;
    let mut is_linked = vec![false; here.len()];
    each_record(view, |path, value, links| {
        let is_sealed = |keys| Record::open(keys, path, value) != Ok(None);
        if links.iter().any(|link| link.is_list) && keys.as_deref().is_some_and(is_sealed) {
            let path = String::from_utf8_lossy(path);
            recorded.owners.extend(links.iter().map(|link| (link.name, path.to_string())));
        }
        recorded.lists.extend(links.iter().filter(|link| link.is_list));
        for link in links {
            let first = here.partition_point(|it| it.part.name < link.name);
            let parts = here[first..].iter().take_while(|it| it.part.name == link.name);
            is_linked[first..first + parts.count()].fill(true);
        }
        Ok(())
    })?;
    let unlinked = here.iter().zip(is_linked).filter(|(_, is_linked)| !is_linked);
    recorded.names = unlinked.map(|(stored, _)| stored.part.name).collect();
    Ok(recorded)
}

/// Fails during an unresolved split, since chunks without a record may be the other side's only copies. Blocks.
fn check_is_unsplit(records: &Records, view: &View) -> Result<()> {
    if records.realm.forks().is_empty()
        && records.realm.members_with_replaced_writes().is_empty()
        && kv::below(view, UNSALVAGED)?.is_empty()
    {
        return Ok(());
    }
    Err(Error::conflict(
        "gc: files from the other side of a split, or from just before a power cut, may need these chunks, so nothing \
         was deleted; `althing status` says how to salvage them",
    ))
}

fn silent(member: u64) -> impl Fn(Error) -> Error {
    move |error| {
        Error::unavailable(format!(
            "gc: member {member} did not report which chunks it needs ({}), so nothing was deleted; start it, or try \
             again once it counts as gone (capsules.gone_seconds)",
            error.message
        ))
    }
}

/// Removes the chunks reachable from `links` from `names`. Returns the lists that no member has.
pub(super) async fn strike(
    store: &Store,
    names: &mut HashSet<Hash>,
    links: HashSet<Link>,
) -> Result<Vec<Hash>> {
    let mut lost = Vec::new();
    for link in links {
        names.remove(&link.name);
        let leaves = store.leaves(link).await?;
        lost.extend(leaves.is_none().then_some(link.name));
        for leaf in leaves.unwrap_or_default() {
            names.remove(&leaf.name);
        }
    }
    Ok(lost)
}
