//! Packs the parts of an application into one package.

use super::here;
use crate::{commands::job, package::static_files, prelude::*, values::file_error};
use althing_client::shell_word;
use althing_extensions::{Manifest, Parts};
use althing_packaging::{Built, BuiltParts, Project, Tools, read_manifest, write_if_changed};
use std::{fs, path::Path};

/// Blocks.
pub(super) fn build(project: &Project, tools: &Tools, out: &Path) -> Result<Built> {
    let BuiltParts { contract, mut app, tasks, screen_scripts } =
        project.build_parts(tools, out)?;
    if let [refusal, ..] = althing_sandbox::report(&contract).refusals.as_slice() {
        return Err(Error::invalid(format!("contract of {}: {refusal}", project.name())));
    }
    let component = out.join(format!("{}.wasm", project.name()));
    let source = project.dir().join("althing.toml");
    if let Some(folder) = read_manifest::<Manifest>(&source)?.http.and_then(|http| http.files) {
        app = static_files::attach(app, &component, &source, &folder, screen_scripts.as_deref())?;
    }
    let tasks =
        tasks.iter().map(|(name, file)| Ok((name.clone(), job::install::as_part(file, name)?)));
    write_if_changed(
        &component,
        &Parts { contract, tasks: tasks.collect::<Result<_>>()? }.attach(app)?,
    )?;
    let manifest = component.with_extension("toml");
    write_if_changed(&manifest, &fs::read(&source).map_err(|error| file_error(&source, &error))?)?;
    Ok(Built { component, manifest, is_extension: true, is_task: false, is_driver: false })
}

pub(super) fn shown(project: &Project, built: &Built) -> String {
    let folder = Some(here(project.dir())).filter(|folder| !folder.is_empty());
    fields(&[
        ("package", here(&built.component)),
        ("manifest", here(&built.manifest)),
        ("kind", "application".to_owned()),
        ("next", format!("althing deploy {}", shell_word(folder.as_deref().unwrap_or(".")))),
    ])
}
