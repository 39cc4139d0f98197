//! Prevents the OS page cache from masking a failed flush.
//!
//! After a failed flush, Linux marks the pages as clean, and would keep serving bytes that the disk lacks.

use rustix::fs::{Advice, fadvise};
use std::{fs::File, io, os::unix::fs::FileExt, path::Path};

/// Magic bytes at the start of a redb file, followed by a flags byte.
const MAGIC: [u8; 9] = *b"redb\x1a\n\xa9\r\n";
/// redb clears this flag when it closes, and only if all its flushes have succeeded.
const RECOVERY_REQUIRED: u8 = 2;

/// Evicts the file from the page cache, unless it was closed cleanly. Evicting a large file slows the start.
pub(crate) fn forget_unless_clean(path: &Path) -> io::Result<()> {
    let file = File::open(path)?;
    if is_clean(&file) {
        return Ok(());
    }
    // `DontNeed` does not evict dirty pages.
    file.sync_all()?;
    Ok(fadvise(&file, 0, None, Advice::DontNeed)?)
}

fn is_clean(file: &File) -> bool {
    let mut head = [0; MAGIC.len() + 1];
    let is_read = file.read_exact_at(&mut head, 0).is_ok();
    let [magic @ .., flags] = head;
    is_read && magic == MAGIC && flags & RECOVERY_REQUIRED == 0
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Store, Writes};

    /// Fails if a new version of redb changes its header.
    #[test]
    fn a_store_is_clean_only_while_it_is_closed() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("state.redb");
        let is_clean = || is_clean(&File::open(&path).unwrap());
        let created = Store::create(&path, b"genesis", Writes::new()).unwrap();
        assert!(!is_clean());
        drop(created);
        assert!(is_clean());
        let _opened = Store::open(&path).unwrap();
        assert!(!is_clean());
    }
}
