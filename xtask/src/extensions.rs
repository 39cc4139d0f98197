//! The extensions: `target/extensions/NAME.wasm` is made of `extensions/NAME`.

use crate::{Result, guests};
use std::path::{Path, PathBuf};

/// Builds all extensions. They lie apart from the guests, because nodes deploy that whole folder.
pub(crate) fn build(althing: &Path) -> Result<Vec<PathBuf>> {
    let out = guests::out_beside("extensions")?;
    let projects = guests::projects_in("extensions")?;
    projects.iter().map(|project| guests::package(althing, project, &out)).collect()
}
