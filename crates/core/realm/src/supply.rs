//! Interface to the file contents that contracts read and write. The [`Supply`] provides the data, and the realm sets
//! the retry policy.

mod patience;

pub use patience::Patience;

use crate::{
    Opening,
    apply::{IS_APPLY, ahead},
    cluster::{Links, kind},
    realm::Core,
};
use althing_machine::capsules::{Capsule, Contents, NewCapsule, Occasion, Reader, Writer};
use althing_peers::Pipe;
use althing_protocol::{Error, RealmId, Result, v1};
use futures::future::BoxFuture;
use patience::Waits;
use std::{
    collections::BTreeSet,
    sync::{Arc, OnceLock},
    time::Duration,
};

/// Provides a node's chunks and keys. Unlike [`Bulk`](crate::Bulk), it is available during log replay.
pub trait Supply: Send + Sync {
    /// Serves a pipe that another member opened.
    fn serve(self: Arc<Self>, pipe: Pipe) -> BoxFuture<'static, ()>;

    /// Verifies the seals of `capsules`, and waits until a majority of `voters` has their chunks and the realm keys.
    /// Returns the key id to use for writing.
    fn prepare(
        self: Arc<Self>,
        capsules: Vec<Capsule>,
        voters: BTreeSet<u64>,
    ) -> BoxFuture<'static, Result<Vec<u8>>>;

    /// Like [`Contents::open`]. `entry` is set when called from the apply thread.
    ///
    /// # Errors
    /// Any error that `patience` does not retry.
    fn open(
        self: Arc<Self>,
        capsule: &Capsule,
        entry: Option<u64>,
        patience: Patience,
    ) -> Result<Box<dyn Reader>>;

    /// Like [`Contents::create`]. If `stores` is false, the writer only computes the record.
    ///
    /// # Errors
    /// Any error that `patience` does not retry.
    fn create(
        self: Arc<Self>,
        new: NewCapsule,
        stores: bool,
        patience: Patience,
    ) -> Result<Box<dyn Writer>>;
}

/// Handle that a [`Supply`] uses to contact the other members.
#[derive(Clone)]
pub struct Fellows {
    /// The realm id.
    pub realm: RealmId,
    me: u64,
    links: Links,
}

impl Fellows {
    /// Returns the other members' ids.
    pub fn others(&self) -> Vec<u64> {
        self.links.others(self.me)
    }

    /// Opens a pipe to the [`Supply`] of another member.
    ///
    /// # Errors
    /// `unavailable` when the member cannot be reached.
    pub async fn pipe(&self, member: u64) -> Result<Pipe> {
        Box::pin(self.links.pipe(member, kind::SUPPLY)).await
    }
}

impl Opening {
    /// Returns a handle to the other members, usable once replay starts.
    pub fn fellows(&self) -> Fellows {
        let Core { id, cluster, .. } = &self.core;
        Fellows { realm: *id, me: cluster.me, links: cluster.links.clone() }
    }

    /// Registers this node's supply. Only the first call has an effect.
    pub fn supplied_by(&self, supply: Arc<dyn Supply>) {
        self.core.execution.contents.supply.get_or_init(|| supply);
    }
}

/// Gives the machine access to the supply.
pub(crate) struct NodeContents {
    supply: OnceLock<Arc<dyn Supply>>,

    pub(crate) waits: Arc<Waits>,
}

impl NodeContents {
    /// Creates the adapter. `wait_max` is the per-chunk timeout for queries and explanations.
    pub(crate) fn new(wait_max: Duration) -> Self {
        Self { supply: OnceLock::new(), waits: Arc::new(Waits::new(wait_max)) }
    }

    pub(crate) fn patience(&self) -> Patience {
        Patience::new(Arc::clone(&self.waits), IS_APPLY.get())
    }

    fn supply(&self) -> Result<Arc<dyn Supply>> {
        // Abort speculative execution: the supply stores chunks and records which entries read them.
        if ahead::give_up() {
            return Err(Error::unavailable("capsules: the entry is not committed yet"));
        }
        let supply = self.supply.get().cloned();
        supply.ok_or_else(|| Error::conflict("capsules: this node was started without them"))
    }

    pub(crate) async fn serve(&self, pipe: Pipe) {
        if let Ok(supply) = self.supply() {
            supply.serve(pipe).await;
        }
    }
}

impl Contents for NodeContents {
    fn open(&self, capsule: &Capsule, occasion: Occasion) -> Result<Box<dyn Reader>> {
        let entry = match occasion {
            Occasion::Entry(index) => IS_APPLY.get().then_some(index),
            Occasion::Query => None,
        };
        self.supply()?.open(capsule, entry, self.patience())
    }

    fn create(&self, new: NewCapsule) -> Result<Box<dyn Writer>> {
        self.supply()?.create(new, IS_APPLY.get(), self.patience())
    }
}

/// Waits until a quorum of the voters has `capsules` and the realm keys.
pub(crate) async fn quorum_reads(core: &Core, capsules: Vec<Capsule>) -> Result<v1::Prepared> {
    let ids = capsules.iter().map(|capsule| capsule.id.0.to_vec()).collect();
    let voters = core.cluster.standing()?.members.voters.into_iter().collect();
    let key = core.execution.contents.supply()?.prepare(capsules, voters).await?;
    Ok(v1::Prepared { capsules: ids, key })
}
