//! Distinguishes an unmounted disk from deliberately deleted files. All functions block.

use althing_protocol::{Error, Result};
use std::{fs, os::unix::fs::MetadataExt as _, path::Path, time::UNIX_EPOCH};

/// Deleting this many files is always allowed, even if it empties a folder.
pub(super) const UNGUARDED_DELETES_MAX: u64 = 3;

/// Refuses to delete most of the tree at `root`.
pub(super) fn check_share(root: &Path, gone: u64, left: u64) -> Result<()> {
    if gone <= UNGUARDED_DELETES_MAX.max(left) {
        return Ok(());
    }
    Err(refusal(root, &format!("{gone} of its {} files are gone", gone + left)))
}

pub(super) fn refusal(folder: &Path, reason: &str) -> Error {
    Error::conflict(format!(
        "{}: {reason}, so nothing was deleted; is the disk mounted? If not, mount the disk. If the files \
         are permanently gone, add --allow-mass-delete",
        folder.display()
    ))
}

/// A folder's inode and creation time, joined by a dot. The roots of two disks often have the same inode. The device
/// number is omitted because it changes across reboots. `None` if `path` is not a folder.
pub(super) fn identity(path: &Path) -> Option<String> {
    let folder = fs::metadata(path).ok().filter(fs::Metadata::is_dir)?;
    let birth = folder.created().ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
    Some(format!("{}.{:x}", folder.ino(), birth.unwrap_or_default().as_micros()))
}
