//! A second cache, which several processes share, so that each guest is compiled once on a machine.
//!
//! It only replaces the compile step. A node still needs the guest's bytes, checks and meters them, and keeps the image
//! in its own cache.

use althing_protocol::Hash;
use std::{
    path::{Path, PathBuf},
    sync::OnceLock,
};

static FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// Makes all compilers created after this call share a cache in `folder`. Only the first call has an effect.
///
/// Nodes execute the cached code, so the folder is made inaccessible to other users.
pub fn share_compiled_guests(folder: PathBuf) {
    FOLDER.get_or_init(|| folder);
}

pub(crate) fn folder() -> Option<&'static Path> {
    FOLDER.get().map(PathBuf::as_path)
}

/// The cache key for the image of exactly these `bytes`. It must differ from any guest's hash, because an image stored
/// under such a hash counts as checked and metered.
pub(crate) fn key(bytes: &[u8]) -> Hash {
    Hash(blake3::derive_key("althing shared image v1", bytes))
}
