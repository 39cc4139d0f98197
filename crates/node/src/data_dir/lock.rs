//! Only one process at a time uses a data directory.
//!
//! A second process is refused, unless the first one is `althing doctor`. People and monitors run that command at any
//! moment, also while the node is starting, so the node waits for it to finish.

use super::{capsules, failed, realm};
use althing_protocol::{Error, Result};
use std::fs::{File, OpenOptions, TryLockError};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::time::Duration;

const LOCK_TRIES: u32 = 10;
const LOCK_RETRY: Duration = Duration::from_millis(20);

/// Locks the data directory for this process. The OS releases the lock when the process ends.
#[derive(Debug)]
pub(crate) struct Lock {
    /// `DATA/lock`. It is dropped first, so that the next process in the queue finds it free.
    _file: File,
    /// The directory itself, on whose lock other processes queue.
    _turn: Option<File>,
}

impl Lock {
    /// Other processes are refused while this lock is held. Blocks.
    pub(crate) fn take(dir: &Path) -> Result<Self> {
        let _turn = wait_for_turn(dir);
        Ok(Self { _file: lock_file(dir)?, _turn: None })
    }

    /// Other processes wait while this lock is held. Blocks.
    pub(crate) fn take_briefly(dir: &Path) -> Result<Self> {
        let turn = wait_for_turn(dir);
        Ok(Self { _file: lock_file(dir)?, _turn: turn })
    }
}

/// None if the file system cannot lock a directory. `DATA/lock` still keeps the processes apart.
fn wait_for_turn(dir: &Path) -> Option<File> {
    let turn = File::open(dir).ok()?;
    if let Err(TryLockError::WouldBlock) = turn.try_lock() {
        tracing::info!(dir = %dir.display(), "waiting for `althing doctor` to finish");
    }
    turn.lock().ok()?;
    Some(turn)
}

fn lock_file(dir: &Path) -> Result<File> {
    if !realm(dir).is_dir() && capsules(dir).exists() {
        return Err(Error::not_found(format!(
            "{}: is missing, but the node's capsules are there; mount its disk, or run \
             `althing restore` with a backup",
            realm(dir).display()
        )));
    }
    if !realm(dir).is_dir() {
        return Err(Error::not_found(format!(
            "data directory {}: holds no realm; if its disk is missing, mount it. Otherwise make one with \
             `althing init`, join one with `althing join`, or restore a backup with `althing restore`",
            dir.display()
        )));
    }
    let path = dir.join("lock");
    let file = OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .mode(0o600)
        .open(&path)
        .map_err(failed("lock", &path))?;
    for _ in 0..LOCK_TRIES {
        match file.try_lock() {
            Ok(()) => return Ok(file),
            // A client that checks for a running node holds the lock briefly.
            Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_RETRY),
            Err(TryLockError::Error(error)) => return Err(failed("lock", &path)(error)),
        }
    }
    Err(Error::unavailable(format!(
        "data directory {}: another process holds it; stop that node first, or use another \
         directory",
        dir.display()
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;
    use std::{fs, os::unix::fs::MetadataExt, thread};

    /// The kernel marks a process that waits for a lock with an arrow.
    fn has_waiter(dir: &Path) -> bool {
        let inode = format!(":{} ", dir.metadata().unwrap().ino());
        let locks = fs::read_to_string("/proc/locks").unwrap();
        locks.lines().any(|line| line.contains("->") && line.contains(&inode))
    }

    #[tokio::test]
    async fn a_node_waits_for_the_doctor_but_nobody_waits_for_a_node() {
        let home = tempfile::tempdir().unwrap();
        let dir = home.path();
        fs::create_dir(realm(dir)).unwrap();

        let doctor = Lock::take_briefly(dir).unwrap();
        let path = dir.to_owned();
        let start = thread::spawn(move || Lock::take(&path));
        althing_testing::until("the node has tried", async || {
            has_waiter(dir) || start.is_finished()
        })
        .await;
        drop(doctor);
        let _node = start.join().unwrap().unwrap();

        assert_eq!(Lock::take(dir).unwrap_err().kind, Kind::Unavailable);
        assert_eq!(Lock::take_briefly(dir).unwrap_err().kind, Kind::Unavailable);
    }
}
