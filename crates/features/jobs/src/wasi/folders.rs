//! The folders that a command sees, and their limits.
//!
//! On the host, `/in` and `/out` are beside the root folder, which has only empty mount points for them. Inside it, a
//! command could change its inputs, or replace `/out` with a link that the worker would follow.

use super::{IN, Inputs, OUT, TMP};
use crate::{
    outputs::too_many,
    workspace::{self, OUT_ENTRIES_MAX, make_private, size_of},
};
use althing_protocol::{Error, Result};
use althing_wasi::Folder;
use std::path::{Path, PathBuf};
use walkdir::WalkDir;

/// Maximum number of discarded files that the log names.
const NAMED_MAX: usize = 10;

#[derive(Clone)]
pub(super) struct Folders {
    root: PathBuf,
    inputs: PathBuf,
    pub(super) out: PathBuf,
}

impl Folders {
    /// Creates the folders in the attempt's directory `dir`.
    pub(super) fn create(dir: &Path) -> Result<Self> {
        let folders =
            Self { root: dir.join("root"), inputs: dir.join("in"), out: dir.join(workspace::OUT) };
        make_private(&folders.inputs)?;
        make_private(&folders.out)?;
        for name in [IN, OUT, TMP] {
            make_private(&folders.in_root(Path::new(name)))?;
        }
        Ok(folders)
    }

    pub(super) fn preopens(&self) -> Vec<Folder> {
        // Go starts in the first folder, so the files that it writes by relative paths are results.
        vec![
            Folder { name: OUT, path: self.out.clone(), is_writable: true },
            Folder { name: IN, path: self.inputs.clone(), is_writable: false },
            Folder { name: "/", path: self.root.clone(), is_writable: true },
        ]
    }

    /// Returns the host's path for the input that the command sees at `target`.
    pub(super) fn input(&self, target: &Path) -> PathBuf {
        target.strip_prefix(IN).map_or_else(|_| self.in_root(target), |rest| self.inputs.join(rest))
    }

    fn in_root(&self, path: &Path) -> PathBuf {
        self.root.join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Enforces the limits on what the command has written. Files are counted too, since empty ones can fill a disk.
    pub(super) fn check(&self, bytes_max: u64) -> Result<()> {
        let is_crowded = |dir| WalkDir::new(dir).into_iter().nth(OUT_ENTRIES_MAX).is_some();
        if is_crowded(&self.out) {
            return Err(too_many(&format!("{OUT_ENTRIES_MAX} files and folders")));
        }
        if is_crowded(&self.root) {
            return Err(Error::invalid(format!(
                "has more than {OUT_ENTRIES_MAX} files and folders outside {OUT}; split the job"
            )));
        }
        if size_of(&self.root).saturating_add(size_of(&self.out)) > bytes_max {
            return Err(Error::invalid(format!(
                "its result and scratch files have more than {bytes_max} bytes; write less, or \
                 raise worker.output_bytes_max"
            )));
        }
        Ok(())
    }

    /// Returns a log line that names the files that the command left outside `/out`, if any.
    pub(super) fn discarded(&self, inputs: &Inputs) -> Option<String> {
        let entries = WalkDir::new(&self.root).into_iter().take(OUT_ENTRIES_MAX).flatten();
        let mut names: Vec<_> = entries
            .filter(|entry| !entry.file_type().is_dir())
            .filter_map(|entry| {
                Some(Path::new("/").join(entry.path().strip_prefix(&self.root).ok()?))
            })
            .filter(|path| !inputs.files.contains_key(path))
            .map(|path| format!("{path:?}"))
            .collect();
        if names.is_empty() {
            return None;
        }
        names.sort_unstable();
        if names.len() > NAMED_MAX {
            let others = names.split_off(NAMED_MAX);
            names.push(format!("and {} more", others.len()));
        }
        Some(format!("\n[not stored, because they are outside {OUT}: {}]\n", names.join(", ")))
    }
}
