//! Limits the memory of one instance, and of all the requests that an app is serving.

use crate::limits::APP_GROWTH_FACTOR;
use althing_plugins::Memory;
use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};
use wasmtime::ResourceLimiter;

/// Tables per instance. They are not counted as memory.
const TABLES_MAX: usize = 32;
/// Memories per instance. Even an empty one reserves address space.
const MEMORIES_MAX: usize = 8;
/// Core instances per instance. Python has one for each native library.
const CORE_INSTANCES_MAX: usize = 256;

/// The bytes by which an app's instances have grown. Their initial memory is mostly shared, so it does not count.
#[derive(Default)]
pub(super) struct Growth(AtomicUsize);

pub(super) struct InstanceMemory {
    own: Memory,
    bytes_max: usize,
    growth: Arc<Growth>,
    /// This instance's part of `growth`.
    grown_bytes: usize,
    was_crowded_out: bool,
}

impl InstanceMemory {
    pub(super) fn new(bytes_max: usize, growth: Arc<Growth>) -> Self {
        Self {
            own: Memory::new(bytes_max),
            bytes_max,
            growth,
            grown_bytes: 0,
            was_crowded_out: false,
        }
    }

    /// Describes the last attempt to grow, if it was refused.
    pub(super) fn refusal(&self) -> Option<String> {
        if self.was_crowded_out {
            return Some(format!(
                "the app's requests together asked for more than {APP_GROWTH_FACTOR} times limits.memory_bytes_max"
            ));
        }
        self.own.was_refused().then(|| {
            format!(
                "it asked for more memory than its limit of {} bytes (limits.memory_bytes_max)",
                self.bytes_max
            )
        })
    }
}

impl ResourceLimiter for InstanceMemory {
    fn memory_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let added = if current == 0 { 0 } else { desired.saturating_sub(current) };
        // Threads that grow at the same moment may each overshoot once.
        let room = self
            .bytes_max
            .saturating_mul(APP_GROWTH_FACTOR)
            .saturating_sub(self.growth.0.load(Relaxed));
        self.was_crowded_out = desired <= self.bytes_max && added > room;
        if self.was_crowded_out || !self.own.memory_growing(current, desired, maximum)? {
            return Ok(false);
        }
        self.growth.0.fetch_add(added, Relaxed);
        self.grown_bytes += added;
        Ok(true)
    }

    fn table_growing(
        &mut self,
        current: usize,
        desired: usize,
        maximum: Option<usize>,
    ) -> wasmtime::Result<bool> {
        self.own.table_growing(current, desired, maximum)
    }

    fn instances(&self) -> usize {
        CORE_INSTANCES_MAX
    }

    fn tables(&self) -> usize {
        TABLES_MAX
    }

    fn memories(&self) -> usize {
        MEMORIES_MAX
    }
}

impl Drop for InstanceMemory {
    fn drop(&mut self) {
        self.growth.0.fetch_sub(self.grown_bytes, Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_share_a_budget_and_return_their_part() {
        let growth = Arc::<Growth>::default();
        let grown = || {
            let mut memory = InstanceMemory::new(100, Arc::clone(&growth));
            assert!(memory.memory_growing(0, 1, None).unwrap());
            memory.memory_growing(1, 100, None).unwrap().then_some(memory)
        };
        let mut all: Vec<_> = (0..APP_GROWTH_FACTOR).map(|_| grown().unwrap()).collect();
        assert!(grown().is_none());
        all.pop();
        assert!(grown().is_some());
    }
}
