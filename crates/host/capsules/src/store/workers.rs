//! The threads that cut, hash, compress and encrypt the bytes of puts.
//!
//! They yield to the log. And they are few, because the allocator keeps freed chunks for each thread.

use althing_protocol::{Error, Result};
use rayon::{ThreadPool, ThreadPoolBuildError, ThreadPoolBuilder};
use std::sync::LazyLock;
use tokio::sync::oneshot;

/// Processing this many bytes takes about as long as a round trip to another thread.
const INLINE_BYTES_MAX: usize = 16 << 10;

/// One thread for each core, from the first put on.
static POOL: LazyLock<Result<ThreadPool, ThreadPoolBuildError>> = LazyLock::new(|| {
    ThreadPoolBuilder::new()
        .thread_name(|number| format!("althing-chunk-{number}"))
        .start_handler(|_| althing_realm::background::yield_to_others())
        .panic_handler(drop)
        .build()
});

/// Runs CPU-bound work on `bytes` bytes. Small inputs stay on the caller's thread.
pub(super) async fn compute<T: Send + 'static>(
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
