//! Computes the differences between a folder's files and their capsules.

use super::{
    Options,
    held::StoredCapsule,
    local::{self, Stamp},
};
use althing_capsules::{
    FilePath,
    camera::{CameraFolder, is_transient},
    path,
};
use althing_protocol::{Error, Result};
use std::{
    collections::{BTreeMap, HashMap, HashSet},
    io::ErrorKind,
    path::{Path, PathBuf},
};
use walkdir::WalkDir;

/// The changes to make in one pass.
#[derive(Default)]
pub(super) struct Plan {
    pub cameras: Vec<CameraFolder>,
    pub scanned: u64,
    pub unchanged: u64,
    pub puts: Vec<Put>,
    /// The capsules from this ingest whose files are gone, with their local and realm paths.
    pub missing: Vec<(PathBuf, String, StoredCapsule)>,
    /// Files unchanged since upload, each with its recorded ancestor folder identities.
    pub intact: Vec<(PathBuf, String)>,
    /// Modified files that will replace their capsules, each with its recorded ancestor folder identities.
    pub changed: Vec<(PathBuf, String)>,
    /// Links, pipes and devices.
    pub others: Vec<PathBuf>,
    /// Files and folders that cannot be ingested, with the reasons.
    pub problems: Vec<(PathBuf, String)>,
}

/// A file to send.
pub(super) struct Put {
    pub file: PathBuf,
    pub path: String,
    pub stamp: Stamp,
    /// Revision of the capsule to replace, or 0 if there is none. `None` in a camera folder, which replaces nothing.
    pub revision: Option<u64>,
}

impl Plan {
    /// Compares the files at `top` and below it with the capsules `held` there. Blocks.
    pub(super) fn add(
        &mut self,
        options: &Options,
        top: &Path,
        mut held: BTreeMap<String, StoredCapsule>,
    ) {
        let non_ascii = held.keys().filter(|path| !path.is_ascii());
        let spelled = non_ascii.map(|it| (path::composed(it).into_owned(), it.clone())).collect();
        let walk = WalkDir::new(top).follow_root_links(false).sort_by_file_name().into_iter();
        for entry in walk.filter_entry(|entry| options.without.as_deref() != Some(entry.path())) {
            match entry {
                Ok(entry) if entry.file_type().is_dir() => {}
                Ok(entry) if entry.file_type().is_file() => {
                    self.scanned += 1;
                    match self.compare(options, entry.path(), &mut held, &spelled) {
                        Ok(Some(put)) => self.puts.push(put),
                        Ok(None) => self.unchanged += 1,
                        Err(error) => self.problems.push((entry.into_path(), error.message)),
                    }
                }
                Ok(entry) => self.others.push(entry.into_path()),
                Err(error) => {
                    let cause =
                        error.io_error().filter(|cause| cause.kind() != ErrorKind::NotFound);
                    let folder = error.path().unwrap_or(top).to_owned();
                    self.problems.extend(cause.map(|cause| (folder, cause.to_string())));
                }
            }
        }
        held.retain(|path, held| held.is_own && !self.is_in_camera(path));
        self.missing.extend(held.into_iter().filter_map(|(path, held)| {
            let file = file_of(options, &path)?;
            local::is_gone(&file).then_some((file, path, held))
        }));
    }

    fn is_in_camera(&self, path: &str) -> bool {
        self.cameras.iter().any(|camera| camera.contains(path)) && !is_transient(path)
    }

    /// Keeps the capsules of files that were only respelled, since a put replaces them.
    pub(super) fn keep_replaced(&mut self) {
        let puts = self.puts.iter().filter(|put| !put.path.is_ascii());
        let replaced: HashSet<_> = puts.map(|put| path::composed(&put.path)).collect();
        self.missing.retain(|(_, path, _)| !replaced.contains(&path::composed(path)));
    }

    /// Compares `file` with its capsule, which is removed from `held`. Returns `None` if no upload is needed.
    /// `spelled` maps composed paths to the keys of `held`.
    fn compare(
        &mut self,
        options: &Options,
        file: &Path,
        held: &mut BTreeMap<String, StoredCapsule>,
        spelled: &HashMap<String, String>,
    ) -> Result<Option<Put>> {
        let path = path_of(options, file)?;
        let stamp = Stamp::of(file)?;
        let other = spelled.get(&*path::composed(&path)).filter(|_| !held.contains_key(&path));
        if other.and_then(|it| file_of(options, it)).is_some_and(|it| local::are_two(file, &it)) {
            return Err(Error::conflict(
                "another local file has this path in another Unicode form; rename one of them",
            ));
        }
        let held = held.remove(other.unwrap_or(&path));
        if self.is_in_camera(&path) {
            let is_intact = !self.cameras.iter().any(|camera| camera.has_losses)
                && held.is_some_and(|held| held.is_own && held.stamp == stamp.text());
            return Ok((!is_intact).then(|| Put {
                file: file.to_owned(),
                path,
                stamp,
                revision: None,
            }));
        }
        let revision = match held {
            None => 0,
            // The capsule's mark must name the new spelling.
            Some(held) if held.is_own && other.is_some() => held.revision,
            Some(held) if !held.is_own && options.replace => held.revision,
            Some(held)
                if held.is_own && held.stamp == stamp.text()
                    || held.size == stamp.size && held.hash == Some(local::hash(file)?) =>
            {
                self.intact.push((file.to_owned(), held.folders));
                return Ok(None);
            }
            Some(held) if held.is_own => {
                self.changed.push((file.to_owned(), held.folders));
                held.revision
            }
            Some(_) => {
                return Err(Error::conflict(format!(
                    "the realm's file {path} came from elsewhere; rename the local file, or add --replace"
                )));
            }
        };
        Ok(Some(Put { file: file.to_owned(), path, stamp, revision: Some(revision) }))
    }
}

/// The inverse of [`path_of`].
fn file_of(options: &Options, path: &str) -> Option<PathBuf> {
    Some(options.root.join(path.strip_prefix(&format!("{}/", options.prefix))?))
}

/// The path of `file` in the realm.
pub(super) fn path_of(options: &Options, file: &Path) -> Result<String> {
    let below = file.strip_prefix(&options.root).ok().and_then(Path::to_str);
    let below = below.ok_or_else(|| Error::invalid("its name is not UTF-8; rename it"))?;
    let path = FilePath::parse(&format!("{}/{below}", options.prefix))?;
    path::check_is_free(&path).map(|()| path.into())
}
