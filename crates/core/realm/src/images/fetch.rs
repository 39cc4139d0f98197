//! The two threads that fetch missing images. One is reserved for the apply thread, so that its image never queues
//! behind another transfer.

use super::{NodeImages, image_cache::ImageCache, missing};
use althing_protocol::{Error, Hash, Result};
use parking_lot::Mutex;
use std::{
    collections::HashMap,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::{Mutex as AsyncMutex, OwnedMutexGuard};

/// Retry interval for fetching an image that blocks the apply thread.
const RETRY_INTERVAL: Duration = Duration::from_secs(1);

/// Fetches an image into the blob store, if another node has it. Blocks.
pub(crate) type Source = Box<dyn Fn(&Hash, Lane) -> Result<()> + Send + Sync>;

/// Which thread fetches an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Lane {
    /// The image blocks the apply thread, so the fetch must start immediately.
    Apply,
    /// The fetch may queue behind other transfers.
    Background,
}

impl Lane {
    fn next(self, image_cache: &ImageCache) -> Option<Hash> {
        let is_ours = |hash: &Hash| (image_cache.waits_for == Some(*hash)) == (self == Self::Apply);
        image_cache.absent.iter().copied().find(is_ours)
    }
}

/// Per-image locks that prevent both fetch threads from downloading the same image.
#[derive(Default)]
pub(crate) struct Claims(Mutex<HashMap<Hash, Weak<AsyncMutex<()>>>>);

impl Claims {
    /// Waits until no other transfer of this image runs.
    pub(crate) async fn claim(&self, hash: &Hash) -> OwnedMutexGuard<()> {
        self.lock_of(hash).lock_owned().await
    }

    fn lock_of(&self, hash: &Hash) -> Arc<AsyncMutex<()>> {
        let mut locks = self.0.lock();
        locks.retain(|_, lock| lock.strong_count() > 0);
        let lock = locks.get(hash).and_then(Weak::upgrade).unwrap_or_default();
        locks.insert(*hash, Arc::downgrade(&lock));
        lock
    }
}

impl NodeImages {
    /// Fetches `lane`'s missing images until shutdown. An image that blocks the apply thread is retried indefinitely.
    pub(super) fn fetch_all(&self, lane: Lane) {
        while let Some(hash) = self.wait_for(|image_cache| lane.next(image_cache)) {
            let fetched = self.fetch(&hash, lane);
            let mut image_cache = self.image_cache.lock();
            // The other fetch thread may have finished this job already.
            let Some(at) = image_cache.absent.iter().position(|absent| *absent == hash) else {
                continue;
            };
            let is_awaited = image_cache.waits_for == Some(hash) && !image_cache.is_closed;
            match fetched {
                Ok(()) if is_awaited => image_cache.queue.push_front(hash),
                Ok(()) => image_cache.queue.push_back(hash),
                Err(error) if is_awaited => {
                    tracing::warn!(%hash, %error, "apply is waiting for an image");
                    image_cache.is_nowhere = true;
                    self.changed.wait_for(&mut image_cache, RETRY_INTERVAL);
                    continue;
                }
                Err(error) => {
                    image_cache
                        .end(&hash, Err(missing(&hash, &format!(", and {}", error.message))));
                }
            }
            image_cache.absent.remove(at);
            self.changed.notify_all();
        }
    }

    fn fetch(&self, hash: &Hash, lane: Lane) -> Result<()> {
        let source = self.source.get().ok_or_else(|| Error::not_found("this node is alone"))?;
        catch_unwind(AssertUnwindSafe(|| source(hash, lane)))
            .unwrap_or_else(|_| Err(Error::internal("its transfer panicked, which is a bug")))
    }
}
