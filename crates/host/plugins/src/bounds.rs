//! Resource limits and CPU time accounting for one guest.

use crate::limits;
use rustix::time::{ClockId, clock_gettime};
use std::time::{Duration, Instant};

/// CPU time per `WINDOW` above which a guest is considered CPU-bound and its thread priority is lowered. The OS does
/// not allow raising it again.
const EAGER_MAX: Duration = Duration::from_millis(500);
const WINDOW: Duration = Duration::from_secs(1);
/// The nice value of the lowest priority.
const NICENESS_MAX: u8 = 19;

/// Resource limits for one guest.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Maximum memory, including the garbage-collected heap.
    pub memory_bytes_max: usize,
    /// Maximum bytes that the guest can pass or return to the host at once.
    pub transfer_bytes_max: usize,
    /// CPU time for one call, checked whenever the engine's epoch advances.
    pub cpu_max: Option<Duration>,
    /// Nice value applied once a guest with `cpu_max` becomes CPU-bound.
    pub eager_niceness: u8,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            memory_bytes_max: limits::MEMORY_BYTES_MAX,
            transfer_bytes_max: limits::TRANSFER_BYTES_MAX,
            cpu_max: None,
            eager_niceness: NICENESS_MAX,
        }
    }
}

/// Measures CPU time on the guest's own thread.
pub(crate) struct Cpu {
    max: Option<Duration>,
    eager_niceness: u8,
    /// Thread CPU time at the start of the current call.
    begun: Duration,
    /// Start of the accounting window, as an instant and as thread CPU time.
    window: (Instant, Duration),
    pub(crate) yields: bool,
}

impl Cpu {
    pub(crate) fn new(bounds: &Bounds) -> Self {
        Self {
            max: bounds.cpu_max,
            eager_niceness: bounds.eager_niceness.min(NICENESS_MAX),
            begun: Duration::ZERO,
            window: (Instant::now(), Duration::ZERO),
            yields: false,
        }
    }

    pub(crate) fn begin(&mut self) {
        if self.max.is_some() {
            self.begun = self.poll_cpu_time();
            if self.window.0.elapsed() > WINDOW {
                self.window = (Instant::now(), self.begun);
            }
        }
    }

    pub(crate) fn check(&mut self) -> wasmtime::Result<()> {
        if let Some(max) = self.max
            && self.poll_cpu_time().saturating_sub(self.begun) > max
        {
            wasmtime::bail!("computed for more than {} ms (limits.cpu_ms_max)", max.as_millis());
        }
        Ok(())
    }

    /// Returns the thread's CPU time, and lowers its priority if the guest is CPU-bound.
    fn poll_cpu_time(&mut self) -> Duration {
        let now = of_thread();
        // Only Linux has per-thread nice values. Elsewhere, this would affect the entire process.
        if now.saturating_sub(self.window.1) > EAGER_MAX
            && !self.yields
            && cfg!(target_os = "linux")
        {
            self.yields =
                rustix::process::setpriority_process(None, self.eager_niceness.into()).is_ok();
        }
        now
    }
}

fn of_thread() -> Duration {
    clock_gettime(ClockId::ThreadCPUTime).try_into().unwrap_or_default()
}

#[cfg(all(test, target_os = "linux"))]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn many_short_calls_also_lower_thread_priority() {
        let guest = std::thread::spawn(|| {
            let mut cpu = Cpu::new(&Bounds { cpu_max: Some(EAGER_MAX), ..Bounds::default() });
            // Extend the window so that it cannot expire on a busy machine.
            cpu.window.0 += 3_600 * WINDOW;
            while cpu.begun <= EAGER_MAX {
                assert!(!cpu.yields);
                cpu.begin();
            }
            rustix::process::getpriority_process(None).unwrap()
        });
        assert_eq!(guest.join().unwrap(), 19);
    }
}
