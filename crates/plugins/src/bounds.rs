//! The bounds of one guest, and the count of its time on the processor.

use crate::limits;
use rustix::time::{ClockId, clock_gettime};
use std::time::Duration;

/// If one call computes for longer, the guest's thread gets the lowest priority. The system allows no way back.
const EAGER_MAX: Duration = Duration::from_millis(100);

/// The bounds of one guest.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Linear memory.
    pub memory_bytes_max: usize,
    /// Bytes that the guest can pass to the host at once, or return to it.
    pub transfer_bytes_max: usize,
    /// Time on the processor for one call. The guest looks at it whenever the engine's epoch moves.
    pub cpu_max: Option<Duration>,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            memory_bytes_max: limits::MEMORY_BYTES_MAX,
            transfer_bytes_max: limits::TRANSFER_BYTES_MAX,
            cpu_max: None,
        }
    }
}

/// Counts on the guest's own thread.
pub(crate) struct Cpu {
    max: Option<Duration>,
    begun: Duration,
    pub(crate) yields: bool,
}

impl Cpu {
    pub(crate) fn new(max: Option<Duration>) -> Self {
        Self { max, begun: Duration::ZERO, yields: false }
    }

    pub(crate) fn begin(&mut self) {
        self.begun = of_thread();
    }

    pub(crate) fn check(&mut self) -> wasmtime::Result<()> {
        let Some(max) = self.max else { return Ok(()) };
        let used = of_thread().saturating_sub(self.begun);
        if used > max {
            wasmtime::bail!("computed for more than {} ms (limits.cpu_ms_max)", max.as_millis());
        }
        // On other systems, the priority would be the priority of the whole process.
        if used > EAGER_MAX && !self.yields && cfg!(target_os = "linux") {
            self.yields = rustix::process::setpriority_process(None, 19).is_ok();
        }
        Ok(())
    }
}

fn of_thread() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}
