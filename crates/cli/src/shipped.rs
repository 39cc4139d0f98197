//! The packages that we ship: sample programs, transforms, extensions and tasks, as sources in this binary.

use crate::{
    bundle,
    template::{self, File, SKIPPED, gather},
    values::{file_error, write_with_folders},
};
use althing_packaging::{Language, ManifestFile, Project, Tools, compile_single_file};
use althing_protocol::{Error, Result, v1};
use include_dir::{Dir, include_dir};
use std::{
    fs,
    path::{Path, PathBuf},
};

static SOURCES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/guests");
static TRANSFORMS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/transforms");
static EXTENSION_SOURCES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/extensions");
static TASK_SOURCES: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../packages/tasks");

/// The sources name the SDKs by relative paths, so they lie as deep as in a checkout.
const PACKAGES: &str = "packages";

/// The extensions for users. The other folders among their sources serve tests.
pub(crate) const EXTENSIONS: [&str; 3] = ["photos", "receipts", "vault"];

/// The tasks for users.
pub(crate) const TASKS: [&str; 1] = ["photo-thumbnails"];

/// Shipped packages of one kind, which a command installs by their names.
pub(crate) struct ShippedPackages {
    pub kind: &'static str,
    /// The folder of this kind in `packages/`, and in a bundle.
    pub folder: &'static str,
    pub names: &'static [&'static str],
    pub open: fn(&str, &Path) -> Result<Project>,
}

impl ShippedPackages {
    pub(crate) const EXTENSIONS: Self =
        Self { kind: "extension", folder: "extensions", names: &EXTENSIONS, open: open_extension };
    pub(crate) const TASKS: Self =
        Self { kind: "task", folder: "tasks", names: &TASKS, open: open_task };
    pub(crate) const PLACEMENT: Self = Self {
        kind: "placement program",
        folder: "guests",
        names: &["placement"],
        open: open_program,
    };
}

/// A shipped package.
#[derive(Clone, Debug)]
pub(crate) struct Shipped {
    /// Its folder among the sources, which has the name of the program.
    pub name: &'static str,
    pub manifest: v1::Manifest,
}

/// All shipped programs, by name.
pub(crate) fn all() -> Result<Vec<Shipped>> {
    packages_in(&SOURCES)
}

/// All shipped transforms, by name.
pub(crate) fn transforms() -> Result<Vec<Shipped>> {
    packages_in(&TRANSFORMS)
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

/// Lays the sources out below `dir`, as in the checkout that this binary was built from, and opens the
/// package `name`.
pub(crate) fn open_program(name: &str, dir: &Path) -> Result<Project> {
    Project::open(&lay_out(&SOURCES, "guests", dir)?.join(name))
}

fn open_extension(name: &str, dir: &Path) -> Result<Project> {
    Project::open(&lay_out(&EXTENSION_SOURCES, "extensions", dir)?.join(name))
}

/// Tasks use a library that lies among the transforms.
fn open_task(name: &str, dir: &Path) -> Result<Project> {
    lay_out(&TRANSFORMS, "transforms", dir)?;
    Project::open(&lay_out(&TASK_SOURCES, "tasks", dir)?.join(name))
}

/// The image of the shipped transform `name`. Without a bundle, builds the image below `dir`. Blocks.
pub(crate) fn build_transform(name: &str, tools: &Tools, dir: &Path) -> Result<Vec<u8>> {
    if let Some(image) = bundle::component("transforms", name)? {
        return Ok(image);
    }
    let sources = lay_out(&TRANSFORMS, "transforms", dir)?.join(name);
    if let Some(image) = compile_single_file(tools, &sources)? {
        return Ok(image);
    }
    let built = Project::open(&sources)?.build(tools, &dir.join("built"))?;
    fs::read(&built.component).map_err(|e| file_error(&built.component, &e))
}

/// Writes `sources` into `dir/packages/NAME`, and the SDKs and the worlds into `dir`. A file that
/// is there already keeps its time, so that nothing is built twice. Gives the folder of the sources.
pub(crate) fn lay_out(sources: &Dir<'_>, name: &str, dir: &Path) -> Result<PathBuf> {
    let (folder, mut files) = (Path::new(PACKAGES).join(name), Vec::new());
    gather(sources, &folder, &SKIPPED, &mut files);
    for language in Language::ALL {
        files.extend(template::support(Path::new(""), language)?);
    }
    for File { path, bytes } in files {
        write_with_folders(&dir.join(path), &bytes)?;
    }
    Ok(dir.join(folder))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn every_shipped_package_opens_away_from_the_checkout() {
        let dir = tempfile::tempdir().unwrap();
        let packages = all().unwrap();
        assert!(packages.len() >= 9, "{packages:?}");
        for package in packages {
            let project = open_program(package.name, dir.path()).unwrap();
            assert_eq!(project.name(), package.name);
            assert_eq!(project.manifest().package, package.manifest);
        }
        for ShippedPackages { names, open, .. } in
            [ShippedPackages::EXTENSIONS, ShippedPackages::TASKS, ShippedPackages::PLACEMENT]
        {
            for name in names {
                assert_eq!(open(name, dir.path()).unwrap().name(), *name);
            }
        }
        let sdk = fs::read_to_string(dir.path().join("sdk/rust/Cargo.toml")).unwrap();
        assert!(!sdk.contains("workspace"), "inherits from a workspace that is not there: {sdk}");
    }
}
