//! Node-scoped tasks and concurrency limits.

use crate::limits::STALL_MAX;
use althing_context::NodeContext;
use althing_protocol::{Error, Result};
use althing_transforms::Body;
use futures::{
    FutureExt, StreamExt, TryStreamExt,
    future::{self, BoxFuture},
    stream,
};
use std::sync::Arc;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};

/// A task's join handle. Dropping it does not cancel the task.
pub type Task<T> = BoxFuture<'static, Result<T>>;

/// Spawns tracked tasks. Each holds a reference to the realm, keeping its files open until the last task exits.
#[derive(Clone)]
pub struct Tasks(pub NodeContext);

impl Tasks {
    /// Runs `work` until it ends or the node stops.
    pub fn spawn<T: Send + 'static>(
        &self,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Task<T> {
        let work = self.0.stopping().clone().run_until_cancelled_owned(work.boxed());
        let task = self.0.tracker().spawn(work);
        async move {
            let stopping = || Error::unavailable("node: is stopping; try again once it is back");
            let ended = task.await.map_err(|error| Error::internal(format!("capsules: {error}")));
            ended?.ok_or_else(stopping)?
        }
        .boxed()
    }
}

/// Acquires a permit from `room`, with a timeout. `work` describes the operation in the error message.
pub async fn turn(room: &Arc<Semaphore>, work: &str) -> Result<OwnedSemaphorePermit> {
    let place = timeout(STALL_MAX, Arc::clone(room).acquire_owned()).await;
    place.ok().and_then(Result::ok).ok_or_else(|| {
        Error::exhausted(format!("{work}: too many are running on this node; try again"))
            .retry_after_ms(1_000)
    })
}

/// Runs `step` with a timeout of [`STALL_MAX`]. `party` identifies the peer in the error message.
pub async fn in_time<T>(party: &str, step: impl Future<Output = Result<T>>) -> Result<T> {
    timeout(STALL_MAX, step).await.map_err(|_| {
        Error::unavailable(format!(
            "{party}: did not respond for {} s; try again",
            STALL_MAX.as_secs()
        ))
    })?
}

/// Wraps a client's body so that it fails if the client stalls. Empty pieces are keep-alives, and are not forwarded.
pub fn timed(body: Body) -> Body {
    let next = |mut body: Body| async move {
        Ok(in_time("sender", body.try_next()).await?.map(|piece| (piece, body)))
    };
    stream::try_unfold(body, next).try_filter(|piece| future::ready(!piece.is_empty())).boxed()
}
