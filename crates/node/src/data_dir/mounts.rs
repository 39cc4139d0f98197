//! Detects a path whose disk is not mounted. Files created there would fill the system disk, and be hidden by the next
//! mount.

use althing_capsules::lacks_disk;
use althing_context::mounts::{self, ALLOW_UNMOUNTED};
use althing_protocol::{Error, Result};
use std::path::{Path, PathBuf};

/// Checks that the disk for the absolute path `dir` is mounted, before `dir` is created or written to. Blocks.
///
/// # Errors
/// `unavailable` if it is under a usual mount directory or a mount point of `/etc/fstab`, and nothing is mounted there,
/// or if it leads through a dangling link.
pub fn check_disk_is_mounted(dir: &Path) -> Result<()> {
    // Collecting the components drops a trailing slash, which would hide a link.
    let path: PathBuf = dir.components().collect();
    if let Some(link) = path.ancestors().find(|it| it.is_symlink() && !it.exists()) {
        return Err(Error::unavailable(format!(
            "{}: is a link to a missing folder, so nothing was written; mount its disk, or create that folder",
            link.display()
        )));
    }
    // An existing node shows that the location is intended.
    if super::realm(dir).exists() || mounts::allows_unmounted() {
        return Ok(());
    }
    let existing = dir.ancestors().find_map(|it| it.canonicalize().ok()).unwrap_or_default();
    let wanted = mounts::configured_point(&existing);
    let mounted = mounts::current_point(&existing);
    // Also check the mount table, because a bind mount (as in a container) does not have its own device id.
    let is_in_empty_bay = lacks_disk(&existing) && !mounted.as_deref().is_some_and(lacks_disk);
    if !is_in_empty_bay && (mounted.is_none() || wanted <= mounted) {
        return Ok(());
    }
    Err(Error::unavailable(format!(
        "{}: no disk is mounted there, so nothing was written; mount the disk, and try again. If the folder is meant \
         to be on the system's disk, set {ALLOW_UNMOUNTED}=1",
        dir.display()
    )))
}
