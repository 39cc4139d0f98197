//! Extension packages, which are laid out like program packages but use a different manifest format.

use super::{bare, handler, static_files};
use crate::{output::printable_lines, values::Source};
use althing_extensions::{Manifest, StaticFiles};
use althing_operations::sys::Signature;
use althing_packaging::{ManifestFile, Plugin, WebHandler, read_manifest};
use althing_protocol::{Error, Hash, ImageClaim, Result, limits::IMAGE_BYTES_MAX};
use std::path::{Path, PathBuf};

/// An extension's component and manifest.
#[derive(Debug, PartialEq)]
pub(crate) struct Package {
    pub manifest: Manifest,
    pub image: Vec<u8>,
    pub hash: Hash,
    pub signature: Option<Signature>,
    pub origin: Origin,
    /// The folder whose files were added to the component when it was read.
    pub packed_folder: Option<PathBuf>,
}

/// Where a package's manifest comes from.
#[derive(Debug, PartialEq)]
pub(crate) enum Origin {
    /// It was read from this file.
    File(PathBuf),
    /// It is made up, and named after the component's file.
    FileName,
    /// It is made up, with a name that the user chose.
    ChosenName,
}

impl Package {
    /// Reads a component and its manifest, which is beside it by default. `name` overrides the manifest's name.
    /// A standard web app needs no manifest.
    ///
    /// # Errors
    /// Returns `not-found` for a missing file and `invalid` for a malformed one.
    pub(crate) fn unsigned(
        file: &Path,
        manifest: Option<&Path>,
        name: Option<&str>,
    ) -> Result<Self> {
        let mut image = Source::File(file.display().to_string()).read(IMAGE_BYTES_MAX)?;
        let handler = WebHandler::read(&image);
        match &handler {
            Some(handler) => check_handler(file, &image, handler)?,
            None => check(file, &image)?,
        }
        let is_foreign = handler.is_some_and(|handler| handler.is_foreign());
        let path = manifest.map_or_else(|| ManifestFile::beside(file), |path| Ok(path.to_owned()));
        let origin = match path {
            Ok(path) => Origin::File(path),
            Err(missing) if !is_foreign => return Err(missing),
            Err(_) if name.is_some() => Origin::ChosenName,
            Err(_) => Origin::FileName,
        };
        let mut manifest = match &origin {
            Origin::File(path) if is_foreign => read_app_manifest(path, file)?,
            Origin::File(path) => read_manifest(path)?,
            Origin::FileName | Origin::ChosenName => bare::manifest(file, name)?,
        };
        if let Some(name) = name {
            name.clone_into(&mut manifest.name);
        }
        manifest.check()?;
        let mut packed_folder = None;
        if let Origin::File(path) = &origin
            && let Some(folder) = manifest.http.as_ref().and_then(|http| http.files.as_ref())
            && !has_static_files(&image)?
        {
            image = static_files::attach(image, file, path, folder, None)?;
            packed_folder = Some(path.with_file_name(folder));
        }
        let hash = Hash::of(&image);
        Ok(Self { manifest, hash, image, signature: None, origin, packed_folder })
    }

    /// Whether the component came without a manifest.
    pub(crate) fn is_bare(&self) -> bool {
        !matches!(self.origin, Origin::File(_))
    }

    /// Returns the claim that a publisher signs.
    pub(crate) fn claim(&self) -> ImageClaim<'_> {
        let Manifest { name, version, .. } = &self.manifest;
        ImageClaim { program: name, image: &self.hash, version }
    }
}

/// Requires `[http]`, since a manifest without it may belong to another project in the same folder.
fn read_app_manifest(path: &Path, component: &Path) -> Result<Manifest> {
    let manifest: Manifest = read_manifest(path)?;
    if manifest.http.is_none() {
        return Err(Error::invalid(format!(
            "manifest {}: has no [http] table, but {} is a web app; add the line [http], or move the \
             component if this is not its manifest",
            path.display(),
            component.display()
        )));
    }
    Ok(manifest)
}

/// Whether the files are in the component already, as after `althing build`.
fn has_static_files(image: &[u8]) -> Result<bool> {
    let (_, files) = StaticFiles::detach(image.to_vec())?;
    Ok(!files.is_empty())
}

fn check_handler(file: &Path, image: &[u8], handler: &WebHandler) -> Result<()> {
    let refusals = handler::refusals(handler, image);
    if refusals.is_empty() {
        return Ok(());
    }
    let reasons = printable_lines(&refusals.join("\n  "));
    Err(Error::invalid(format!(
        "{} is a web app that cannot run here:\n  {reasons}",
        file.display()
    )))
}

fn check(file: &Path, image: &[u8]) -> Result<()> {
    let fault = match Plugin::read(image).filter(Plugin::is_extension) {
        Some(plugin) if plugin.refusals.is_empty() => return Ok(()),
        Some(plugin) => plugin.refusals.join("; "),
        None if image.starts_with(b"\0asm\x01") => {
            "is a core module without `plugin_init`; export that, or use althing-sdk; a web app \
             must be a component, which Rust builds with `--target wasm32-wasip2`"
                .to_owned()
        }
        None if althing_sandbox::report(image).kind.is_some() => {
            "is a program, not an extension; use `althing deploy`".to_owned()
        }
        None => {
            "is not an extension, or is damaged; `althing inspect` shows its contents".to_owned()
        }
    };
    Err(Error::invalid(format!("{}: {fault}", file.display())))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{signature, values::write_with_folders};
    use althing_protocol::SecretKey;

    const MANIFEST: &[u8] = b"name = 'shop'\n[http]\nfiles = 'public'";

    #[test]
    fn a_signature_covers_the_static_files() {
        let dir = tempfile::tempdir().unwrap();
        let write =
            |name: &str, bytes: &[u8]| write_with_folders(&dir.path().join(name), bytes).unwrap();
        let read = |name: &str| Package::unsigned(&dir.path().join(name), None, None).unwrap();
        write("app.wasm", &handler::tests::standard());
        write("althing.toml", MANIFEST);
        write("public/index.html", b"one");
        let package = read("app.wasm");
        let signed = dir.path().join("app.sig");
        signature::write(&signed, &SecretKey::from_seed(&[1; 32]), package.claim()).unwrap();
        let verifies = |name: &str| signature::read(&signed, read(name).claim()).is_ok();
        assert!(verifies("app.wasm"));
        write("public/index.html", b"two");
        assert!(!verifies("app.wasm"));

        write("build/shop.wasm", &package.image);
        write("build/shop.toml", MANIFEST);
        assert!(verifies("build/shop.wasm"), "a built package needs no folder");
    }

    #[test]
    fn an_app_does_not_take_the_manifest_of_another_project() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("hello.wasm");
        write_with_folders(&file, &handler::tests::standard()).unwrap();
        assert!(Package::unsigned(&file, None, None).unwrap().is_bare());
        write_with_folders(&dir.path().join("althing.toml"), b"name = 'notes'").unwrap();
        let error = Package::unsigned(&file, None, None).unwrap_err();
        assert!(error.message.contains("has no [http]"), "{error}");
    }
}
