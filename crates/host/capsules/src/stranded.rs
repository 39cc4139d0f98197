//! Reads the files and keys that a stopped node wrote on its side of a fork. All functions block.

use crate::{
    Archived, Attributes, Capsules, attached,
    path::is_reserved,
    record::{Record, claimed_size},
};
use althing_chunks::{Disk, Part};
use althing_keys::{KEYS, Keys};
use althing_protocol::{Error, Hash, RealmId, Result, SecretKey};
use althing_realm::{Replayed, View, access::Privacy, kv};
use bytes::Bytes;
use std::{collections::BTreeMap, fs, ops::ControlFlow, path::Path, sync::Arc};

/// A path that was written after the fork.
pub struct Stranded {
    /// The path. For a key-value entry, this may be arbitrary bytes.
    pub path: Vec<u8>,
    /// Whether the path was in a private folder.
    pub is_private: bool,
    /// The content, or an error if the file's record cannot be decrypted.
    pub content: Result<StrandedContent>,
}

/// A value or file that was written after the fork.
pub enum StrandedContent {
    /// Plain bytes.
    Value(Vec<u8>),
    /// A file.
    File(Box<StrandedFile>),
}

/// A file whose chunks are on the stopped node's disk.
pub struct StrandedFile {
    /// BLAKE3 hash of the content.
    pub hash: String,
    /// Content type and metadata.
    pub attributes: Attributes,
    /// Whether the `on-write` transforms were already applied and must not run again.
    pub is_transformed: bool,
    capsule: Archived,
    disk: Arc<Disk>,
}

impl Stranded {
    /// Returns the path for a copy of `path` whose content differs, keeping the folder and file extension.
    pub fn conflict_path(path: &[u8]) -> Vec<u8> {
        let name = path.iter().rposition(|byte| *byte == b'/').map_or(0, |slash| slash + 1);
        let extension = path.iter().rposition(|byte| *byte == b'.').filter(|dot| *dot > name);
        let (stem, extension) = path.split_at(extension.unwrap_or(path.len()));
        [stem, b".salvaged", extension].concat()
    }

    /// Whether `view` has the same content, at the same path or at a [conflict path](Self::conflict_path).
    ///
    /// # Errors
    /// If either side cannot be read.
    pub fn is_in(&self, capsules: &Capsules, view: &View) -> Result<bool> {
        let content = self.content.as_ref().map_err(Error::clone)?;
        let mut path = self.path.clone();
        while let Some(stored) = kv::get_binary(view, &path)? {
            let is_same = match content {
                StrandedContent::Value(value) => stored.value == *value,
                StrandedContent::File(file) => capsules
                    .find(view, &String::from_utf8_lossy(&path))?
                    .is_some_and(|found| found.is_upload_of(&file.hash)),
            };
            if is_same {
                return Ok(true);
            }
            path = Self::conflict_path(&path);
        }
        Ok(false)
    }

    /// Calls `take` for each path written by an entry after `shared`, except sidecars and the realm's own keys. `node`
    /// is the stopped node's key, and `dir` its capsule folder.
    pub fn each(
        replayed: &Replayed,
        shared: u64,
        node: &SecretKey,
        dir: &Path,
        mut take: impl FnMut(Self) -> ControlFlow<()>,
    ) -> Result<()> {
        let Replayed { realm, view, grants, .. } = replayed;
        let disk = Arc::new(Disk::new(dir.to_owned(), 0));
        let wrapped = [kv::get(view, KEYS)?.map(|it| it.value), fs::read(disk.spare_keys()).ok()];
        let keys = wrapped.iter().flatten().find_map(|it| Keys::from_wrapped(it, realm, node));
        let keys = keys.map(Arc::new);
        kv::each(view, "", None, |path, stored| {
            let text = String::from_utf8_lossy(&path);
            if stored.modify <= shared || !is_copied(&text) {
                return Ok(ControlFlow::Continue(()));
            }
            let content = open(&text, stored.value, keys.as_ref(), &disk);
            let is_private = Privacy::of(grants, view.applied().timestamp_us).is_private(&path);
            Ok(take(Self { path, is_private, content }))
        })
    }

    /// Like [`Self::each`], but for `values` that were never applied, so folder privacy is unknown.
    pub fn of_values(
        values: BTreeMap<Vec<u8>, Vec<u8>>,
        realm: &RealmId,
        node: &SecretKey,
        dir: &Path,
    ) -> Vec<Self> {
        let disk = Arc::new(Disk::new(dir.to_owned(), 0));
        let wrapped = fs::read(disk.spare_keys()).ok();
        let keys = wrapped.and_then(|it| Keys::from_wrapped(&it, realm, node)).map(Arc::new);
        let stranded = |(path, value): (Vec<u8>, Vec<u8>)| {
            let text = String::from_utf8_lossy(&path);
            let content = is_copied(&text).then(|| open(&text, value, keys.as_ref(), &disk))?;
            Some(Self { path, is_private: false, content })
        };
        values.into_iter().filter_map(stranded).collect()
    }
}

fn is_copied(path: &str) -> bool {
    !is_reserved(path) && attached::split(path).is_none()
}

fn open(
    path: &str,
    value: Vec<u8>,
    keys: Option<&Arc<Keys>>,
    disk: &Arc<Disk>,
) -> Result<StrandedContent> {
    if claimed_size(&value).is_none() {
        return Ok(StrandedContent::Value(value));
    }
    let keys = keys.ok_or_else(|| Error::not_found("that node never got the realm keys"))?;
    let Some(record) = Record::open(keys, path.as_bytes(), &value)? else {
        return Ok(StrandedContent::Value(value));
    };
    let details = record.details.clone();
    let mut capsule = Archived::new(path, record, keys);
    capsule.open_lists(|name| chunk(disk, name))?;
    Ok(StrandedContent::File(Box::new(StrandedFile {
        hash: details.hash,
        attributes: Attributes {
            content_type: Some(details.content_type),
            metadata: details.metadata,
            etag: None,
        },
        is_transformed: details.written_by.is_some(),
        capsule,
        disk: Arc::clone(disk),
    })))
}

impl StrandedFile {
    /// Reads the content chunk by chunk.
    pub fn read(&self) -> impl Iterator<Item = Result<Bytes>> {
        self.capsule.read(|name| chunk(&self.disk, name))
    }
}

fn chunk(disk: &Disk, name: Hash) -> Result<Vec<u8>> {
    disk.get(Part::copy(name))?.ok_or_else(|| {
        Error::not_found(
            "that directory has no whole copy of it; copy capsules/chunks from the other machines into it, and try again",
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conflict_copy_keeps_the_folder_and_extension() {
        for (path, second) in [
            ("/photos/a.b.jpg", "/photos/a.b.salvaged.jpg"),
            ("/v1.2/notes", "/v1.2/notes.salvaged"),
            ("/home/.profile", "/home/.profile.salvaged"),
        ] {
            assert_eq!(Stranded::conflict_path(path.as_bytes()), second.as_bytes());
        }
    }
}
