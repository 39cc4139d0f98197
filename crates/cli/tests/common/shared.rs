//! Folders of `target/` in which tests and runs share what takes long to compile.
#![allow(dead_code, reason = "not each test binary compiles a guest")]

use super::User;
use std::{fs, os::unix::fs::symlink, path::Path};

/// Compiled contracts and actors. The tests of `sandbox` and `corpus` use this folder too. All programs in Python
/// have the same interpreter, and its functions take a minute to compile.
pub(crate) const IMAGES: &str = "tmp/images";

/// Makes `link` a link to `folder` of `target/`.
pub(crate) fn share(folder: &str, link: &Path) {
    let shared = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../target").join(folder);
    fs::create_dir_all(&shared).unwrap();
    fs::create_dir_all(link.parent().unwrap()).unwrap();
    symlink(shared.canonicalize().unwrap(), link).unwrap();
}

impl User {
    /// Gives the realm [`IMAGES`] as its cache.
    pub(crate) fn share_images(&self) {
        let cache = self.path("data/realm/cache");
        if cache.exists() {
            fs::remove_dir_all(&cache).unwrap();
        }
        share(IMAGES, &cache);
    }
}
