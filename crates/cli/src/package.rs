//! A package on disk: a component and its manifest.

pub(crate) mod bare;
pub(crate) mod extension;
pub(crate) mod handler;
pub(crate) mod static_files;

use crate::{
    signature,
    values::{file_error, file_head},
};
use althing_client::shell_word;
use althing_operations::sys::Signature;
use althing_packaging::{ManifestFile, is_extension, is_task};
use althing_protocol::{Error, Hash, ImageClaim, ProgramId, Result, limits, v1::Manifest};
use althing_wasi::Foreign;
use std::{fs, path::Path};

/// A component, with its manifest and program name.
#[derive(Clone, Debug)]
pub(crate) struct Package {
    pub program: ProgramId,
    pub manifest: Manifest,
    pub image: Vec<u8>,
    pub hash: Hash,
    /// The publisher's signature, from the file beside the component.
    pub signature: Option<Signature>,
}

impl Package {
    /// Reads a component, its manifest, and its signature if there is one. Their paths default to `FILE` with the
    /// extensions `.toml` and `.sig`. The manifest falls back to `althing.toml` beside it. `program` overrides the
    /// manifest's name.
    ///
    /// # Errors
    /// `not-found` for a missing file, `invalid` for a malformed file or a signature of a different package.
    pub(crate) fn read(
        file: &Path,
        manifest: Option<&Path>,
        program: Option<&str>,
        signature: Option<&Path>,
    ) -> Result<Self> {
        let mut package = Self::unsigned(file, manifest, program)?;
        package.signature = signature::find(file, signature, package.claim())?;
        Ok(package)
    }

    /// Reads a package, ignoring any signature.
    pub(crate) fn unsigned(
        file: &Path,
        manifest: Option<&Path>,
        program: Option<&str>,
    ) -> Result<Self> {
        if file.is_dir() {
            return Err(Error::invalid(format!(
                "{}: is a folder; give the .wasm file that `althing build` makes of it, or the top folder of an application",
                file.display()
            )));
        }
        let image = image(file)?;
        let path = match manifest {
            Some(path) => path.to_owned(),
            None => ManifestFile::beside(file)?,
        };
        let written = ManifestFile::read(&path)?;
        written.check_is_for_program()?;
        Ok(Self {
            program: program.map_or(Ok(written.name), ProgramId::new)?,
            manifest: written.package,
            hash: Hash::of(&image),
            image,
            signature: None,
        })
    }

    /// Returns an equivalent package with a different hash, by appending an unused custom section.
    pub(crate) fn with_new_hash(&self) -> Self {
        /// An empty Wasm custom section: id, size and the name `again`.
        const SECTION: &[u8] = b"\x00\x06\x05again";
        let image = [&self.image, SECTION].concat();
        Self { hash: Hash::of(&image), image, signature: None, ..self.clone() }
    }

    /// Returns the claim that a publisher signs.
    pub(crate) fn claim(&self) -> ImageClaim<'_> {
        ImageClaim {
            program: self.program.as_str(),
            image: &self.hash,
            version: &self.manifest.version,
        }
    }

    /// Reads all packages in `dir`, sorted by file name.
    ///
    /// # Errors
    /// Same as [`Package::read`], plus `not-found` if there are no packages.
    pub(crate) fn read_all(dir: &Path) -> Result<Vec<Self>> {
        let mut files = Vec::new();
        for entry in fs::read_dir(dir).map_err(|e| file_error(dir, &e))? {
            files.push(entry.map_err(|e| file_error(dir, &e))?.path());
        }
        files.retain(|file| file.extension().is_some_and(|ending| ending == "wasm"));
        files.sort();
        if files.is_empty() {
            return Err(Error::not_found(format!(
                "{}: has no packages; a package is NAME.wasm with NAME.toml beside it",
                dir.display()
            )));
        }
        files.iter().map(|file| Self::read(file, None, None, None)).collect()
    }
}

fn image(file: &Path) -> Result<Vec<u8>> {
    let image = file_head(file, limits::IMAGE_BYTES_MAX)?;
    if image.len() > limits::IMAGE_BYTES_MAX {
        let fault = format!("larger than the limit of {} bytes", limits::IMAGE_BYTES_MAX);
        return Err(Error::invalid(fault).at(file.display()));
    }
    if !image.starts_with(b"\0asm") {
        return Err(Error::invalid(format!("{}: is not a WebAssembly component", file.display())));
    }
    handler::refuse_app(file, &image, "a program")?;
    let (kind, command) = match Foreign::read(&image) {
        _ if is_extension(&image) => ("an extension".to_owned(), "extension install"),
        _ if is_task(&image) => ("a task".to_owned(), "job install"),
        Some(foreign) => (format!("a {}", foreign.kind), "inspect"),
        None => return Ok(image),
    };
    let file = shell_word(&file.to_string_lossy());
    Err(Error::invalid(format!("{file}: is {kind}, not a program; run: althing {command} {file}")))
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_protocol::Kind;

    const COMPONENT: &[u8] = b"\0asm\x0d\0\x01\0";

    #[test]
    fn reads_a_component_and_its_adjacent_manifest() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("counter.wasm");
        fs::write(&file, COMPONENT).unwrap();
        assert_eq!(Package::read(&file, None, None, None).unwrap_err().kind, Kind::NotFound);
        let manifest = "name = \"counter\"\nversion = \"1\"\n[limits]\nfuel_max = 7\n";
        fs::write(dir.path().join("althing.toml"), manifest).unwrap();
        let package = Package::read(&file, None, None, None).unwrap();
        assert_eq!(package.program.as_str(), "counter");
        assert_eq!((package.manifest.fuel_max, package.manifest.memory_bytes_max), (7, 0));
        assert_eq!(package.hash, Hash::of(COMPONENT));
        fs::write(dir.path().join("counter.toml"), "name = \"own\"").unwrap();
        assert_eq!(Package::read(&file, None, None, None).unwrap().program.as_str(), "own");
        assert_eq!(Package::read(&file, None, Some("two"), None).unwrap().program.as_str(), "two");
        assert_eq!(Package::read_all(dir.path()).unwrap().len(), 1);
    }

    #[test]
    fn errors_name_the_invalid_input() {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("x.wasm");
        fs::write(&file, COMPONENT).unwrap();
        for (text, word) in
            [("name = \"x\"\nfule = 1\n", "fule"), ("name = \"Not An Id\"", "program id")]
        {
            fs::write(dir.path().join("x.toml"), text).unwrap();
            let error = Package::read(&file, None, None, None).unwrap_err();
            assert!(error.kind == Kind::Invalid && error.message.contains(word), "{error}");
        }
        fs::write(&file, "text").unwrap();
        assert_eq!(Package::read(&file, None, None, None).unwrap_err().kind, Kind::Invalid);
    }
}
