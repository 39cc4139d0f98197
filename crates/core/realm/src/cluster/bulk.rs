//! Interface for data too large for the log. The state only stores records, and the data is sent directly between
//! nodes.

use super::{Cluster, kind};
use crate::Realm;
use althing_peers::Pipe;
use althing_protocol::{Error, Result};
use althing_state::View;
use futures::future::BoxFuture;
use std::sync::{Arc, Weak};

/// A node's bulk data store.
pub trait Bulk: Send + Sync {
    /// Serves a pipe that another member opened.
    fn serve(self: Arc<Self>, pipe: Pipe) -> BoxFuture<'static, ()>;

    /// Returns the capsule's size in bytes if `value` is a capsule record.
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

    /// Returns the data size in bytes if `value` is a bulk data record.
    pub fn bulk_size(&self, view: &View, key: &[u8], value: &[u8]) -> Option<u64> {
        self.core.cluster.bulk()?.size(view, key, value)
    }

    /// This node's member id.
    pub fn me(&self) -> u64 {
        self.core.cluster.me
    }

    /// Returns the last applied index and the last log index.
    pub fn log_ends(&self) -> (u64, u64) {
        (self.core.progress.applied(), self.log.last().ok().flatten().unwrap_or(0))
    }

    /// Returns whether this node is the leader. May be up to half a second stale.
    pub fn leads(&self) -> bool {
        self.core.cluster.leads()
    }

    /// Follows [`Self::leads`].
    pub fn leadership(&self) -> tokio::sync::watch::Receiver<bool> {
        self.core.cluster.leadership.subscribe()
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
