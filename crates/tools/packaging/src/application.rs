//! A project that is an application: one manifest and one copy of the SDK, with each part in a folder of its own.

use crate::{ManifestFile, Project, Tools, is_extension, is_task, screen};
use althing_protocol::{Error, ProgramId, Result, file_error, if_exists};
use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};
use wasm_encoder::{
    Component, ComponentExportKind, ComponentExportSection, ComponentInstanceSection,
};

pub(crate) const CONTRACT: &str = "contract";
pub(crate) const EXTENSION: &str = "extension";
/// Has a folder for each task, named after its job type.
pub(crate) const TASKS: &str = "tasks";

/// The parts of an application that are compiled.
pub(crate) struct Parts {
    contract: Project,
    extension: Option<Project>,
    tasks: BTreeMap<String, Project>,
}

impl Parts {
    pub(crate) fn all(&self) -> impl Iterator<Item = &Project> {
        [&self.contract].into_iter().chain(&self.extension).chain(self.tasks.values())
    }
}

/// The built parts of an application, from which its package is made.
pub struct BuiltParts {
    /// The contract's component.
    pub contract: Vec<u8>,
    /// The extension's component, or one that does nothing.
    pub app: Vec<u8>,
    /// The file of each task, by job type.
    pub tasks: BTreeMap<String, PathBuf>,
    /// The folder with the JavaScript for the screen's TypeScript files, if it has a screen.
    pub screen_scripts: Option<PathBuf>,
}

impl Project {
    pub(crate) fn parts(&self) -> Result<Parts> {
        let part = |dir: PathBuf, suffix: &str| {
            let name = ProgramId::new(format!("{}-{suffix}", self.name()))?;
            let http = self.manifest().http.clone().filter(|_| suffix == EXTENSION);
            self.part(
                dir,
                ManifestFile { name, http, is_application: false, ..self.manifest().clone() },
            )
        };
        let extension = Some(self.dir().join(EXTENSION)).filter(|dir| dir.is_dir());
        let mut tasks = BTreeMap::new();
        for name in self.task_names()? {
            let task = part(self.dir().join(TASKS).join(&name), &format!("task-{name}"))?;
            tasks.insert(name, task);
        }
        Ok(Parts {
            contract: part(self.dir().join(CONTRACT), CONTRACT)?,
            extension: extension.map(|dir| part(dir, EXTENSION)).transpose()?,
            tasks,
        })
    }

    /// The job types of an application's tasks.
    ///
    /// # Errors
    /// `invalid` for a folder whose name no job type can have.
    pub fn task_names(&self) -> Result<Vec<String>> {
        let folder = self.dir().join(TASKS);
        let failed = |error| file_error(&folder, &error);
        let mut names = Vec::new();
        for entry in if_exists(fs::read_dir(&folder)).map_err(failed)?.into_iter().flatten() {
            let path = entry.map_err(failed)?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            if path.is_dir() && !name.starts_with('.') {
                names.push(
                    ProgramId::new(name).map_err(|error| error.at(path.display()))?.to_string(),
                );
            }
        }
        Ok(names)
    }

    /// Builds each part of an application into the directory `out`, and checks the screen against the contract.
    ///
    /// # Errors
    /// As [`Project::build`].
    pub fn build_parts(&self, tools: &Tools, out: &Path) -> Result<BuiltParts> {
        let Parts { contract, extension, tasks } = self.parts()?;
        let build = |part: &Project, kind: &str, is_of_kind: fn(&[u8]) -> bool| {
            let file = part.compile(tools, out)?;
            let image = fs::read(&file).map_err(|error| file_error(&file, &error))?;
            if !is_of_kind(&image) {
                return Err(Error::invalid(format!(
                    "{}: is not {kind}; see the project's README",
                    part.dir().display()
                )));
            }
            Ok((file, image))
        };
        let (file, contract) =
            build(&contract, "a contract", |image| screen::description(image).is_some())?;
        let screen_scripts = screen::compile(self, tools, file.parent().unwrap_or(out), &contract)?;
        let app = extension.map(|part| build(&part, "an extension", is_extension)).transpose()?;
        let tasks =
            tasks.into_iter().map(|(name, part)| Ok((name, build(&part, "a task", is_task)?.0)));
        Ok(BuiltParts {
            contract,
            app: app.map_or_else(empty_extension, |(_, image)| image),
            tasks: tasks.collect::<Result<_>>()?,
            screen_scripts,
        })
    }
}

/// An extension without any function, which carries the other parts.
fn empty_extension() -> Vec<u8> {
    let mut instances = ComponentInstanceSection::new();
    instances.export_items::<&str, _>([]);
    let mut exports = ComponentExportSection::new();
    exports.export("althing:extension/start@1.0.0", ComponentExportKind::Instance, 0, None);
    let mut component = Component::new();
    component.section(&instances).section(&exports);
    component.finish()
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_empty_extension_is_a_valid_one() {
        let plugin = crate::Plugin::read(&super::empty_extension()).unwrap();
        assert!(plugin.is_extension() && plugin.refusals.is_empty(), "{:?}", plugin.refusals);
    }
}
