//! Distinguishes the capsule disk from its empty mount point. All functions block.
//!
//! A symlink or mount point gets a random id, stored in both `FOLDER/id` and `FOLDER.id`. An ordinary folder needs
//! none, since its chunks cannot be on an unmounted disk.

use althing_context::durable::{failed, write_whole};
use althing_protocol::{Error, Result, if_exists};
use parking_lot::Mutex;
use std::{fs, os::unix::fs::MetadataExt as _, path::Path};

const ID: &str = "id";

/// Prevents concurrent first puts from writing different disk ids.
static CLAIMING: Mutex<()> = Mutex::new(());

/// Whether `dir` exists and is on a different disk from its parent.
pub fn is_top_of_disk(dir: &Path) -> bool {
    let device = |path: &Path| fs::metadata(path).ok().map(|it| it.dev());
    device(dir).is_some_and(|own| Some(own) != dir.parent().and_then(device))
}

/// Whether `dir` is below a usual mount location, with no disk mounted along its path.
pub fn lacks_disk(dir: &Path) -> bool {
    let mut on_same_disk = dir.ancestors().take_while(|it| !is_top_of_disk(it));
    on_same_disk.any(|it| ["/mnt", "/media", "/run/media"].map(Path::new).contains(&it))
}

/// Whether `dir` differs from the folder in which this node stored its chunks.
pub fn is_other_disk(dir: &Path) -> bool {
    fs::read(dir.with_extension(ID)).is_ok_and(|id| fs::read(dir.join(ID)).ok() != Some(id))
}

/// Accepts the folder currently at `dir` as the chunk store. Safe to call while the node is running.
///
/// # Errors
/// When `dir` is a dangling symlink, or the data directory cannot be written.
pub fn accept_disk(dir: &Path) -> Result<()> {
    if dir.is_symlink() && !dir.is_dir() {
        return Err(Error::not_found(format!(
            "{}: is a link to a missing folder; mount the new disk and create that folder",
            dir.display()
        )));
    }
    if !is_other_disk(dir) {
        return Ok(());
    }
    let note = dir.with_extension(ID);
    if_exists(fs::remove_file(&note)).map(drop).map_err(failed(&note))
}

/// Fails if `dir` has the wrong disk id, since a later mount would shadow any chunks written there.
pub(crate) fn check(dir: &Path) -> Result<()> {
    if is_other_disk(dir) {
        return Err(Error::conflict(format!(
            "{}: is not the folder that has this node's capsules; mount the disk. If a new disk has taken its \
             place, run `althing doctor --accept-disk` on its machine",
            dir.display()
        )));
    }
    Ok(())
}

/// Like [`check`], but also assigns an id to a new disk.
pub(crate) fn claim(dir: &Path) -> Result<()> {
    check(dir)?;
    let (note, _alone) = (dir.with_extension(ID), CLAIMING.lock());
    let is_apart = || dir.is_dir() && (dir.is_symlink() || is_top_of_disk(dir));
    if note.exists() || !is_apart() {
        return Ok(());
    }
    let id = format!("{:032x}\n", rand::random::<u128>());
    [dir.join(ID), note].iter().try_for_each(|file| write_whole(file, id.as_bytes()))
}
