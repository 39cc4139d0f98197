//! The priority of threads whose work must not hold up the log: compiling, queries, and the work on chunks.
//!
//! Some of these threads serve the whole process, so the process has one value.

use std::sync::atomic::{AtomicU8, Ordering};

/// Beside a busy thread with the normal priority, such a thread gets a tenth of the time.
pub const NICENESS_DEFAULT: u8 = 10;

static NICENESS: AtomicU8 = AtomicU8::new(NICENESS_DEFAULT);

/// Sets the nice value of the threads that begin from now on: 0 is the normal priority, 19 the lowest.
pub fn set_niceness(niceness: u8) {
    NICENESS.store(niceness, Ordering::Relaxed);
}

/// The value that [`set_niceness`] has set.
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
