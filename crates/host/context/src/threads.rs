//! Keeps a burst of short blocking steps on a few threads.

use tokio::sync::Semaphore;

/// Limits the blocking threads used by a short per-put step. Otherwise 64 puts spawn a hundred threads, each retaining
/// 1-2 MB in the allocator.
pub struct FewThreads(Semaphore);

impl FewThreads {
    /// Allows as many as `threads` steps at once.
    pub const fn new(threads: usize) -> Self {
        Self(Semaphore::const_new(threads))
    }

    /// Runs `step` with a permit. To avoid deadlock, `step` must not wait for another step.
    pub async fn run<T>(&self, step: impl Future<Output = T>) -> T {
        let _place = self.0.acquire().await;
        step.await
    }
}

/// Limits concurrent short lookups in the state.
pub static STATE_LOOKUPS: FewThreads = FewThreads::new(4);
