//! The file `log/checked`: a range of applied entries whose signatures this node has verified.
//!
//! Replay after a crash skips signature verification for these entries. This is safe because applied entries never
//! change and the file is deleted with the log directory. It is not flushed, since losing it only costs time.
//!
//! ```text
//! first index u64le ‖ index after the last u64le ‖ BLAKE3 of both (32)
//! ```

use bytes::Buf;
use std::{
    fs::{self, File},
    io::Write,
    ops::Range,
    path::{Path, PathBuf},
};

/// Number of entries between saves. Re-verifying this many takes about 40 ms.
const UNSAVED_MAX: u64 = 1_024;

pub(crate) struct Checked {
    path: PathBuf,
    entries: Range<u64>,
}

impl Checked {
    pub(crate) fn read(log_dir: &Path) -> Self {
        let path = log_dir.join("checked");
        let entries = fs::read(&path).ok().and_then(|bytes| decode(&bytes));
        Self { path, entries: entries.unwrap_or_default() }
    }

    pub(crate) fn has(&self, index: u64) -> bool {
        self.entries.contains(&index)
    }

    /// Whether [`add`](Self::add) writes the file.
    pub(crate) fn saves_at(index: u64) -> bool {
        (index + 1).is_multiple_of(UNSAVED_MAX)
    }

    /// Records an entry that has a valid signature, or needs none. A gap starts a new range.
    pub(crate) fn add(&mut self, index: u64) {
        if index < self.entries.end {
            return;
        }
        if index > self.entries.end {
            self.entries.start = index;
        }
        self.entries.end = index + 1;
        if Self::saves_at(index) {
            let file = File::options().write(true).create(true).truncate(false).open(&self.path);
            if let Err(error) = file.and_then(|mut file| file.write_all(&encode(&self.entries))) {
                tracing::debug!(%error, "recording the checked signatures failed");
            }
        }
    }
}

fn encode(entries: &Range<u64>) -> Vec<u8> {
    let mut bytes = [entries.start.to_le_bytes(), entries.end.to_le_bytes()].concat();
    bytes.extend(blake3::hash(&bytes).as_bytes());
    bytes
}

fn decode(bytes: &[u8]) -> Option<Range<u64>> {
    let mut rest = bytes;
    let entries = rest.try_get_u64_le().ok()?..rest.try_get_u64_le().ok()?;
    (encode(&entries) == bytes).then_some(entries)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_range_excludes_bad_signatures_and_a_damaged_file_is_ignored() {
        let dir = tempfile::tempdir().unwrap();
        let mut checked = Checked::read(dir.path());
        (0..UNSAVED_MAX + 5).filter(|index| *index != 700).for_each(|index| checked.add(index));
        let mut restarted = Checked::read(dir.path());
        restarted.add(699);
        assert_eq!(restarted.entries, 701..UNSAVED_MAX);

        let whole = fs::read(&checked.path).unwrap();
        for at in 0..whole.len() {
            let mut flipped = whole.clone();
            flipped[at] ^= 1;
            assert_eq!((decode(&flipped), decode(&whole[..at])), (None, None));
        }
    }
}
