//! `permission.toml`: written if it is missing, and read again when it changes.

use crate::{
    folder,
    limits::TOML_BYTES_MAX,
    permit::{Access, Permit},
    toml_file,
};
use parking_lot::Mutex;
use serde::Deserialize;
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};
use toml::Spanned;

/// The default file, with a section for each shipped plugin.
const SHIPPED: &str = include_str!("permission.toml");

/// The sections, by plugin name.
type Sections = BTreeMap<String, Section>;

#[derive(Debug)]
struct Section {
    /// The section's starting line number.
    line: usize,
    permit: Permit,
}

/// The permissions that are in force.
pub(crate) struct Permissions {
    path: PathBuf,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// From the last valid version of the file.
    sections: Sections,
    error: Option<String>,
    /// The file's contents at the last read.
    seen: Option<FileContent>,
    /// The contents that were last parsed.
    applied: Option<FileContent>,
}

/// The file's text, or none if there is no file.
type FileContent = Result<Option<String>, String>;

impl Permissions {
    /// Creates permissions that deny everything until the first refresh.
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path, state: Mutex::default() }
    }

    /// Reads the file. Returns whether the permissions may have changed.
    pub(crate) fn refresh(&self) -> bool {
        let found = match fs::symlink_metadata(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            _ => folder::read_text(&self.path, TOML_BYTES_MAX).map(Some),
        };
        let mut state = self.state.lock();
        // Wait for two identical reads, since the file may be briefly empty or missing while an editor saves it.
        let previous = state.seen.replace(found.clone());
        let is_settled = previous.is_none_or(|previous| previous == found);
        if !is_settled || state.applied.as_ref() == Some(&found) {
            return false;
        }
        state.applied = Some(found.clone());
        drop(state);
        let text = found.and_then(|text| text.map_or_else(|| self.write_shipped(), Ok));
        let sections = text.and_then(|text| parse(&self.path, &text));
        let mut state = self.state.lock();
        match sections {
            Ok(sections) => {
                state.sections = sections;
                state.error = None;
            }
            Err(error) => {
                let meanwhile = if state.sections.is_empty() {
                    "no plugin has any permissions"
                } else {
                    "the previous permissions apply"
                };
                let error = format!("{error} (until the file is corrected, {meanwhile})");
                tracing::error!("{error}");
                state.error = Some(error);
            }
        }
        state.error.is_none()
    }

    fn write_shipped(&self) -> Result<String, String> {
        let path = self.path.display();
        folder::write(&self.path, SHIPPED)
            .map_err(|error| format!("{path}: is missing, and cannot be written: {error}"))?;
        self.state.lock().applied = Some(Ok(Some(SHIPPED.into())));
        tracing::info!(%path, "wrote the permissions of the shipped plugins");
        Ok(SHIPPED.into())
    }

    pub(crate) fn allows(&self, plugin: &str, access: &Access) -> bool {
        self.state.lock().sections.get(plugin).is_some_and(|section| section.permit.allows(access))
    }

    pub(crate) fn of(&self, plugin: &str) -> Permit {
        self.state
            .lock()
            .sections
            .get(plugin)
            .map(|section| section.permit.clone())
            .unwrap_or_default()
    }

    /// Returns the error that prevented the file from being applied.
    pub(crate) fn error(&self) -> Option<String> {
        self.state.lock().error.clone()
    }

    /// Reports each section whose name looks like a typo for a plugin that has no section.
    pub(crate) fn notices(&self, plugins: &[&str]) -> Vec<String> {
        let state = self.state.lock();
        let is_shipped = |name: &str| SHIPPED.contains(&format!("[plugins.{name}]"));
        let mut notices = Vec::new();
        for (name, Section { line, .. }) in &state.sections {
            if plugins.contains(&name.as_str()) || is_shipped(name) {
                continue;
            }
            let without_section =
                plugins.iter().copied().filter(|plugin| !state.sections.contains_key(*plugin));
            if let Some(near) = toml_file::nearest(name, without_section) {
                let path = self.path.display();
                notices.push(format!(
                    "{path}, line {line}: no plugin is called {name}; did you mean {near}?"
                ));
            }
        }
        notices
    }
}

fn parse(path: &Path, text: &str) -> Result<Sections, String> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct File {
        #[serde(default)]
        plugins: BTreeMap<Spanned<String>, Permit>,
    }
    let file: File = toml_file::parse(path, text).map_err(|error| error.message)?;
    let mut sections = Sections::new();
    for (name, permit) in file.plugins {
        let line = toml_file::line_at(text, name.span().start);
        sections.insert(name.into_inner(), Section { line, permit });
    }
    Ok(sections)
}

#[cfg(test)]
mod tests;
