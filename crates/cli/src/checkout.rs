//! The checkout that this binary was built from.

use std::{
    env,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
};

/// Returns the checkout's root if the current user owns it. On another machine, the same path may hold untrusted files.
pub(crate) fn root() -> Option<&'static Path> {
    let checkout = Path::new(env!("CARGO_MANIFEST_DIR")).parent()?.parent()?;
    let manifest = checkout.join("crates/models/Cargo.toml").metadata().ok()?;
    (manifest.uid() == rustix::process::geteuid().as_raw()).then_some(checkout)
}

/// Returns the tools directory of `cargo xtask`, or `None` if this binary was installed or copied elsewhere.
pub(crate) fn tools() -> Option<PathBuf> {
    root().filter(|_| is_of_cargo(&own_folder())).map(|root| root.join("target/tools"))
}

/// The folder that holds this binary.
pub(crate) fn own_folder() -> PathBuf {
    let mut folder = env::current_exe().unwrap_or_default();
    folder.pop();
    folder
}

/// Whether cargo builds into `folder`.
pub(crate) fn is_of_cargo(folder: &Path) -> bool {
    folder.join(".cargo-lock").exists()
}
