//! Watches a project's source files for changes.

use crate::{commands::build, prelude::*};
use althing_ingest::{Touched, Watch};
use althing_packaging::Project;
use std::path::{Path, PathBuf};

/// Outside `src`, only these extensions and names trigger a rebuild, since the command's own output may be redirected
/// to a file there.
const FILE_EXTENSIONS: [&str; 7] = ["rs", "toml", "wit", "py", "js", "mjs", "ts"];
const NAMES: [&str; 2] = ["requirements.txt", "package.json"];
/// Build and test output directories, which are ignored.
const BUILD_FOLDERS: [&str; 2] = ["target", "node_modules"];

pub(in crate::commands) struct Saves {
    dir: PathBuf,
    watch: Watch,
}

impl Saves {
    /// Starts watching `project`, and prints a note.
    pub(in crate::commands) fn of(project: &Project, out: Output) -> Result<Self, Stop> {
        let dir = project.dir().to_owned();
        let watch = Watch::start(&dir, Some(build::out(project)))?;
        out.say(format!("watching {}; Ctrl-C stops", dir.display()))?;
        Ok(Self { dir, watch })
    }

    /// Waits for a source change. Returns immediately if one occurred since the last call.
    pub(in crate::commands) async fn next(&mut self) -> Result<()> {
        loop {
            let Touched::Paths(paths) = self.watch.next().await? else { return Ok(()) };
            if paths.keys().filter_map(|path| path.strip_prefix(&self.dir).ok()).any(is_source) {
                return Ok(());
            }
        }
    }
}

fn is_source(path: &Path) -> bool {
    let is_hidden = path.iter().any(|part| part.as_encoded_bytes().starts_with(b"."));
    let is_made = BUILD_FOLDERS.iter().any(|folder| path.starts_with(folder));
    let has_ending = FILE_EXTENSIONS.iter().any(|ending| path.extension() == Some(ending.as_ref()));
    let has_name = NAMES.iter().any(|name| path == Path::new(name));
    let is_in_src = path.parent().is_some_and(|parent| parent.starts_with("src"));
    !is_hidden && !is_made && (has_ending || has_name || is_in_src)
}
