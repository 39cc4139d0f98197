//! Decides which pictures a listing by date leaves out.

use althing_capsules::{FolderPath, Found};

/// The task `photo-thumbnails` writes a small copy of each photo here.
const PROCESSED: &str = "/processed_photos/";

/// Only the part of the path below `folder` counts, so that opening a recycle bin shows its pictures.
pub(crate) fn is_clutter(folder: &FolderPath, file: &Found) -> bool {
    let path = file.path();
    let below = path.get(folder.len() - 1..).unwrap_or(path);
    althing_media_kinds::is_clutter(below)
        || file.is_placeholder()
        || (path.starts_with(PROCESSED) && !folder.starts_with(PROCESSED))
}
