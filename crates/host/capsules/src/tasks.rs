//! Tasks that end with the node, and concurrency limits.

use crate::{Body, limits::STALL_MAX};
use althing_context::NodeContext;
use althing_protocol::{Error, Result};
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

/// The result of a task. The task goes on if nobody waits for the result.
pub(crate) type Task<T> = BoxFuture<'static, Result<T>>;

/// Each task holds the realm, whose files stay open until the last task has ended.
#[derive(Clone)]
pub(crate) struct Tasks(pub(crate) NodeContext);

impl Tasks {
    pub(crate) fn spawn<T: Send + 'static>(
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

/// Bounds the threads of a short step that each put takes. Without it, 64 puts start a hundred threads, and the
/// allocator keeps a megabyte or two for each.
pub(crate) struct FewThreads(Semaphore);

/// For short lookups of a few keys.
pub(crate) static STATE_LOOKUPS: FewThreads = FewThreads::new();

impl FewThreads {
    pub(crate) const fn new() -> Self {
        Self(Semaphore::const_new(4))
    }

    /// `step` must not wait for another step.
    pub(crate) async fn run<T>(&self, step: impl Future<Output = T>) -> T {
        let _place = self.0.acquire().await;
        step.await
    }
}

/// Waits for a permit from `room`. `work` names the work that the semaphore limits.
pub(crate) async fn turn(room: &Arc<Semaphore>, work: &str) -> Result<OwnedSemaphorePermit> {
    let place = timeout(STALL_MAX, Arc::clone(room).acquire_owned()).await;
    place.ok().and_then(Result::ok).ok_or_else(|| {
        Error::exhausted(format!("{work}: too many are running on this node; try again"))
            .retry_after_ms(1_000)
    })
}

/// Fails if `step` takes longer than [`STALL_MAX`]. `party` names the other side.
pub(crate) async fn in_time<T>(party: &str, step: impl Future<Output = Result<T>>) -> Result<T> {
    timeout(STALL_MAX, step).await.map_err(|_| {
        Error::unavailable(format!(
            "{party}: did not respond for {} s; try again",
            STALL_MAX.as_secs()
        ))
    })?
}

/// Wraps a client's body so that it fails if the client stalls. Empty pieces are keep-alives, and are not forwarded.
pub(crate) fn timed(body: Body) -> Body {
    let next = |mut body: Body| async move {
        Ok(in_time("sender", body.try_next()).await?.map(|piece| (piece, body)))
    };
    stream::try_unfold(body, next).try_filter(|piece| future::ready(!piece.is_empty())).boxed()
}
