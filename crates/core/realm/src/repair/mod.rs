//! Repairs a node whose state has diverged or is damaged. Another member's state replaces it, and the node's own log
//! continues from there.
//!
//! # Which files are replaced
//! | in the realm's directory | |
//! |---|---|
//! | `state.redb` | replaced; the old one moves to `REALM.before-repair-N` beside the directory |
//! | `divergence.json` | copied there, and removed last, because it keeps the node from starting |
//! | `log/` | stays; [`althing_log::fit`] drops the entries that contradict the new state |
//! | `id`, `blobs/`, `cache/`, `snapshots/`, `bases/` | kept: content-addressed or checksummed |
//!
//! # Why nothing is lost
//! A repair preserves the log, which holds the member's Raft obligations: its vote and its acknowledged entries. The
//! state is only a cache of committed entries, and another member's state covers a longer or shorter prefix of the same
//! entries. There are four cases for the new state's last entry:
//!
//! - The entry is in the log. Later entries are reapplied.
//! - The entry is past the end of the log. The log restarts there, and the state covers its committed entries.
//! - The log has a different entry at that index. It and all later ones were never committed, so they are truncated, as
//!   a leader's append would do. The state covers the earlier entries.
//! - There is a gap between the entry and the start of the log. The state is rejected, and the next member is tried.
//!
//! A crash leaves either the old state, with which the node does not open, or the complete new state. If the new state
//! differs from the others', the next checkpoint detects that as usual.
//!
//! A node whose *log* is lost or corrupt cannot be repaired. Under its old id it could vote twice in a term, or join a
//! quorum that lacks entries it had acknowledged. It must be removed and rejoin with a new id and key.

mod fetch;
mod own;

pub(crate) use fetch::fetch_state;
pub(crate) use own::machine;

use crate::{
    Options, Realm, blocking, blocking_with, checkpoint::COPIED, cluster, divergence::Divergence,
    halt::internal, realm::state_path, transfer::Offer,
};
use althing_log::SnapshotFile;
use althing_protocol::{Contact, Error, RealmId, Result, if_exists};
use althing_state::{Store, snapshot};
use fetch::Source;
use own::Own;
use std::{
    fs::{self, File},
    path::{Path, PathBuf},
    sync::Arc,
};

/// The result of a repair or of a dry run.
#[derive(Clone, Debug)]
pub struct Repaired {
    /// The realm.
    pub realm: RealmId,
    /// This node's member id.
    pub member: u64,
    /// What was wrong with the old state.
    pub why: String,
    /// The member that provided the new state.
    pub from: u64,
    /// The last entry of the new state.
    pub index: u64,
    /// Hash of the state.
    pub state_hash: String,
    /// Snapshot size in bytes.
    pub bytes: u64,
    /// The last entry of the node's own log.
    pub log_last: u64,
    /// Where the old state was moved to, or `None` for a dry run.
    pub previous: Option<PathBuf>,
}

impl Realm {
    /// Replaces the state of a stopped node with that of another member: one of `contacts`, or else a member that the
    /// old state lists. The node keeps its log and its membership. A dry run finds and confirms a source, and changes
    /// nothing. `progress` gets the received and the total bytes.
    ///
    /// # Errors
    /// `conflict` if the log is corrupt or lost, in which case the machine must rejoin; `unavailable` if no member
    /// provides a snapshot; disk errors.
    pub async fn repair(
        options: &Options,
        contacts: &[Contact],
        is_dry_run: bool,
        progress: impl Fn(u64, u64) + Send,
    ) -> Result<Repaired> {
        let identity = options.identity.as_ref();
        let identity = identity.ok_or_else(|| internal("cannot repair: this node has no key"))?;
        let dir = options.dir.clone();
        let key = identity.key.public();
        let own = Arc::new(blocking(move || Own::inspect(&dir, &key)).await?);
        let peers = althing_peers::Peers::caller(&identity.key).await?;
        let repaired = async {
            let source = Source::find(&peers, &own, contacts).await?;
            source.confirm().await?;
            let mut previous = None;
            if !is_dry_run {
                let file = source.fetch(progress).await?;
                let genesis = source.genesis.clone();
                let offer = source.offer.clone();
                let replace = move |own: &Own| own.replace(&file, &genesis, &offer);
                previous = Some(blocking_with(&own, replace).await?);
            }
            Ok(Repaired {
                realm: own.realm,
                member: own.log.node,
                why: own.why.clone(),
                from: source.member,
                index: source.offer.applied.index,
                state_hash: source.offer.state_hash.to_string(),
                bytes: source.offer.bytes,
                log_last: own.log.last,
                previous,
            })
        }
        .await;
        peers.shutdown().await;
        repaired
    }
}

