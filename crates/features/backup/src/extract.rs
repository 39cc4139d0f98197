//! Extracts individual capsules from a backup, reading only the state, the catalog and the required chunks. All
//! functions block.

use crate::{
    Source,
    archive::{Archive, Backup, Located, Picker, Place, split_damage},
    streams::Stream,
    unpack::LIST_BYTES_MAX,
};
use althing_capsules::{Archived, Wanted, backup::CHUNK_BYTES_MAX};
use althing_protocol::{Error, Hash, Kind, Result, SecretKey};
use bytes::Bytes;
use std::{
    collections::{HashMap, HashSet},
    path::Path,
};
use zeroize::Zeroizing;

/// The capsules at or below a path in a backup.
pub struct Extraction {
    /// The capsules, sorted by path.
    pub capsules: Vec<Archived>,
    picker: Picker,
    chunks: HashMap<String, Located>,
}

impl Extraction {
    /// Finds the capsules at `top`. The state goes into the empty folder `scratch`, which the caller removes.
    ///
    /// # Errors
    /// When state or keys are damaged, or the backup needs another key.
    pub fn open(
        place: &Place,
        backup: &Backup,
        key: Option<&SecretKey>,
        top: &str,
        wanted: Wanted,
        scratch: &Path,
    ) -> Result<Self> {
        let picker = Archive::open(place)?.pick(backup, key)?;
        let state = Source::open(place, backup.clone(), key, true)?.state(scratch)?;
        let mut capsules = match realm_keys(&picker)? {
            Some(keys) => Archived::below(&state.view(), &Zeroizing::new(keys), top, wanted)?,
            None if backup.gaps > 0 => {
                return Err(no_keys(&format!("backup {}: has gaps", backup.id)));
            }
            // A realm that never had a capsule has no keys.
            None => Vec::new(),
        };
        let lists = locate(&picker, &capsules)?;
        for capsule in &mut capsules {
            // A corrupt chunk list only affects its own capsule.
            drop(split_damage(capsule.open_lists(|name| stored(&picker, &lists, name)))?);
        }
        Ok(Self { chunks: locate(&picker, &capsules)?, capsules, picker })
    }

    /// Reads a capsule's original contents.
    pub fn read(&self, capsule: &Archived) -> impl Iterator<Item = Result<Bytes>> {
        capsule.read(|name| stored(&self.picker, &self.chunks, name))
    }
}

fn realm_keys(picker: &Picker) -> Result<Option<Vec<u8>>> {
    let found = picker.find(&Stream::Keys.to_string());
    let read = found.and_then(|it| it.map(|keys| picker.bytes(&keys, LIST_BYTES_MAX)).transpose());
    read.map_err(|error| match error.kind {
        Kind::Invalid => no_keys("the backup is damaged"),
        _ => error,
    })
}

fn no_keys(fault: &str) -> Error {
    Error::invalid(format!(
        "{fault}; it provides no realm keys, so none of its files can be decrypted. Choose another backup with --id"
    ))
}

fn locate(picker: &Picker, capsules: &[Archived]) -> Result<HashMap<String, Located>> {
    let wanted: HashSet<_> = capsules.iter().flat_map(Archived::chunks).collect();
    picker
        .locate(|name| matches!(Stream::parse(name), Ok(Stream::Chunk(it)) if wanted.contains(&it)))
}

fn stored(picker: &Picker, chunks: &HashMap<String, Located>, name: Hash) -> Result<Vec<u8>> {
    let missing =
        || Error::invalid("one of its chunks is missing from the backup; try an older backup");
    picker.bytes(chunks.get(&Stream::Chunk(name).to_string()).ok_or_else(missing)?, CHUNK_BYTES_MAX)
}
