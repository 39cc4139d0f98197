//! Resolves a command-line argument to a package.

use crate::{
    commands::{build::component, inspect},
    package::extension::Package,
    prelude::*,
    shipped::ShippedPackages,
    signature,
};
use althing_context::container::is_in_container;
use althing_packaging::{Project, WebHandler};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// Overrides for a component's manifest, signature and name, as in `althing deploy`.
#[derive(Debug, Default, clap::Args)]
pub(in crate::commands) struct Files {
    /// The package's manifest [default: the component with the extension .toml]
    #[arg(long, value_name = "FILE")]
    pub manifest: Option<PathBuf>,
    /// A publisher's signature [default: the component with the extension .sig, if it exists]
    #[arg(long, value_name = "FILE")]
    pub signature: Option<PathBuf>,
    /// Install under this name, overriding the manifest or the file's name
    #[arg(long = "as", visible_alias = "name", value_name = "NAME")]
    pub name: Option<String>,
}

impl Files {
    /// Resolves `source` to a package, building it if needed.
    pub(super) async fn package(&self, out: Output, source: &Path) -> Result<Package> {
        self.read(out, source).await.map_err(|error| explain_missing(error, source))
    }

    async fn read(&self, out: Output, source: &Path) -> Result<Package> {
        let file = match prebuilt_app(source) {
            Some(file) => file,
            None => component(out, ShippedPackages::EXTENSIONS, source).await?,
        };
        let mut package = Package::unsigned(&file, self.manifest.as_deref(), self.name.as_deref())?;
        if let Some(folder) = &package.packed_folder {
            out.note(&format!("the app serves the files in {} to its visitors", folder.display()));
        }
        package.signature = signature::find(&file, self.signature.as_deref(), package.claim())?;
        Ok(package)
    }
}

/// Adds the remedy for a package that was piped in, or that lies outside the command's container.
fn explain_missing(mut error: Error, source: &Path) -> Error {
    let is_piped = matches!(source.to_str(), Some("-" | "/dev/stdin"));
    if error.kind == Kind::NotFound && (is_piped || is_in_container()) {
        error.message += ". A package has several files, so it cannot be piped in. If the node is in a container, \
                          run this command outside it with an owner's token: see \"Install an app\" in \
                          docs/operate/container.md";
    }
    error
}

/// Finds the only standard web app in a folder that has a manifest, but is no project that we can build.
fn prebuilt_app(dir: &Path) -> Option<PathBuf> {
    let is_shipped = ShippedPackages::EXTENSIONS.names.iter().any(|name| dir.as_os_str() == *name);
    if is_shipped || !dir.join("althing.toml").is_file() || Project::open(dir).is_ok() {
        return None;
    }
    let is_app = |file: &PathBuf| {
        let handler = inspect::image(file).ok().and_then(|image| WebHandler::read(&image));
        handler.is_some_and(|handler| handler.is_foreign())
    };
    let files = fs::read_dir(dir).ok()?.flatten().map(|entry| entry.path());
    let mut apps =
        files.filter(|file| file.extension().is_some_and(|it| it == "wasm")).filter(is_app);
    apps.next().filter(|_| apps.next().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::package::handler::tests::standard;

    #[test]
    fn a_folder_with_a_manifest_stands_for_its_only_app() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("one.wasm");
        fs::write(&file, standard()).unwrap();
        assert_eq!(prebuilt_app(dir.path()), None);
        fs::write(dir.path().join("althing.toml"), "name = 'shop'\n[http]").unwrap();
        assert_eq!(prebuilt_app(dir.path()), Some(file));
        fs::write(dir.path().join("two.wasm"), standard()).unwrap();
        assert_eq!(prebuilt_app(dir.path()), None);
    }

    #[test]
    fn a_piped_package_points_to_the_manual() {
        for source in ["-", "/dev/stdin"] {
            let error = explain_missing(Error::not_found("not found"), Path::new(source));
            assert!(error.message.contains("container.md"), "{error}");
        }
    }
}
