//! Reads the capsules in a backup's state, without a node. The caller supplies the chunks. All functions block.

use crate::{
    FileTime, attached,
    path::is_reserved,
    record::Record,
    trash::{Position, VERSIONS, Version},
};
use althing_chunks::chunk::{self, Link};
use althing_keys::Keys;
use althing_protocol::{Error, Hash, Result, is_prefix};
use althing_realm::{View, kv};
use bytes::Bytes;
use std::{collections::BTreeMap, ops::ControlFlow, sync::Arc, time::SystemTime};

/// Which capsules of a backup to read.
#[derive(Clone, Copy, Debug)]
pub enum Wanted {
    /// Capsules that still had a path. Falls back to deleted capsules if there are none.
    Present,
    /// For each path, its newest version in the trash.
    Deleted,
}

/// A capsule stored in a backup.
pub struct Archived {
    /// The capsule's path.
    pub path: String,
    /// The file's own time, or else that of its upload.
    pub time: SystemTime,
    /// Whether it was in the trash.
    pub is_deleted: bool,
    links: Vec<Link>,
    keys: Arc<Keys>,
}

impl Archived {
    /// Lists the capsules at or under `top`, excluding sidecars and system files. `exposed` is the output of
    /// [`Capsules::exposed_keys`](crate::Capsules::exposed_keys).
    ///
    /// # Errors
    /// When the keys are damaged, or the state cannot be read.
    pub fn below(view: &View, exposed: &[u8], top: &str, wanted: Wanted) -> Result<Vec<Self>> {
        let keys = Arc::new(crate::backup::keys_of(exposed)?);
        let present = match wanted {
            Wanted::Present => Self::present(view, &keys, top)?,
            Wanted::Deleted => Vec::new(),
        };
        if present.is_empty() { Self::deleted(view, &keys, top) } else { Ok(present) }
    }

    fn present(view: &View, keys: &Arc<Keys>, top: &str) -> Result<Vec<Self>> {
        let mut found = Vec::new();
        kv::each(view, top, None, |key, stored| {
            if let Ok(path) = str::from_utf8(&key)
                && is_file_below(top, path)
                && let Some(record) = Record::open(keys, &key, &stored.value)?
            {
                found.push(Self::new(path, record, keys));
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(found)
    }

    fn deleted(view: &View, keys: &Arc<Keys>, top: &str) -> Result<Vec<Self>> {
        let mut newest = BTreeMap::new();
        // Trash keys sort oldest first, so the newest version wins.
        kv::each(view, VERSIONS, None, |key, stored| {
            if let Some(position) = Position::of_key(&key)
                && let Some(record) = Record::open_any(keys, &key, &stored.value)?
                && let Some(version) = Version::of(position, &record)
                && !version.is_marker
                && is_file_below(top, &version.path)
            {
                let capsule = Self::new(&version.path, record, keys);
                newest.insert(version.path, capsule);
            }
            Ok(ControlFlow::Continue(()))
        })?;
        Ok(newest.into_values().collect())
    }

    pub(crate) fn new(path: &str, record: Record, keys: &Arc<Keys>) -> Self {
        Self {
            path: path.to_owned(),
            time: FileTime::or_upload(&record.details.metadata, record.details.modified_us),
            is_deleted: record.details.origin.is_some(),
            links: record.links,
            keys: Arc::clone(keys),
        }
    }

    /// Returns the capsule's chunk hashes. Chunk lists are not expanded until [`open_lists`](Self::open_lists) is
    /// called.
    pub fn chunks(&self) -> impl Iterator<Item = Hash> {
        self.links.iter().map(|link| link.name)
    }

    /// Expands each chunk list into its chunks. `stored` loads a chunk's bytes.
    ///
    /// # Errors
    /// Returns any error from `stored`, leaving the capsule unchanged.
    pub fn open_lists(&mut self, stored: impl Fn(Hash) -> Result<Vec<u8>>) -> Result<()> {
        let mut leaves = Vec::new();
        for link in &self.links {
            match link.is_list {
                true => leaves.extend(chunk::unpack_list(&stored(link.name)?).ok_or_else(no_list)?),
                false => leaves.push(*link),
            }
        }
        self.links = leaves;
        Ok(())
    }

    /// Reads the original content, chunk by chunk.
    pub fn read(
        &self,
        stored: impl Fn(Hash) -> Result<Vec<u8>>,
    ) -> impl Iterator<Item = Result<Bytes>> {
        self.links.iter().map(move |link| match link.is_list {
            true => Err(no_list()),
            false => chunk::unpack(&self.keys, stored(link.name)?, link.size),
        })
    }
}

fn is_file_below(top: &str, path: &str) -> bool {
    is_prefix(top.as_bytes(), path.as_bytes())
        && !is_reserved(path)
        && attached::split(path).is_none()
}

fn no_list() -> Error {
    Error::invalid(
        "the list of its chunks is missing or damaged in the backup; try an older backup",
    )
}