impl Own {
    /// Replaces this node's state with the one in `file`. Returns the directory that holds the old state.
    fn replace(&self, file: &SnapshotFile, genesis: &[u8], offer: &Offer) -> Result<PathBuf> {
        let building = self.dir.join("state.repairing");
        self.build(&building, file, genesis, offer)?;
        althing_log::fit(&self.dir.join("log"), &file.position)?;
        let previous = self.put_aside(&building)?;
        Divergence::forget(&self.dir)?;
        if let Some(path) = &file.path {
            crate::transfer::discard(path);
        }
        Ok(previous)
    }

    /// Restores `file` into a store at `path`, and marks the store as this member's.
    fn build(
        &self,
        path: &Path,
        file: &SnapshotFile,
        genesis: &[u8],
        offer: &Offer,
    ) -> Result<Store> {
        let at = |e: std::io::Error| Error::unavailable(format!("{}: {e}", path.display()));
        if_exists(fs::remove_file(path)).map_err(at)?;
        let input = file.path.as_deref().ok_or_else(|| internal("a snapshot without a file"))?;
        let input = File::open(input).map_err(at)?;
        let options = althing_state::Options::default();
        let store = snapshot::restore(path, input, Some(genesis), &options);
        let store = store.map_err(|e| Error::unavailable(format!("{}: {e}", path.display())))?;
        // Store the chain hashes so that `log verify` can start at this index.
        let values = offer.applied.checkpoint(offer.state_hash);
        store.checkpoint_put(&values).map_err(internal)?;
        store.meta_put(COPIED, &values.index.to_le_bytes()).map_err(internal)?;
        cluster::is_member(&store, self.log.node, Default::default())?;
        Ok(store)
    }

    /// Atomically installs the new state, preserving the old one and its divergence report. The old file is hard-linked
    /// before the rename, so the path always has a complete state and the old one is never lost, even without atomic
    /// exchange support.
    fn put_aside(&self, building: &Path) -> Result<PathBuf> {
        let at = |e: std::io::Error| Error::unavailable(format!("{}: {e}", self.dir.display()));
        let previous = self.free_name()?;
        fs::create_dir(&previous).map_err(at)?;
        let evidence = Divergence::path(&self.dir);
        if evidence.exists() {
            fs::copy(&evidence, Divergence::path(&previous)).map_err(at)?;
        }
        let state = state_path(&self.dir);
        let old = state_path(&previous);
        let sync = |dir: &Path| File::open(dir).and_then(|dir| dir.sync_all()).map_err(at);
        if state.exists() {
            fs::hard_link(&state, &old).map_err(at)?;
            sync(&previous)?;
            sync(previous.parent().unwrap_or(&previous))?;
        }
        fs::rename(building, &state).map_err(at)?;
        sync(&self.dir)?;
        Ok(previous)
    }

    fn free_name(&self) -> Result<PathBuf> {
        let name = self.dir.file_name().unwrap_or_default().to_string_lossy();
        let names =
            (1..1_000).map(|n| self.dir.with_file_name(format!("{name}.before-repair-{n}")));
        names.into_iter().find(|name| !name.exists()).ok_or_else(|| {
            Error::exhausted(format!(
                "{}: a thousand old states from earlier repairs are stored next to it; remove those that you do \
                 not need",
                self.dir.display()
            ))
        })
    }
}

#[cfg(test)]
mod tests;
