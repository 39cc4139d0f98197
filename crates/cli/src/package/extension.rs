//! Extension packages, which are laid out like program packages but use a different manifest format.

use crate::values::Source;
use althing_extensions::Manifest;
use althing_operations::sys::Signature;
use althing_packaging::{Plugin, read_manifest};
use althing_protocol::{Error, Hash, ImageClaim, Result, limits::IMAGE_BYTES_MAX};
use std::path::Path;

/// An extension's component and manifest.
#[derive(Debug, PartialEq)]
pub(crate) struct Package {
    pub manifest: Manifest,
    pub image: Vec<u8>,
    pub hash: Hash,
    pub signature: Option<Signature>,
}

impl Package {
    /// Reads a component and its manifest, which is beside it by default. `name` overrides the manifest's name.
    ///
    /// # Errors
    /// Returns `not-found` for a missing file and `invalid` for a malformed one.
    pub(crate) fn unsigned(
        file: &Path,
        manifest: Option<&Path>,
        name: Option<&str>,
    ) -> Result<Self> {
        let image = Source::File(file.display().to_string()).read(IMAGE_BYTES_MAX)?;
        check(file, &image)?;
        let mut manifest: Manifest = match manifest {
            Some(path) => read_manifest(path)?,
            None => read_manifest(&althing_packaging::ManifestFile::beside(file)?)?,
        };
        if let Some(name) = name {
            name.clone_into(&mut manifest.name);
        }
        manifest.check()?;
        Ok(Self { manifest, hash: Hash::of(&image), image, signature: None })
    }

    /// Returns the claim that a publisher signs.
    pub(crate) fn claim(&self) -> ImageClaim<'_> {
        let Manifest { name, version, .. } = &self.manifest;
        ImageClaim { program: name, image: &self.hash, version }
    }
}

fn check(file: &Path, image: &[u8]) -> Result<()> {
    let fault = match Plugin::read(image).filter(Plugin::is_extension) {
        Some(plugin) if plugin.refusals.is_empty() => return Ok(()),
        Some(plugin) => plugin.refusals.join("; "),
        None if image.starts_with(b"\0asm\x01") => {
            "is a core module without `plugin_init`; export that, or use althing-sdk".to_owned()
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
