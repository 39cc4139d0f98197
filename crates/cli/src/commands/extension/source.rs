//! From a word on the command line to a package.

use crate::{
    commands::{
        build::{build, build_into, tools},
        packages::FOLDER,
    },
    context::Context,
    package::extension::Package,
    shipped,
    signature::Signature,
};
use althing_packaging::Project;
use althing_protocol::{Error, Result};
use std::path::{Path, PathBuf};

/// The files beside a component, as for `althing deploy`.
#[derive(Debug, Default, clap::Args)]
pub(super) struct Files {
    /// The package's manifest [default: the component with the ending .toml]
    #[arg(long, value_name = "FILE")]
    manifest: Option<PathBuf>,
    /// A publisher's signature [default: the component with the ending .sig, if it is there]
    #[arg(long, value_name = "FILE")]
    signature: Option<PathBuf>,
    /// Install it under this name, whatever name the manifest gives
    #[arg(long = "as", value_name = "NAME")]
    name: Option<String>,
}

impl Files {
    /// The package that `source` names. Sources are built first.
    pub(super) async fn package(&self, context: &Context, source: &Path) -> Result<Package> {
        let file = component(context, source).await?;
        let mut package = Package::unsigned(&file, self.manifest.as_deref(), self.name.as_deref())?;
        package.signature = Signature::find(&file, self.signature.as_deref(), package.claim())?;
        Ok(package)
    }
}

/// A shipped name comes first: a folder `receipts` likely holds pictures, and a build runs the code of a project.
async fn component(context: &Context, source: &Path) -> Result<PathBuf> {
    let shipped = shipped::EXTENSIONS;
    if let Some(name) = shipped.iter().find(|name| source.as_os_str() == **name) {
        if Project::open(source).is_ok() {
            context.out.note(&format!(
                "{name} is the shipped extension; for your project, write ./{name}"
            ));
        }
        context.out.note(&format!("{name}: building; the first build takes some minutes"));
        let tools = tools()?.locked();
        let dir = tools.dir().join(FOLDER);
        let project = shipped::open_extension(name, &dir)?;
        return Ok(build_into(&project, tools, dir.join("built")).await?.component);
    }
    if source.is_dir() {
        return Ok(build(&Project::open(source)?).await?.component);
    }
    if matches!(source.try_exists(), Ok(false)) {
        return Err(Error::not_found(format!(
            "{}: is not there; name a .wasm file, the folder of a project, or a shipped extension: {}",
            source.display(),
            shipped.join(", ")
        )));
    }
    Ok(source.to_owned())
}
