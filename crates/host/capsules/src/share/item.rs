//! The identity of a shared file or folder.
//!
//! A folder is only the start of paths, so it stays the same folder for as long as it is never empty. The state can
//! prove that: a file that was there when the folder was last seen, and is still there, is its *witness*.

use super::links::State;
use crate::{
    FolderPath,
    access::need,
    attached, claimed_size,
    record::{Details, Record},
};
use althing_protocol::{Error, Result};
use althing_realm::{GrantTable, kv};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use uuid::Uuid;

/// Size of the witness cache, which is cleared when full.
const WITNESSES_MAX: usize = 4_096;

/// A file or folder of a link.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(super) struct Item {
    /// A folder's path ends with a slash.
    pub(super) path: String,
    pub(super) identity: Identity,
    /// The log index at which it was shared.
    pub(super) shared_at: u64,
    /// The id of the guest token's grant that it comes from.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) grant: Option<u64>,
}

#[derive(Clone, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Identity {
    /// The capsule `id`, if it has not left the path since the log index `seen`.
    File { id: Uuid, seen: u64 },
    /// The folder, if it still has a file that it had at the log index `seen`.
    Folder { seen: u64 },
    /// A folder in a mount, if it has had one of these capsules, by relative path, since the log index `seen`.
    MountedFolder { witnesses: BTreeMap<String, Uuid>, seen: u64 },
    /// A folder that has had no file yet.
    Empty,
    /// The destination of a move. It counts once the capsule `id` is at `file`, so a failed move shares nothing.
    Arriving { file: String, id: Uuid, announced_us: u64 },
}

impl Item {
    pub(super) fn empty_folder(path: &str, shared_at: u64) -> Self {
        let path = FolderPath::new(path).into();
        Self { path, identity: Identity::Empty, shared_at, grant: None }
    }

    pub(super) fn is_folder(&self) -> bool {
        self.path.ends_with('/')
    }

    /// Whether the identity names the file at `path`.
    pub(super) fn relies_on(&self, path: &str) -> bool {
        match &self.identity {
            Identity::File { .. } => self.path == path,
            Identity::Arriving { file, .. } => file == path,
            Identity::MountedFolder { witnesses, .. } => {
                path.strip_prefix(&self.path).is_some_and(|name| witnesses.contains_key(name))
            }
            Identity::Folder { .. } | Identity::Empty => false,
        }
    }
}

/// The file at a path, with the log indexes of its first and last write. A mount knows only the last.
pub(super) struct StoredFile {
    details: Details,
    created: u64,
    pub(super) modified: u64,
}

/// The latest witness of each folder. No file can become a witness later, so a search resumes here.
#[derive(Default)]
pub(super) struct Witnesses(Mutex<HashMap<Search, Option<String>>>);

#[derive(PartialEq, Eq, Hash)]
struct Search {
    folder: String,
    seen: u64,
    /// The version of the grants, which say what is private.
    grants: Vec<u8>,
}

