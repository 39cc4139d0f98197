//! What the kernel allows the worker process: limited resources, and no file or socket.

#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")))]
mod linux;

use althing_models_wire::{Confinement, OCR_NICENESS, limits::WORKER_BYTES_MAX};
use rustix::{
    process::{Resource, Rlimit, getpriority_process, getrlimit, setpriority_process, setrlimit},
    time::{ClockId, clock_gettime},
};
use std::{env, fs, io, time::Duration};

const NICENESS_MAX: i32 = 19;

/// Lowers the CPU priority. Call before spawning threads, since Linux priorities are per thread and inherited.
pub(super) fn yield_to_others() -> io::Result<()> {
    let asked = env::var(OCR_NICENESS).ok().and_then(|text| text.parse().ok());
    // Never go below the inherited nice value, since only root may raise priority.
    let niceness = asked.unwrap_or(NICENESS_MAX).max(getpriority_process(None)?);
    Ok(setpriority_process(None, niceness)?)
}

/// Call before spawning threads, which inherit the restrictions. Files and models arrive on stdin, so nothing needs
/// to be opened afterwards.
pub(super) fn confine() -> io::Result<Confinement> {
    // Disable core dumps, which could write private file contents to disk.
    limit(Resource::Core, 0)?;
    if cfg!(target_os = "linux") {
        limit(Resource::Data, WORKER_BYTES_MAX)?;
        // If the machine runs out of memory, the kernel should kill this process rather than the node. Some containers
        // forbid this write, so a failure is ignored.
        let _ = fs::write("/proc/self/oom_score_adj", "1000");
    }
    Ok(cfg_select! {
        all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64")) => linux::restrict(),
        _ => Confinement::default(),
    })
}

/// Makes the kernel kill this process after `more` CPU time. Unlike a wall-clock deadline, this never fails a file just
/// because the machine is busy.
pub(super) fn allow_cpu(more: Duration) {
    let used = clock_gettime(ClockId::ProcessCPUTime).tv_sec.unsigned_abs() + 1;
    // Ignore failure, since the node's own timeout still applies.
    let _ = limit(Resource::Cpu, used + more.as_secs());
}

fn limit(resource: Resource, value: u64) -> io::Result<()> {
    let maximum = getrlimit(resource).maximum;
    let current = Some(value.min(maximum.unwrap_or(u64::MAX)));
    Ok(setrlimit(resource, Rlimit { current, maximum })?)
}
