//! Scheduling priority for background threads (compilation, queries, chunk processing), which must not delay the log.
//!
//! The setting is global because some of these threads are shared by the whole process.

use std::sync::atomic::{AtomicU8, Ordering};

/// Default nice value. Gives a thread a tenth of the CPU time when competing with a normal-priority thread.
pub const NICENESS_DEFAULT: u8 = 10;

static NICENESS: AtomicU8 = AtomicU8::new(NICENESS_DEFAULT);

/// Sets the nice value for background threads started from now on: 0 is normal priority, 19 the lowest.
pub fn set_niceness(niceness: u8) {
    NICENESS.store(niceness, Ordering::Relaxed);
}

/// Returns the value set by [`set_niceness`].
pub fn niceness() -> u8 {
    NICENESS.load(Ordering::Relaxed)
}

/// Lowers the priority of the calling thread. Threads that it spawns later inherit the priority.
pub fn yield_to_others() {
    // On other systems, this call would affect the whole process.
    #[cfg(target_os = "linux")]
    {
        use rustix::process::{getpriority_process, setpriority_process};
        let asked = niceness().into();
        // The node itself may run with an even lower priority.
        let lowered =
            getpriority_process(None).and_then(|now| setpriority_process(None, now.max(asked)));
        if let Err(error) = lowered {
            tracing::debug!(%error, "setting the priority of a thread failed");
        }
    }
}
