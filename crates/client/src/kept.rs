//! Persists a session across commands.
//!
//! A realm limits the number of sessions per key and evicts the oldest. If each command opened its own, a script would
//! soon evict a running program's session, so one session number is stored in a file next to the key.

use althing_protocol::RealmId;
use std::{
    fs::{File, OpenOptions},
    io::{Read, Seek, SeekFrom, Write},
    os::unix::fs::OpenOptionsExt,
    path::Path,
};

/// The first line of the file.
const HEADER: &str = "althing session v1";
const FILE_BYTES_MAX: u64 = 1 << 10;

/// Reads the saved session number for `realm` without taking the lock.
pub(crate) fn peek(path: &Path, realm: &RealmId) -> Option<u64> {
    KeptSession(File::open(path).ok()?).number(realm)
}

/// The session file, locked by one process at a time.
#[derive(Debug)]
pub(crate) struct KeptSession(File);

impl KeptSession {
    /// Opens and locks the session file. Returns `None` if it is locked or unusable, in which case the caller opens a
    /// new session.
    pub(crate) fn take(path: &Path) -> Option<Self> {
        let mut options = OpenOptions::new();
        options.create(true).truncate(false).read(true).write(true).mode(0o600);
        let file = options.open(path).ok()?;
        file.try_lock().ok()?;
        Some(Self(file))
    }

    /// Returns the saved session number for `realm`, if any.
    pub(crate) fn number(&self, realm: &RealmId) -> Option<u64> {
        let mut text = String::new();
        let mut file = &self.0;
        file.seek(SeekFrom::Start(0)).ok()?;
        file.take(FILE_BYTES_MAX).read_to_string(&mut text).ok()?;
        let rest = text.strip_prefix(HEADER)?.trim_start().strip_prefix(&realm.to_string())?;
        rest.trim().parse().ok()
    }

    /// Saves the number, so that the next command does not have to open a new session.
    pub(crate) fn keep(&self, realm: &RealmId, number: u64) {
        let text = format!("{HEADER}\n{realm}\n{number}\n");
        let mut file = &self.0;
        let written = file
            .set_len(0)
            .and_then(|()| file.seek(SeekFrom::Start(0)))
            .and_then(|_| file.write_all(text.as_bytes()));
        // On failure, the next command opens its own session.
        drop(written);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_one_process_at_a_time_holds_the_session() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("phone.session");
        let [own, other] = [RealmId([1; 32]), RealmId([2; 32])];
        let kept = KeptSession::take(&path).unwrap();
        assert_eq!(kept.number(&own), None);
        kept.keep(&own, 123_456);
        kept.keep(&own, 7);
        assert_eq!((kept.number(&own), kept.number(&other)), (Some(7), None));
        assert!(KeptSession::take(&path).is_none(), "another one uses it");
        drop(kept);
        assert_eq!(KeptSession::take(&path).unwrap().number(&own), Some(7));
        std::fs::write(&path, b"\xff\0rubbish").unwrap();
        assert_eq!(KeptSession::take(&path).unwrap().number(&own), None);
    }
}
