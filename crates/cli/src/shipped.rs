//! The packages that we ship: sample programs, transforms, extensions and tasks.

pub(crate) mod sources;

use crate::values::write_with_folders;
use althing_packaging::{ManifestFile, Project, Tools, compile_single_file};
use althing_protocol::{Error, Result, v1};
use include_dir::Dir;
use std::path::PathBuf;

/// The user-facing extensions. The others in the source tree are test fixtures.
pub(crate) const EXTENSIONS: [&str; 3] = ["photos", "receipts", "vault"];

/// The user-facing tasks.
pub(crate) const TASKS: [&str; 1] = ["photo-thumbnails"];

/// The shipped packages of one kind that can be installed by name.
pub(crate) struct ShippedPackages {
    pub kind: &'static str,
    /// Subdirectory for this kind, both in `packages/` and in a bundle.
    pub folder: &'static str,
    pub names: &'static [&'static str],
}

impl ShippedPackages {
    pub(crate) const EXTENSIONS: Self =
        Self { kind: "extension", folder: "extensions", names: &EXTENSIONS };
    pub(crate) const TASKS: Self = Self { kind: "task", folder: "tasks", names: &TASKS };
    pub(crate) const PLACEMENT: Self =
        Self { kind: "placement program", folder: "guests", names: &["placement"] };
}

/// A shipped package.
#[derive(Clone, Debug)]
pub(crate) struct Shipped {
    /// Name of the program and of its source directory.
    pub name: &'static str,
    pub manifest: v1::Manifest,
}

/// Returns all shipped programs, sorted by name.
pub(crate) fn all() -> Result<Vec<Shipped>> {
    packages_in(&sources::GUESTS)
}

/// Returns all shipped transforms, sorted by name.
pub(crate) fn transforms() -> Result<Vec<Shipped>> {
    packages_in(&sources::TRANSFORMS)
}

fn packages_in(sources: &'static Dir<'static>) -> Result<Vec<Shipped>> {
    let mut packages = Vec::new();
    for folder in sources.dirs() {
        let Some(manifest) = folder.get_file(folder.path().join("althing.toml")) else { continue };
        let name = folder.path().to_str().unwrap_or_default();
        let manifest = ManifestFile::parse(manifest.contents_utf8().unwrap_or_default())
            .map_err(|e| Error::internal(format!("package {name}: {}", e.message)))?;
        packages.push(Shipped { name, manifest: manifest.package });
    }
    packages.sort_by_key(|package| package.name);
    Ok(packages)
}

/// Returns the common build directory, which lets all packages share their dependencies.
pub(crate) fn build_folder(tools: &Tools) -> PathBuf {
    tools.dir().join("packages")
}

/// Builds the package `FOLDER/NAME` from its sources, and returns the path of `NAME.wasm`. Blocks.
pub(crate) fn build(folder: &str, name: &str, tools: &Tools) -> Result<PathBuf> {
    let dir = build_folder(tools);
    let project = sources::lay_out(&dir)?.join(folder).join(name);
    let out = dir.join("built");
    let Some(module) = compile_single_file(tools, &project)? else {
        return Ok(Project::open(&project)?.build(tools, &out)?.component);
    };
    let file = out.join(format!("{name}.wasm"));
    write_with_folders(&file, &module)?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::fs;

    #[test]
    fn every_shipped_package_opens_outside_the_checkout() {
        let dir = tempfile::tempdir().unwrap();
        let laid_out = sources::lay_out(dir.path()).unwrap();
        let open = |folder, name| Project::open(&laid_out.join(folder).join(name));
        let packages = all().unwrap();
        assert!(packages.len() >= 9, "{packages:?}");
        for package in packages {
            let project = open("guests", package.name).unwrap();
            assert_eq!(project.name(), package.name);
            assert_eq!(project.manifest().package, package.manifest);
        }
        for ShippedPackages { folder, names, .. } in
            [ShippedPackages::EXTENSIONS, ShippedPackages::TASKS, ShippedPackages::PLACEMENT]
        {
            for name in names {
                assert_eq!(open(folder, name).unwrap().name(), *name);
            }
        }
        let sdk = fs::read_to_string(dir.path().join("sdk/rust/Cargo.toml")).unwrap();
        assert!(!sdk.contains("workspace"), "inherits from a workspace that is not there: {sdk}");
    }
}
