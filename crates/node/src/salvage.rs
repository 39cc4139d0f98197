//! Salvages writes from the data directory of a forked node. Works on a copy of its realm, leaving the original
//! unchanged.

use crate::{
    LastWrites,
    config::{Config, Overrides},
    data_dir,
    node::realm_options,
    recover::{copy, open_copy},
    replaced,
};
use althing_capsules::{Capsules, Change, Stranded, path::UNSALVAGED};
use althing_protocol::{PublicKey, Result, is_prefix};
use althing_realm::{GrantTable, Opening, Options, Replayed, View, access::Privacy, blocking, kv};
use futures::future::BoxFuture;
use std::{
    ops::ControlFlow,
    path::{Path, PathBuf},
};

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
    /// Removes the copy of the realm when it is dropped.
    _copy: Box<dyn Send + Sync>,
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
            let (copy, opening) = open_copy(&Config::load(&dir, &Overrides::default())?).await?;
            Ok(Self {
                replayed: blocking(|| opening.replay_all()).await?,
                dir,
                _copy: Box::new(copy),
            })
        })
    }

    /// Lists the realms in the data directory `dir` that a restore has replaced, and whose files are still kept.
    ///
    /// # Errors
    /// If the directory cannot be read.
    pub fn replaced(dir: &Path) -> Result<Vec<PathBuf>> {
        Ok(replaced::marks(dir)?.iter().map(|mark| mark.with_file_name("")).collect())
    }

    /// Opens one of the [`replaced`](Self::replaced) realms of `dir`, whose node may be running.
    ///
    /// # Errors
    /// If that realm is damaged; disk errors.
    pub fn open_replaced(dir: PathBuf, realm: PathBuf) -> BoxFuture<'static, Result<Self>> {
        Box::pin(async move {
            let settings = Config::load(&dir, &Overrides::default())?.settings;
            let scratch = tempfile::tempdir_in(&dir).map_err(data_dir::failed("write", &dir))?;
            let options = Options {
                dir: scratch.path().join("realm"),
                ..realm_options(&dir, &settings, None)?
            };
            let to = options.dir.clone();
            blocking(move || copy(&realm, &to, false).map_err(data_dir::failed("copy", &realm)))
                .await?;
            let opening = Opening::begin(options).await?;
            Ok(Self {
                replayed: blocking(|| opening.replay_all()).await?,
                dir,
                _copy: Box::new(scratch),
            })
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
        Privacy::of(&self.replayed.grants, self.last_us()).is_private(path.as_bytes())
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
            it.is_private |=
                Privacy::of(&self.replayed.grants, self.last_us()).is_private(&it.path);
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
