//! The sources of `packages/`, embedded so that they build outside a checkout.

use crate::{
    template::{self, File, SKIPPED, gather},
    values::{unless_missing, write_with_folders},
};
use althing_packaging::Language;
use althing_protocol::Result;
use include_dir::{Dir, include_dir};
use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};
use walkdir::{DirEntry, WalkDir};

pub(crate) static GUESTS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/guests");
pub(crate) static PLUGINS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/plugins");
pub(crate) static TRANSFORMS: Dir<'_> =
    include_dir!("$CARGO_MANIFEST_DIR/../../packages/transforms");
static EXTENSIONS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/extensions");
static TASKS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/tasks");

static FOLDERS: [(&str, &Dir<'_>); 5] = [
    ("extensions", &EXTENSIONS),
    ("guests", &GUESTS),
    ("plugins", &PLUGINS),
    ("tasks", &TASKS),
    ("transforms", &TRANSFORMS),
];
const WORKSPACE: [(&str, &[u8]); 2] = [
    ("Cargo.toml", include_bytes!("../../../../packages/Cargo.toml")),
    ("Cargo.lock", include_bytes!("../../../../packages/Cargo.lock")),
];

/// The layout mirrors a checkout, because the sources refer to the SDKs by relative path.
const PACKAGES: &str = "packages";

/// Whether `packages/FOLDER/NAME` is a project.
pub(crate) fn has_project(folder: &str, name: &str) -> bool {
    let manifest = Path::new(name).join("althing.toml");
    !name.contains('/')
        && FOLDERS.iter().any(|(known, sources)| *known == folder && sources.contains(&manifest))
}

/// Extracts the packages, SDKs and WIT worlds into `dir`, and returns the packages directory. Unchanged files keep
/// their mtime to avoid rebuilds.
pub(crate) fn lay_out(dir: &Path) -> Result<PathBuf> {
    let packages = dir.join(PACKAGES);
    let mut files = Vec::new();
    for (name, bytes) in WORKSPACE {
        files.push(File { path: packages.join(name), bytes: bytes.to_vec() });
    }
    for (folder, sources) in FOLDERS {
        gather(sources, &packages.join(folder), &SKIPPED, &mut files);
    }
    for language in Language::ALL {
        files.extend(template::support(dir, language)?);
    }
    remove_outdated(dir, &files)?;
    for File { path, bytes } in files {
        write_with_folders(&path, &bytes)?;
    }
    Ok(packages)
}

/// Removes source files left by another version, since cargo could mistake a stale manifest for the workspace.
fn remove_outdated(dir: &Path, current: &[File]) -> Result<()> {
    let current: BTreeSet<&Path> = current.iter().map(|file| file.path.as_path()).collect();
    // Skip hidden files, which are temporary files of a concurrent build.
    let is_source = |entry: &DirEntry| {
        let name = entry.file_name().to_string_lossy();
        !name.starts_with('.') && !SKIPPED.contains(&name.as_ref())
    };
    for folder in [PACKAGES, "sdk/js", "sdk/python", "sdk/rust", "wit"] {
        let entries = WalkDir::new(dir.join(folder)).follow_root_links(false).into_iter();
        for entry in entries.filter_entry(is_source).flatten() {
            if entry.file_type().is_file() && !current.contains(entry.path()) {
                unless_missing(entry.path(), fs::remove_file(entry.path()))?;
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stale_sources_are_removed_but_build_output_is_kept() -> Result<()> {
        let dir = tempfile::tempdir().unwrap();
        let old_workspace = dir.path().join("packages/guests/Cargo.toml");
        let component = dir.path().join("built/counter.wasm");
        write_with_folders(&old_workspace, b"[workspace]")?;
        write_with_folders(&component, b"")?;
        assert!(lay_out(dir.path())?.join("guests/counter/Cargo.toml").exists());
        assert!(!old_workspace.exists());
        assert!(component.exists());
        Ok(())
    }
}
