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

/// The file that a machine gets: a section for each shipped plugin.
const SHIPPED: &str = include_str!("permission.toml");

/// The sections by the names of their plugins, each with the number of its first line.
type Sections = BTreeMap<String, (usize, Permit)>;

/// The permissions that are in force.
pub(crate) struct Permissions {
    path: PathBuf,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// Those of the last file that had no mistake.
    sections: Sections,
    error: Option<String>,
    /// What the last look found, and what was last taken.
    seen: Option<Found>,
    taken: Option<Found>,
}

/// The file's text, or none if there is no file.
type Found = Result<Option<String>, String>;

impl Permissions {
    /// Nothing is allowed before the first look.
    pub(crate) fn new(path: PathBuf) -> Self {
        Self { path, state: Mutex::default() }
    }

    /// Reads the file. Returns whether other permissions may be in force now.
    pub(crate) fn look(&self) -> bool {
        let found = match fs::symlink_metadata(&self.path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            _ => folder::read_text(&self.path, TOML_BYTES_MAX).map(Some),
        };
        let mut state = self.state.lock();
        // While an editor saves, the file is empty or missing for a moment.
        let is_settled = state.seen.replace(found.clone()).is_none_or(|seen| seen == found);
        if !is_settled || state.taken.replace(found.clone()).as_ref() == Some(&found) {
            return false;
        }
        drop(state);
        let text = found.and_then(|text| text.map_or_else(|| self.write_shipped(), Ok));
        let sections = text.and_then(|text| parse(&self.path, &text));
        let mut state = self.state.lock();
        match sections {
            Ok(sections) => (state.sections, state.error) = (sections, None),
            Err(error) => {
                let meanwhile = match state.sections.is_empty() {
                    true => "no plugin has a permission",
                    false => "the earlier permissions hold",
                };
                let stop = if error.ends_with('?') { "" } else { "." };
                let error = format!("{error}{stop} Until the file is corrected, {meanwhile}");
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
        self.state.lock().taken = Some(Ok(Some(SHIPPED.into())));
        tracing::info!(%path, "wrote the permissions of the shipped plugins");
        Ok(SHIPPED.into())
    }

    pub(crate) fn allows(&self, plugin: &str, access: &Access) -> bool {
        self.state.lock().sections.get(plugin).is_some_and(|(_, permit)| permit.allows(access))
    }

    pub(crate) fn of(&self, plugin: &str) -> Permit {
        self.state.lock().sections.get(plugin).map(|(_, permit)| permit.clone()).unwrap_or_default()
    }

    /// Why the file is not in force.
    pub(crate) fn error(&self) -> Option<String> {
        self.state.lock().error.clone()
    }

    /// Tells the owner of sections whose name is nearly that of a plugin without a section.
    pub(crate) fn notices(&self, plugins: &[&str]) -> Vec<String> {
        let state = self.state.lock();
        let is_shipped = |name: &str| SHIPPED.contains(&format!("[plugins.{name}]"));
        let is_spare = |name: &String| !plugins.contains(&name.as_str()) && !is_shipped(name);
        let notice = |(name, (line, _)): (&String, &(usize, Permit))| {
            let bare = plugins.iter().copied().filter(|name| !state.sections.contains_key(*name));
            let near = toml_file::nearest(name, bare)?;
            let path = self.path.display();
            Some(format!("{path}, line {line}: no plugin is called {name}; did you mean {near}?"))
        };
        state.sections.iter().filter(|(name, _)| is_spare(name)).filter_map(notice).collect()
    }
}

fn parse(path: &Path, text: &str) -> Result<Sections, String> {
    #[derive(Deserialize)]
    #[serde(deny_unknown_fields)]
    struct File {
        #[serde(default)]
        plugins: BTreeMap<Spanned<String>, Permit>,
    }
    let section = |(name, permit): (Spanned<String>, Permit)| {
        let line = toml_file::line_at(text, name.span().start);
        (name.into_inner(), (line, permit))
    };
    Ok(toml_file::parse::<File>(path, text)?.plugins.into_iter().map(section).collect())
}

#[cfg(test)]
mod tests;
