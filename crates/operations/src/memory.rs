//! Detects the memory available to this process, taking cgroup limits into account, and shares it among
//! requests.

mod budget;
mod parking;

pub use budget::{BUDGET, Budget, FREE_BYTES_MAX, Meter, Share};
pub use parking::Parking;

use std::{
    fs,
    path::{Path, PathBuf},
    sync::LazyLock,
};

/// Below this much memory, caches are smaller and freed memory is returned to the OS immediately.
const AMPLE_BYTES: u64 = 1 << 30;
/// For each cgroup version: its name in `/proc/self/cgroup`, its directory, its limit file, and the `memory.stat` line
/// that counts unreclaimable memory.
const CGROUPS: [[&str; 4]; 2] = [
    ["", "sys/fs/cgroup", "memory.max", "anon"],
    ["memory", "sys/fs/cgroup/memory", "memory.limit_in_bytes", "total_rss"],
];

static AT_START: LazyLock<Option<Memory>> = LazyLock::new(Memory::now);

/// A snapshot of this process's memory limit and free memory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Memory {
    /// The process's memory limit.
    pub limit_bytes: u64,
    /// The memory still available, including swap.
    pub free_bytes: u64,
}

impl Memory {
    /// Reads the current values. Returns `None` if the system does not report them.
    pub fn now() -> Option<Self> {
        Self::below(Path::new("/"))
    }

    fn below(root: &Path) -> Option<Self> {
        let read = |path: PathBuf| fs::read_to_string(path).unwrap_or_default();
        let machine = read(root.join("proc/meminfo"));
        let bytes = |name| Some(number(&machine, name)? << 10);
        let mut limit_bytes = bytes("MemTotal:")?;
        let mut free_bytes = bytes("MemAvailable:")?;
        let groups = read(root.join("proc/self/cgroup"));
        for [controller, mount, limit, used] in CGROUPS {
            let own = groups.lines().find_map(|it| it.split_once(&format!(":{controller}:/")));
            // The limits of all ancestor cgroups apply too.
            for group in own.iter().flat_map(|(_, own)| Path::new(own).ancestors()) {
                let dir = root.join(mount).join(group);
                let Ok(limit) = read(dir.join(limit)).trim().parse::<u64>() else { continue };
                let used = number(&read(dir.join("memory.stat")), used).unwrap_or(0);
                limit_bytes = limit_bytes.min(limit);
                free_bytes = free_bytes.min(limit.saturating_sub(used));
            }
        }
        Some(Self { limit_bytes, free_bytes: free_bytes + bytes("SwapFree:").unwrap_or(0) })
    }
}

/// Whether this process has less than 1 GiB.
pub fn is_scarce() -> bool {
    AT_START.is_some_and(|memory| memory.limit_bytes < AMPLE_BYTES)
}

/// Scales down a cache size of `bytes` if memory is scarce.
pub fn share(bytes: usize) -> usize {
    if is_scarce() { bytes / 4 } else { bytes }
}

/// The number on the line that starts with `name`.
fn number(lines: &str, name: &str) -> Option<u64> {
    let mut lines = lines.lines().map(str::split_whitespace);
    lines
        .find_map(|mut words| words.next().filter(|first| *first == name).and(words.next()))?
        .parse()
        .ok()
}

#[cfg(test)]
mod tests;
