//! Manages all descendant processes, including those that left the process group or session.
//!
//! These functions signal and reap every child, so only use them in a process that supervises a single command.

use althing_protocol::Backoff;
use rustix::process::{self, Pid, Signal, WaitOptions, WaitStatus};
use std::{collections::HashMap, fs, io, thread, time::Duration};

/// The longest pause between two rounds of kills.
const PAUSE_MAX: Duration = Duration::from_millis(500);

/// Makes this process adopt its orphaned descendants.
///
/// # Errors
/// If the `prctl` call fails.
pub fn adopt() -> io::Result<()> {
    Ok(process::set_child_subreaper(Some(process::getpid()))?)
}

/// Sends `signal` to each descendant, parents first.
pub fn signal(signal: Signal) {
    let mut children: HashMap<Pid, Vec<Pid>> = HashMap::new();
    let entries = fs::read_dir("/proc").into_iter().flatten().flatten();
    for (pid, parent) in entries.filter_map(|entry| pid_and_parent(&entry)) {
        children.entry(parent).or_default().push(pid);
    }
    let mut parents = vec![process::getpid()];
    while let Some(parent) = parents.pop() {
        for child in children.remove(&parent).unwrap_or_default() {
            // The process may have ended, or may belong to another user.
            let _ = process::kill_process(child, signal);
            parents.push(child);
        }
    }
}

/// Calls `ended` for each child that has exited. Returns whether any child remains.
pub fn reap(mut ended: impl FnMut(Pid, WaitStatus)) -> bool {
    loop {
        match process::wait(WaitOptions::NOHANG) {
            Ok(Some((pid, status))) => ended(pid, status),
            Ok(None) => return true,
            Err(_) => return false,
        }
    }
}

/// Kills all descendants and blocks until they exit. Repeats, since a process may fork before it dies.
pub fn kill_all() {
    let mut backoff = Backoff::new(Duration::from_millis(1), PAUSE_MAX);
    while reap(|_, _| {}) {
        signal(Signal::KILL);
        thread::sleep(backoff.pause());
    }
}

/// Parses a numeric field of `/proc/PID/stat`. Fields count from 1, as in proc_pid_stat(5).
pub fn stat_field(stat: &[u8], field: usize) -> Option<i32> {
    // Field 2 is a name in parentheses, which may have any bytes.
    let behind_name = stat.rsplit(|byte| *byte == b')').next()?;
    str::from_utf8(behind_name).ok()?.split_whitespace().nth(field.checked_sub(3)?)?.parse().ok()
}

fn pid_and_parent(entry: &fs::DirEntry) -> Option<(Pid, Pid)> {
    let pid = Pid::from_raw(entry.file_name().to_str()?.parse().ok()?)?;
    let stat = fs::read(entry.path().join("stat")).ok()?;
    Some((pid, Pid::from_raw(stat_field(&stat, 4)?)?))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_parent_is_parsed_whatever_the_process_name() {
        assert_eq!(super::stat_field(b"9 (a\xff) S 1 \n) R 7 8 8", 4), Some(7));
    }
}
