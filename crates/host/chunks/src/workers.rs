//! Thread pool for chunking, hashing, compressing and encrypting uploads.
//!
//! The threads have lower priority than log processing. The pool is small because the allocator caches freed chunks per
//! thread.

use althing_protocol::{Error, Result};
use rayon::{ThreadPool, ThreadPoolBuildError, ThreadPoolBuilder};
use std::sync::LazyLock;
use tokio::sync::oneshot;

/// Inputs up to this size are processed inline, since a thread hand-off would take about as long.
const INLINE_BYTES_MAX: usize = 16 << 10;

/// One thread per core, started on the first put.
static POOL: LazyLock<Result<ThreadPool, ThreadPoolBuildError>> = LazyLock::new(|| {
    ThreadPoolBuilder::new()
        .thread_name(|number| format!("althing-chunk-{number}"))
        .start_handler(|_| althing_realm::background::yield_to_others())
        .panic_handler(drop)
        .build()
});

/// Runs CPU-bound work on `bytes` bytes. Small inputs stay on the caller's thread.
pub(crate) async fn compute<T: Send + 'static>(
    bytes: usize,
    work: impl FnOnce() -> Result<T> + Send + 'static,
) -> Result<T> {
    if bytes <= INLINE_BYTES_MAX {
        return work();
    }
    let failed =
        |error: &dyn std::fmt::Display| Error::internal(format!("threads for chunks: {error}"));
    let (sender, result) = oneshot::channel();
    POOL.as_ref().map_err(|error| failed(error))?.spawn(move || drop(sender.send(work())));
    result.await.map_err(|error| failed(&error))?
}
