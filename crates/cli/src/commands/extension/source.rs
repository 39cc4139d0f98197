//! Resolves a command-line argument to a package.

use crate::{
    commands::build::component, package::extension::Package, prelude::*, shipped::ShippedPackages,
    signature,
};
use std::path::{Path, PathBuf};

/// Overrides for a component's manifest, signature and name, as in `althing deploy`.
#[derive(Debug, Default, clap::Args)]
pub(super) struct Files {
    /// The package's manifest [default: the component with the extension .toml]
    #[arg(long, value_name = "FILE")]
    pub manifest: Option<PathBuf>,
    /// A publisher's signature [default: the component with the extension .sig, if it exists]
    #[arg(long, value_name = "FILE")]
    pub signature: Option<PathBuf>,
    /// Install under this name, overriding the manifest
    #[arg(long = "as", value_name = "NAME")]
    pub name: Option<String>,
}

impl Files {
    /// Resolves `source` to a package, building it if needed.
    pub(super) async fn package(&self, out: Output, source: &Path) -> Result<Package> {
        let file = component(out, ShippedPackages::EXTENSIONS, source).await?;
        let mut package = Package::unsigned(&file, self.manifest.as_deref(), self.name.as_deref())?;
        package.signature = signature::find(&file, self.signature.as_deref(), package.claim())?;
        Ok(package)
    }
}
