//! Exclusive locking of the data directory.
//!
//! A second process fails to lock, unless the holder is `althing doctor`. Users and monitoring tools may run that
//! command at any time, even during node startup, so the node waits for it to finish.

use super::{LOCK_FILE, capsules, failed, realm, swap};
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
    /// Lock on the directory itself, which other processes wait for.
    _turn: Option<File>,
}

impl Lock {
    /// Takes the lock. Other processes fail while it is held. Blocks.
    pub(crate) fn take(dir: &Path) -> Result<Self> {
        let _turn = wait_for_turn(dir);
        Ok(Self { _file: lock_file(dir)?, _turn: None })
    }

    /// Takes the lock. Other processes wait while it is held. Blocks.
    pub(crate) fn take_briefly(dir: &Path) -> Result<Self> {
        let turn = wait_for_turn(dir);
        Ok(Self { _file: lock_file(dir)?, _turn: turn })
    }
}

/// Waits for the directory lock. Returns `None` if the file system cannot lock directories; `DATA/lock` still ensures
/// mutual exclusion.
fn wait_for_turn(dir: &Path) -> Option<File> {
    let turn = File::open(dir).ok()?;
    if let Err(TryLockError::WouldBlock) = turn.try_lock() {
        tracing::info!(dir = %dir.display(), "waiting for `althing doctor` to finish");
    }
    turn.lock().ok()?;
    Some(turn)
}

fn lock_file(dir: &Path) -> Result<File> {
    let has_realm = realm(dir).is_dir() || swap::committed(dir)?.is_some();
    if !has_realm && capsules(dir).exists() {
        return Err(Error::not_found(format!(
            "{}: is missing, but the node's capsules are there; mount its disk, or run \
             `althing restore` with a backup",
            realm(dir).display()
        )));
    }
    if !has_realm {
        return Err(Error::not_found(format!(
            "data directory {}: holds no realm; if its disk is missing, mount it. Otherwise, in a new or empty \
             folder, make one with `althing init`, join one with `althing join`, or restore a backup with \
             `althing restore`",
            dir.display()
        )));
    }
    let path = dir.join(LOCK_FILE);
    let file = OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .mode(0o600)
        .open(&path)
        .map_err(failed("lock", &path))?;
    for _ in 0..LOCK_TRIES {
        match file.try_lock() {
            Ok(()) => return swap::finish(dir).map(|()| file),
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

    /// Returns whether a process is waiting to lock `dir`, which `/proc/locks` marks with `->`.
    fn has_waiter(dir: &Path) -> bool {
        let inode = format!(":{} ", dir.metadata().unwrap().ino());
        let locks = fs::read_to_string("/proc/locks").unwrap();
        locks.lines().any(|line| line.contains("->") && line.contains(&inode))
    }

    #[tokio::test]
    async fn locking_waits_for_the_doctor_but_fails_if_a_node_holds_the_lock() {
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
