//! Limits the number and total size of queued OCR calls.

use crate::limits::{FILE_BYTES_MAX, QUEUE_BYTES_MAX, QUEUE_CALLS_MAX};
use althing_protocol::{Error, Result};
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Suggested retry delay, roughly the time to process one page.
const RETRY_AFTER_MS: u64 = 5_000;

/// A queue slot for one file, released on drop.
pub(crate) type Place = OwnedSemaphorePermit;

/// A file's queue slot and its bytes.
pub(crate) type Queued = (Place, bytes::Bytes);

pub(crate) struct Queue(Arc<Semaphore>);

impl Queue {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Semaphore::new(QUEUE_BYTES_MAX)))
    }

    /// Reserves space for a file of `size` bytes, before the node loads it.
    pub(crate) fn enter(&self, name: &str, size: u64) -> Result<Place> {
        if size > FILE_BYTES_MAX as u64 {
            return Err(Error::invalid(format!(
                "{name}: has more than {} MiB; scan at a lower resolution, or split the file",
                FILE_BYTES_MAX >> 20
            )));
        }
        // Charge each file a minimum size, so that one semaphore limits both calls and bytes.
        let room = (size as usize).max(QUEUE_BYTES_MAX / QUEUE_CALLS_MAX);
        self.0.clone().try_acquire_many_owned(room as u32).map_err(|_| {
            Error::exhausted(format!("{name}: the OCR queue is full; try again later"))
                .retry_after_ms(RETRY_AFTER_MS)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    #[test]
    fn calls_and_bytes_are_bounded_and_slots_are_released() {
        let queue = Queue::new();
        let refusal = |size| queue.enter("file", size).err().map(|error| error.kind);
        for (size, count) in [(0, QUEUE_CALLS_MAX), (FILE_BYTES_MAX as u64, 2)] {
            let places: Vec<_> = (0..100).map_while(|_| queue.enter("file", size).ok()).collect();
            assert_eq!((places.len(), refusal(1)), (count, Some(Kind::Exhausted)));
        }
        assert_eq!(refusal(FILE_BYTES_MAX as u64 + 1), Some(Kind::Invalid));
    }
}