impl State<'_> {
    /// Identifies what is at `path` now, if anything.
    pub(super) fn item_at(&self, path: &str) -> Result<Option<Item>> {
        let seen = self.index();
        let item = |path, identity| Item { path, identity, shared_at: seen, grant: None };
        let folder = FolderPath::new(path);
        if let Some(first) = self.first_file(&folder)? {
            let identity = if self.is_mounted(&folder)? {
                self.mounted_folder(&folder, &first, |_| true)?
            } else {
                Identity::Folder { seen }
            };
            return Ok(Some(item(folder.into(), identity)));
        }
        Ok(self.id_at(path, seen)?.map(|id| item(path.to_owned(), Identity::File { id, seen })))
    }

    /// Returns a file that proves that `item` is still at its path.
    pub(super) fn witness(&self, item: &Item) -> Result<Option<String>> {
        let file_if =
            |path: &str, id, seen| Ok((self.id_at(path, seen)? == Some(id)).then(|| path.into()));
        match &item.identity {
            Identity::File { id, seen } => file_if(&item.path, *id, *seen),
            Identity::Arriving { file, id, .. } => file_if(file, *id, self.index()),
            // A mount has since hidden the folder.
            Identity::Folder { .. } if self.is_mounted(&item.path)? => Ok(None),
            Identity::Folder { seen } => self.witness_of_folder(&item.path, *seen),
            Identity::MountedFolder { witnesses, seen } => {
                let privacy = self.private_folder(&item.path);
                for (name, id) in witnesses {
                    let path = format!("{}{name}", item.path);
                    if self.private_folder(&path) == privacy
                        && self.id_at(&path, *seen)? == Some(*id)
                    {
                        return Ok(Some(path));
                    }
                }
                Ok(None)
            }
            Identity::Empty => self.first_file(&item.path),
        }
    }

    /// Whether a grant for the path of `item` would show it, and nothing else.
    pub(super) fn can_show(&self, item: &Item) -> Result<bool> {
        let is_there = item.identity == Identity::Empty || self.witness(item)?.is_some();
        let has_namesake = !item.is_folder() && self.has_keys_below(&item.path)?;
        Ok(is_there && !has_namesake && !self.is_hidden(item))
    }

    /// Whether a folder around `item` became private after it was shared.
    pub(super) fn is_hidden(&self, item: &Item) -> bool {
        self.private_folder(&item.path).is_some_and(|id| GrantTable::index_of(id) > item.shared_at)
    }

    /// Identifies the innermost private folder around `path`.
    pub(super) fn private_folder(&self, path: &str) -> Option<u64> {
        let privacy = self.privacy();
        let reservation = |method| privacy.reservation_id(&need(method, path));
        reservation("get").or_else(|| reservation("list"))
    }

    pub(super) fn first_file(&self, folder: &str) -> Result<Option<String>> {
        if self.is_mounted(folder)? {
            let privacy = self.private_folder(folder);
            let is_own = |path: &str| self.private_folder(path) == privacy;
            return Ok(self.mounted_files(folder, 1, is_own)?.pop());
        }
        self.next_file(folder, folder, self.index())
    }

    /// The id of the capsule at `path`, if the path has been in use since the log index `seen`.
    pub(super) fn id_at(&self, path: &str, seen: u64) -> Result<Option<Uuid>> {
        Ok(self.file_at(path)?.filter(|file| file.created <= seen).map(|file| file.details.id))
    }

    pub(super) fn file_at(&self, path: &str) -> Result<Option<StoredFile>> {
        if self.is_mounted(path)? {
            let found = self.capsules.records.find(self.view, path)?;
            return Ok(found.map(|found| StoredFile {
                details: found.record.details,
                created: found.revision,
                modified: found.revision,
            }));
        }
        let Some(stored) = kv::get(self.view, path)? else { return Ok(None) };
        let details = self.details_in(path, &stored.value)?;
        Ok(details.map(|details| StoredFile {
            details,
            created: stored.create,
            modified: stored.modify,
        }))
    }

    /// The id in `value`, if it is a record for `path`.
    pub(super) fn id_in(&self, path: &str, value: &[u8]) -> Result<Option<Uuid>> {
        Ok(self.details_in(path, value)?.map(|details| details.id))
    }

    /// Whether writing `value` at `path` changes the file's identity, but not its content.
    pub(super) fn is_put_again(&self, path: &str, value: &[u8]) -> Result<bool> {
        let Some(StoredFile { details: old, .. }) = self.file_at(path)? else { return Ok(false) };
        let Some(new) = self.details_in(path, value)? else { return Ok(false) };
        let changes_identity = new.id != old.id || self.is_mounted(path)?;
        Ok(changes_identity && !new.hash.is_empty() && new.hash == old.hash)
    }

    fn details_in(&self, path: &str, value: &[u8]) -> Result<Option<Details>> {
        let Some(keys) = self.capsules.keyring.get(self.view)? else { return Ok(None) };
        Ok(Record::open(&keys, path.as_bytes(), value)?.map(|record| record.details))
    }

    fn witness_of_folder(&self, folder: &str, seen: u64) -> Result<Option<String>> {
        let Witnesses(cache) = &self.capsules.links.witnesses;
        let grants = GrantTable::version(self.view);
        let grants = grants.map_err(|error| Error::internal(format!("grants: {error}")))?;
        let key = Search { folder: folder.to_owned(), seen, grants: grants.to_vec() };
        let latest = cache.lock().get(&key).cloned().unwrap_or_else(|| Some(folder.to_owned()));
        let Some(start) = latest else { return Ok(None) };
        let witness = self.next_file(folder, &start, seen)?;
        let mut cache = cache.lock();
        if cache.len() >= WITNESSES_MAX {
            cache.clear();
        }
        cache.insert(key, witness.clone());
        Ok(witness)
    }

    /// The first file from `start` on that `folder` has had since the log index `seen`. Private subfolders do not
    /// count, because they stay behind when someone else deletes the folder.
    fn next_file(&self, folder: &str, start: &str, seen: u64) -> Result<Option<String>> {
        let privacy = self.private_folder(folder);
        let is_old_file = |it: kv::Stored| it.create <= seen && claimed_size(&it.value).is_some();
        let mut start = start.as_bytes().to_vec();
        while let Some(key) = kv::first(self.view, folder, &start)? {
            if let Ok(path) = str::from_utf8(&key)
                && attached::split(path).is_none()
                && kv::get(self.view, path)?.is_some_and(is_old_file)
                && self.private_folder(path) == privacy
            {
                return Ok(Some(path.to_owned()));
            }
            start = [&key[..], b"\0"].concat();
        }
        Ok(None)
    }

    /// Whether `path` is also the name of a folder. Its attached keys do not count.
    pub(super) fn has_keys_below(&self, path: &str) -> Result<bool> {
        let folder = FolderPath::new(path);
        if self.is_mounted(&folder)? {
            return Ok(!self.mounted_files(&folder, 1, |_| true)?.is_empty());
        }
        let attached = attached::key(path, "").into_bytes();
        match kv::first(self.view, &folder, folder.as_bytes())? {
            Some(first) if first.starts_with(&attached) => {
                let after_attached = [&attached[..], &[u8::MAX]].concat();
                Ok(kv::first(self.view, &folder, &after_attached)?.is_some())
            }
            first => Ok(first.is_some()),
        }
    }
}
