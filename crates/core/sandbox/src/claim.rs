//! Keeps two compilers that share a cache from compiling the same guest at once.

use std::{
    fs::{self, File},
    io,
    path::PathBuf,
};

/// A lock on a file beside the image. The kernel releases it if the process dies.
pub(crate) struct Claim {
    path: PathBuf,
    _locked: File,
}

impl Claim {
    /// Waits until no other compiler holds the claim at `path`.
    pub(crate) fn take(path: PathBuf) -> io::Result<Self> {
        let file = File::create(&path)?;
        file.lock()?;
        Ok(Self { path, _locked: file })
    }
}

impl Drop for Claim {
    /// Removes the lock file. The image is cached by now, so a compiler that locks a new file at this path will find
    /// it.
    fn drop(&mut self) {
        fs::remove_file(&self.path).ok();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn claim_locks_its_file_and_removes_it_on_drop() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("a.claim");
        let claim = Claim::take(path.clone()).unwrap();
        let other = File::open(&path).unwrap();
        assert!(matches!(other.try_lock(), Err(fs::TryLockError::WouldBlock)));
        drop(claim);
        other.lock().unwrap();
        assert!(!path.exists());
    }
}
