//! Watches a project's sources and static files, and whatever else its last build has read.

use crate::{commands::build, prelude::*};
use althing_ingest::{Reach, Touched, Watch};
use althing_packaging::{Project, is_modified_since};
use std::{
    fs,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// Outside `src`, only these extensions and names count as sources, since the command's own output may be redirected
/// to a file there.
const FILE_EXTENSIONS: [&str; 7] = ["rs", "toml", "wit", "py", "js", "mjs", "ts"];
const NAMES: [&str; 2] = ["requirements.txt", "package.json"];
/// Build and test output directories, which are ignored.
const BUILD_FOLDERS: [&str; 2] = ["target", "node_modules"];
/// Other inputs are polled, because they may be anywhere, behind links, or missing.
const POLL_INTERVAL: Duration = Duration::from_millis(300);

pub(in crate::commands) struct Saves {
    dir: PathBuf,
    watch: Watch,
    build_start: SystemTime,
    has_failed: bool,
}

impl Saves {
    /// Starts watching `project`, and prints a note.
    pub(in crate::commands) fn of(project: &Project, out: Output) -> Result<Self, Stop> {
        let dir = project.dir().to_owned();
        let watch = Watch::start(&dir, Some(build::out(project)))?;
        out.say(format!("watching {}; Ctrl-C stops", dir.display()))?;
        Ok(Self { dir, watch, build_start: SystemTime::now(), has_failed: false })
    }

    /// Makes any new file count as the next change, because the failed build may have missed it.
    pub(in crate::commands) fn note_failed_build(&mut self) {
        self.has_failed = true;
    }

    /// Waits for a change. Returns immediately if one occurred since the last call.
    pub(in crate::commands) async fn next(&mut self) -> Result<()> {
        let others = self.other_inputs();
        let modified = until_modified(&others, self.build_start);
        tokio::select! {
            saved = self.until_saved() => saved?,
            () = modified => {}
        }
        self.build_start = SystemTime::now();
        self.has_failed = false;
        Ok(())
    }

    async fn until_saved(&mut self) -> Result<()> {
        let static_folder = Project::open(&self.dir).ok().and_then(|it| it.static_folder());
        loop {
            let Touched::Paths(paths) = self.watch.next().await? else { return Ok(()) };
            for (path, reach) in &paths {
                let Ok(relative) = path.strip_prefix(&self.dir) else { continue };
                let is_new = *reach == Reach::Below && !is_ignored(relative);
                let is_static =
                    static_folder.as_ref().is_some_and(|it| is_served(it, path, *reach));
                if is_source(relative) || is_static || (self.has_failed && is_new) {
                    return Ok(());
                }
            }
        }
    }

    /// Returns the inputs of the last build that are not watched as sources.
    fn other_inputs(&self) -> Vec<PathBuf> {
        // The project may have been renamed. If it cannot be opened, only a change of its sources helps.
        let Ok(project) = Project::open(&self.dir) else { return Vec::new() };
        let is_watched = |real: PathBuf| real.strip_prefix(&self.dir).is_ok_and(is_source);
        let mut inputs = project.inputs(&build::out(&project));
        inputs.retain(|path| !path.canonicalize().is_ok_and(is_watched));
        inputs
    }
}

/// Waits until one of `paths` has been modified since `start`, or appears or disappears.
async fn until_modified(paths: &[PathBuf], start: SystemTime) {
    let times = || paths.iter().map(|path| fs::metadata(path).and_then(|it| it.modified()).ok());
    let first: Vec<_> = times().collect();
    if paths.iter().any(|path| is_modified_since(path, start)) {
        return;
    }
    while times().eq(first.iter().copied()) {
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn is_hidden(path: &Path) -> bool {
    path.iter().any(|part| part.as_encoded_bytes().starts_with(b"."))
}

fn is_ignored(path: &Path) -> bool {
    is_hidden(path) || BUILD_FOLDERS.iter().any(|folder| path.starts_with(folder))
}

/// Whether a change at `path` affects the static files in `folder`.
fn is_served(folder: &Path, path: &Path, reach: Reach) -> bool {
    match path.strip_prefix(folder) {
        // A folder is also touched when an editor creates its hidden swap file there.
        Ok(name) => !is_hidden(name) && (reach == Reach::Below || !path.is_dir()),
        Err(_) => reach == Reach::Below && folder.starts_with(path),
    }
}

fn is_source(path: &Path) -> bool {
    let has_ending = FILE_EXTENSIONS.iter().any(|ending| path.extension() == Some(ending.as_ref()));
    let has_name = NAMES.iter().any(|name| path == Path::new(name));
    let is_in_src = path.parent().is_some_and(|parent| parent.starts_with("src"));
    !is_ignored(path) && (has_ending || has_name || is_in_src)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn visible_static_files_count_as_saves() {
        let dir = tempfile::tempdir().unwrap();
        let folder = dir.path().join("web/public");
        fs::create_dir_all(&folder).unwrap();
        let counts = |name: &str, reach| is_served(&folder, &dir.path().join(name), reach);
        assert!(counts("web/public/css/a.css", Reach::Alone));
        assert!(counts("web/public", Reach::Below) && counts("web", Reach::Below));
        assert!(!counts("web/public/.a.swp", Reach::Below) && !counts("web/public", Reach::Alone));
        assert!(!counts("web/notes.html", Reach::Below));
    }
}
