//! File lookup by path, and batched updates.

use crate::{
    cursor,
    node::File,
    shares,
    tree::Editor,
    volume::{PATH_BYTES_MAX, ROOT, Volume, is_snapshot, split},
};
use althing_sdk::{Error, Result, bail, capsules, ensure};
use std::collections::{BTreeMap, btree_map::Entry};

/// Each change frees about this many slots, so garbage is collected even if `free` is never called.
const FREED_SLOTS: usize = 64;

pub(crate) fn find(path: &str) -> Result<Option<File>> {
    let Some((volume, name)) = split(path) else { return Ok(None) };
    cursor::find(Volume::find(volume)?.and_then(|volume| volume.root), name)
}

pub(crate) fn require(path: &str) -> Result<File> {
    find(path)?.ok_or_else(|| {
        Error::new(format!("file {path}: does not exist; `althing zfs list` shows the files"))
    })
}

/// Validates a path for writing, and splits it into dataset and file name.
pub(crate) fn place(path: &str) -> Result<(&str, &str)> {
    let length = path.len();
    ensure!(length <= PATH_BYTES_MAX, "path: has {length} bytes; use at most {PATH_BYTES_MAX}");
    let Some((dataset, name)) = split(path) else {
        bail!("path {path:?}: lies in no dataset; use a path like {ROOT}photos/a.jpg");
    };
    ensure!(
        !is_snapshot(dataset),
        "path {path}: lies in a snapshot, which never changes; clone it"
    );
    // Reject path components that a node could not open.
    let is_odd = |part| matches!(part, "." | ".." | ".vdfs");
    ensure!(
        !name.contains(char::is_control) && !name.split('/').any(is_odd),
        "path {path:?}: has a control character, or a part ., .. or .vdfs; choose another path"
    );
    Ok((dataset, name))
}

/// Pending changes for one call, invisible to [`find`] until [`Changes::save`].
#[derive(Default)]
pub(crate) struct Changes {
    editor: Editor,
    datasets: BTreeMap<String, Volume>,
}

impl Changes {
    /// Links `capsule` at `path`. The first file creates its dataset.
    pub(crate) fn put(&mut self, path: &str, capsule: &str) -> Result<()> {
        self.set(path, Some(File::new(&capsules::hold(capsule)?)?)).map(drop)
    }

    /// Removes `path` and returns whether it existed.
    pub(crate) fn remove(&mut self, path: &str) -> Result<bool> {
        place(path)?;
        // Check first, so that removing a missing file does not copy nodes or create a dataset.
        Ok(find(path)?.is_some() && self.set(path, None)?)
    }

    pub(crate) fn save(self) -> Result<()> {
        self.editor.save()?;
        self.datasets.values().try_for_each(Volume::save)?;
        shares::free(FREED_SLOTS).map(drop)
    }

    /// Sets or removes the file at `path`, and returns whether one existed.
    fn set(&mut self, path: &str, file: Option<File>) -> Result<bool> {
        let (dataset, name) = place(path)?;
        let volume = match self.datasets.entry(dataset.to_owned()) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(free) => {
                free.insert(Volume::find(dataset)?.map_or_else(|| Volume::new(dataset), Ok)?)
            }
        };
        let old = self.editor.set(&mut volume.root, name, file)?;
        if let Some(file) = file {
            (volume.files, volume.bytes) = (volume.files + 1, volume.bytes + file.size);
        }
        if let Some(old) = old {
            (volume.files, volume.bytes) = (volume.files - 1, volume.bytes - old.size);
            capsules::release(old.capsule())?;
        }
        Ok(old.is_some())
    }
}
