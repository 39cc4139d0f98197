//! Salvages writes from the data directory of a forked node. Works on a copy of its realm, leaving the original
//! unchanged.

use crate::{
    LastWrites,
    config::{Config, Overrides},
    data_dir,
    recover::{Building, open_copy},
};
use althing_capsules::{Capsules, Change, Stranded, path::UNSALVAGED};
use althing_protocol::{PublicKey, Result, is_prefix};
use althing_realm::{GrantTable, Replayed, View, access::is_private, blocking, kv};
use futures::future::BoxFuture;
use std::{ops::ControlFlow, path::PathBuf};

/// If `member` has forked, stores a reminder about its writes that persists after its removal.
pub(crate) async fn remind(capsules: &Capsules, member: u64) -> Result<()> {
    if capsules.realm().forks().iter().all(|fork| fork.theirs.member != member) {
        return Ok(());
    }
    capsules.commit_as_node(Change::default().put(&Salvage::reminder_key(member), Vec::new())).await
}

/// Lists the members with a pending salvage reminder. Blocks.
pub(crate) fn reminders(view: &View) -> Result<Vec<u64>> {
    Ok(kv::below(view, UNSALVAGED)?.into_iter().filter_map(|(id, _)| id.parse().ok()).collect())
}

/// Read access to a stopped node's writes.
pub struct Salvage {
    /// The node's state after replaying the rest of its log.
    pub replayed: Replayed,
    dir: PathBuf,
    _copy: Building,
}

impl Salvage {
    /// Returns the key that marks the former `member` as having unsalvaged writes. The realm reports a problem while it
    /// exists.
    pub fn reminder_key(member: u64) -> String {
        format!("{UNSALVAGED}{member}")
    }

    /// Opens the data directory `dir`.
    ///
    /// # Errors
    /// `unavailable` while its node runs; disk errors.
    pub fn open(dir: PathBuf) -> BoxFuture<'static, Result<Self>> {
        Box::pin(async move {
            let (_copy, opening) = open_copy(&Config::load(&dir, &Overrides::default())?).await?;
            Ok(Self { replayed: blocking(|| opening.replay_all()).await?, dir, _copy })
        })
    }

    /// Whether the realm's grant `id` for `key` predates the split after entry `shared`, and this side has revoked it.
    pub fn has_revoked(&self, id: u64, key: &PublicKey, shared: u64) -> bool {
        GrantTable::index_of(id) <= shared
            && self.replayed.grants.own_grants(key).all(|(own, _)| own != id)
    }

    /// Whether a token from the time `created_us` could be known to this side, but has no access there.
    pub fn shuts_out(&self, token: &PublicKey, created_us: u64) -> bool {
        created_us <= self.last_us() && !self.replayed.grants.names(token, self.last_us())
    }

    /// Whether `path` is private on this side.
    pub fn is_private(&self, path: &str) -> bool {
        is_private(&self.replayed.grants, path.as_bytes(), self.last_us())
    }

    fn last_us(&self) -> u64 {
        self.replayed.view.applied().timestamp_us
    }

    /// Reads the writes that Raft overwrote in the node's log. Blocks.
    pub fn last_writes(&self) -> Result<LastWrites> {
        let pending = self.replayed.pending_instructions()?;
        let mut writes = LastWrites::read_with(&self.dir, &self.replayed.realm, pending)?;
        // Their folder may be private only on this side of the split.
        for it in &mut writes.stranded {
            it.is_private |= is_private(&self.replayed.grants, &it.path, self.last_us());
        }
        Ok(writes)
    }

    /// Calls `take` for each file and key written after entry `shared`, except readings. Blocks.
    pub fn each(
        &self,
        shared: u64,
        mut take: impl FnMut(Stranded) -> ControlFlow<()>,
    ) -> Result<()> {
        let node = data_dir::node_key(&self.dir)?;
        let capsules = data_dir::capsules(&self.dir);
        Stranded::each(&self.replayed, shared, &node, &capsules, |it| {
            if is_of_devices(&it.path) { ControlFlow::Continue(()) } else { take(it) }
        })
    }
}

/// Returns whether `path` holds a reading or device command. If salvaged, it would look new and could switch a device.
pub(crate) fn is_of_devices(path: &[u8]) -> bool {
    let mut grants = althing_readings::grants().into_iter().chain(althing_spokes::grants());
    grants.any(|grant| is_prefix(&grant.prefix, path))
}
