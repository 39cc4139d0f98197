//! The seam for data that is too large for the log: keys hold records, and the bytes go from node to node.

use super::{Cluster, kind};
use crate::Realm;
use althing_peers::Pipe;
use althing_protocol::{Error, Result};
use althing_state::View;
use futures::future::BoxFuture;
use std::sync::{Arc, Weak};

/// Keeps the bulk data of a node.
pub trait Bulk: Send + Sync {
    /// Serves a pipe that another member opened.
    fn serve(self: Arc<Self>, pipe: Pipe) -> BoxFuture<'static, ()>;

    /// If the value of `key` is the record of a capsule, the size of the capsule in bytes.
    fn size(&self, view: &View, key: &[u8], value: &[u8]) -> Option<u64>;
}

impl Realm {
    /// Registers the store for this node's bulk data. Only the first call has an effect.
    pub fn attach(&self, bulk: Weak<dyn Bulk>) {
        self.core.cluster.bulk.get_or_init(|| bulk);
    }

    /// Opens a pipe to the [`Bulk`] of another member.
    ///
    /// # Errors
    /// `unavailable` when the member cannot be reached.
    pub async fn pipe(&self, member: u64) -> Result<Pipe> {
        Box::pin(self.core.cluster.links.pipe(member, kind::BULK)).await
    }

    /// The size of the bulk data in bytes, if `value` is a record of such data.
    pub fn bulk_size(&self, view: &View, key: &[u8], value: &[u8]) -> Option<u64> {
        self.core.cluster.bulk()?.size(view, key, value)
    }

    /// This node's member id.
    pub fn me(&self) -> u64 {
        self.core.cluster.me
    }

    /// The last entry that this node has applied, and the last one that it has written.
    pub fn log_ends(&self) -> (u64, u64) {
        (self.core.progress.applied(), self.log.last().ok().flatten().unwrap_or(0))
    }

    /// Whether this node leads. The answer may be half a second old.
    pub fn leads(&self) -> bool {
        self.core.cluster.leads()
    }
}

impl Cluster {
    pub(crate) fn bulk(&self) -> Option<Arc<dyn Bulk>> {
        self.bulk.get()?.upgrade()
    }
}

pub(super) async fn serve(cluster: &Cluster, mut pipe: Pipe) {
    match cluster.bulk() {
        Some(bulk) => bulk.serve(pipe).await,
        None => drop(
            pipe.fail(&Error::unavailable("this node is starting or shutting down; try again"))
                .await,
        ),
    }
}
