//! The memory that all requests of this process share: bodies, parsed values, answers, read-ahead and decoded chunks.

use super::AT_START;
use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::{
    mem,
    sync::{Arc, LazyLock},
    time::Duration,
};
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::timeout,
};

/// The budget of this process: a quarter of its memory.
pub static BUDGET: LazyLock<Budget> = LazyLock::new(|| {
    let quarter = AT_START.map_or(BUDGET_BYTES_MAX, |memory| memory.limit_bytes / 4);
    Budget::new(quarter.clamp(BUDGET_BYTES_MIN, BUDGET_BYTES_MAX) as usize)
});

const BUDGET_BYTES_MIN: u64 = 64 << 20;
const BUDGET_BYTES_MAX: u64 = 512 << 20;
/// A share of up to this size is not counted, so that small requests never wait behind large ones.
pub const FREE_BYTES_MAX: usize = 32 << 10;
/// How long a request waits for its share.
const WAIT_MAX: Duration = Duration::from_secs(10);

/// An amount of memory that is lent in [`Share`]s.
pub struct Budget {
    bytes: usize,
    free: Semaphore,
}

/// A part of a [`Budget`]. It returns when this is dropped.
#[derive(Debug, Default)]
pub struct Share {
    bytes: usize,
    permit: Option<SemaphorePermit<'static>>,
}

impl Budget {
    fn new(bytes: usize) -> Self {
        Self { bytes, free: Semaphore::new(bytes) }
    }

    /// The whole budget.
    pub fn bytes(&self) -> usize {
        self.bytes
    }

    /// The part that is lent.
    pub fn used_bytes(&self) -> usize {
        self.bytes - self.free.available_permits()
    }

    /// Waits for a share of `bytes`.
    ///
    /// # Errors
    /// `exhausted` if they do not become free in time, or exceed the whole budget.
    pub async fn take(&'static self, bytes: usize) -> Result<Share> {
        let mut share = Share::default();
        self.grow(&mut share, bytes).await.map(|()| share)
    }

    /// Waits until `share` has `more` bytes. Cancel safe.
    ///
    /// # Errors
    /// As [`Self::take`].
    pub async fn grow(&'static self, share: &mut Share, more: usize) -> Result<()> {
        let bytes = share.bytes.saturating_add(more);
        if bytes > FREE_BYTES_MAX {
            let held = share.permit.as_ref().map_or(0, SemaphorePermit::num_permits);
            let lacking = self.permits(bytes)? - held as u32;
            let permit = timeout(WAIT_MAX, self.free.acquire_many(lacking)).await;
            let permit = permit.ok().and_then(Result::ok).ok_or_else(|| self.used_up())?;
            match &mut share.permit {
                Some(held) => held.merge(permit),
                none => *none = Some(permit),
            }
        }
        share.bytes = bytes;
        Ok(())
    }

    /// A share for memory that is already in use, so that waiting would save nothing.
    ///
    /// # Errors
    /// `exhausted` if `bytes` are not free.
    pub fn take_now(&'static self, bytes: usize) -> Result<Share> {
        if bytes <= FREE_BYTES_MAX {
            return Ok(Share { bytes, permit: None });
        }
        let permit = self.free.try_acquire_many(self.permits(bytes)?);
        Ok(Share { bytes, permit: Some(permit.map_err(|_| self.used_up())?) })
    }

    /// A share for work that others must not wait for, such as reading ahead. It always counts, and leaves half of the
    /// budget free.
    pub fn take_spare(&'static self, bytes: usize) -> Option<Share> {
        if self.used_bytes().saturating_add(bytes) > self.bytes / 2 {
            return None;
        }
        Some(Share { bytes, permit: Some(self.free.try_acquire_many(bytes as u32).ok()?) })
    }

    fn permits(&self, bytes: usize) -> Result<u32> {
        if bytes <= self.bytes {
            return Ok(bytes as u32);
        }
        Err(Error::exhausted(format!(
            "request: needs about {} MiB of memory, and this node has {} MiB for all requests; send less, or use a \
             larger machine",
            bytes >> 20,
            self.bytes >> 20
        )))
    }

    fn used_up(&self) -> Error {
        let mib = self.bytes >> 20;
        Error::exhausted(format!(
            "node: its {mib} MiB of memory for requests are in use; try again"
        ))
        .retry_after_ms(1_000)
    }
}

impl Share {
    /// The size that was asked for.
    pub fn bytes(&self) -> usize {
        self.bytes
    }
}

/// The share for the buffer of a library that decodes a stream. One task adds what the library reads, and resets the
/// meter when the library yields a message.
#[derive(Clone, Debug, Default)]
pub struct Meter(Arc<Mutex<Share>>);

impl Meter {
    /// Waits until the share has `more` bytes.
    ///
    /// # Errors
    /// As [`Budget::take`].
    pub async fn add(&self, more: usize) -> Result<()> {
        let mut share = mem::take(&mut *self.0.lock());
        BUDGET.grow(&mut share, more).await?;
        *self.0.lock() = share;
        Ok(())
    }

    /// The bytes since the last reset.
    pub fn bytes(&self) -> usize {
        self.0.lock().bytes
    }

    /// Gives the share back.
    pub fn reset(&self) {
        *self.0.lock() = Share::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    const MIB: usize = 1 << 20;

    fn budget() -> &'static Budget {
        Box::leak(Box::new(Budget::new(8 * MIB)))
    }

    #[tokio::test(start_paused = true)]
    async fn a_large_request_waits_for_memory_and_a_small_one_passes_it() {
        let budget = budget();
        let all = budget.take(8 * MIB).await.unwrap();
        let waiting = tokio::spawn(budget.take(MIB));
        budget.take(FREE_BYTES_MAX).await.unwrap();
        drop(all);
        let share = waiting.await.unwrap().unwrap();
        assert_eq!((share.bytes(), budget.used_bytes()), (MIB, MIB));
    }

    #[tokio::test(start_paused = true)]
    async fn a_refusal_says_whether_a_retry_can_help() {
        let budget = budget();
        let mut share = budget.take(6 * MIB).await.unwrap();
        let busy = budget.take(3 * MIB).await.unwrap_err();
        assert!(busy.kind == Kind::Exhausted && busy.retry_after_ms.is_some(), "{busy}");
        let hopeless = budget.grow(&mut share, 3 * MIB).await.unwrap_err();
        assert!(hopeless.message.contains("9 MiB") && hopeless.retry_after_ms.is_none());
        assert_eq!(budget.used_bytes(), 6 * MIB);
    }

    #[tokio::test]
    async fn small_pieces_count_once_their_sum_is_large() {
        let budget = budget();
        let mut share = Share::default();
        for _ in 0..64 {
            budget.grow(&mut share, 16 << 10).await.unwrap();
        }
        assert_eq!(budget.used_bytes(), MIB);
    }

    #[test]
    fn spare_work_leaves_half_of_the_budget() {
        let budget = budget();
        let spare = Vec::from_iter(std::iter::from_fn(|| budget.take_spare(MIB)));
        assert_eq!(spare.len(), 4);
        assert!(budget.take_now(4 * MIB).is_ok());
    }
}
