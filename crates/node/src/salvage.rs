//! Opens the data directory of a node that was on the other side of a fork. The work is done on a copy of its realm, so
//! the directory stays as it is.

use crate::{
    config::{Config, Overrides},
    data_dir,
    recover::{Building, open_copy},
};
use althing_capsules::{Capsules, Change, Stranded, path::UNSALVAGED};
use althing_protocol::{Result, is_prefix};
use althing_realm::{Replayed, View, blocking, kv};
use futures::future::BoxFuture;
use std::{ops::ControlFlow, path::PathBuf};

/// If `member` is on the other side of a fork, has the realm remember its writes beyond its removal.
pub(crate) async fn remind(capsules: &Capsules, member: u64) -> Result<()> {
    if capsules.realm().forks().iter().all(|fork| fork.theirs.member != member) {
        return Ok(());
    }
    capsules.commit_as_node(Change::default().put(&Salvage::reminder_key(member), Vec::new())).await
}

/// The members with a reminder. Blocks.
pub(crate) fn reminders(view: &View) -> Result<Vec<u64>> {
    Ok(kv::below(view, UNSALVAGED)?.into_iter().filter_map(|(id, _)| id.parse().ok()).collect())
}

/// Everything that a stopped node has written.
pub struct Salvage {
    /// Its state, with the last entries of its log.
    pub replayed: Replayed,
    dir: PathBuf,
    _copy: Building,
}

impl Salvage {
    /// While this key exists, the realm reports that it lacks writes of the former `member`.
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

    /// Hands each file and key that was written after the entry `shared` to `take`, apart from readings. Blocks.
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

/// An old reading or command would pass for a new one, and could switch a device.
pub(crate) fn is_of_devices(path: &[u8]) -> bool {
    let mut grants = althing_readings::grants().into_iter().chain(althing_spokes::grants());
    grants.any(|grant| is_prefix(&grant.prefix, path))
}
