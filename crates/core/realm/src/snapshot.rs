//! Saves snapshot files from a running realm and restores them into an empty directory.

use crate::{
    Options, Realm, RollCall, blocking, blocking_with, cluster,
    halt::internal,
    realm::{Core, state_path},
    recover::{self, FormerMember, Recovered},
};
use althing_blobs::Blobs;
use althing_machine::{SoleMember, adoption_writes, capsules::held_in_row, sys::decode_pair};
use althing_protocol::{Error, Hash, PublicKey, RealmId, Result, SYS, realm_id};
use althing_state::{View, snapshot};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    fs::{self, File},
    io::BufWriter,
    path::Path,
};
use tempfile::{NamedTempFile, PersistError};

/// Summary of a snapshot.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct RestoredSnapshot {
    /// The realm's id.
    pub realm: String,
    /// Index of the last entry that the snapshot includes.
    pub index: u64,
    /// Number of key-value pairs.
    pub pairs: u64,
    /// Hash of the state. A restore recomputes it.
    pub state_hash: String,
}

impl RestoredSnapshot {
    fn new(header: &snapshot::Header) -> Self {
        Self {
            realm: realm_id(&header.genesis).to_string(),
            index: header.applied.index,
            pairs: header.pairs,
            state_hash: header.state_hash.to_string(),
        }
    }
}

impl Realm {
    /// Atomically writes the current state to a new file. Images are stored as blobs and are not included.
    ///
    /// # Errors
    /// `conflict` when the file exists; disk errors.
    pub async fn save_snapshot(&self, path: &Path) -> Result<RestoredSnapshot> {
        let path = path.to_owned();
        let save = move |core: &Core| {
            let held = core.flusher.hold_to_save(&core.store);
            save(&held.view, &path, |temp| temp.persist_noclobber(&path))
        };
        blocking_with(&self.core, save).await
    }

    /// Creates a single-node realm from a snapshot, in an empty directory: the saved state, and a log that starts after
    /// it. `replaced` is the directory of the realm being replaced: the snapshot must belong to that realm, and the
    /// blobs, which snapshots do not contain, are copied from there. If the snapshot's only voter has a different key
    /// from `owner`, the node of `owner` takes its place, and the operator of `owner` gets every grant. If the snapshot
    /// has several members, `owner` is required, and its node becomes the only member, as in [`Realm::recover`].
    ///
    /// # Errors
    /// When the snapshot is missing, damaged or of another realm, the directory holds a realm, or the disk fails.
    pub async fn restore(
        options: Options,
        file: &Path,
        replaced: Option<&Path>,
        owner: Option<Owner>,
    ) -> Result<Restoration> {
        let file = file.to_owned();
        let replaced = replaced.map(Path::to_owned);
        blocking(move || restore_state(&options, &file, replaced.as_deref(), owner)).await
    }

    /// Blocks until all in-progress snapshots are written.
    pub fn wait_for_snapshots(&self) {
        self.core.flusher.wait_until_saved();
    }

    /// Calls `take` for each `sys` key and value in a snapshot. A held capsule is passed as its first path and its
    /// record.
    ///
    /// # Errors
    /// When the file cannot be read, or is damaged.
    pub fn each_in_snapshot(file: &Path, mut take: impl FnMut(&[u8], &[u8])) -> Result<()> {
        let read = snapshot::each(open(file)?, |key, stored| {
            if key.keyspace() == SYS
                && let Ok(pair) = decode_pair(stored)
            {
                take(key.key(), pair.value);
            } else if let Some(held) = held_in_row(key.keyspace(), stored) {
                take(held.path.as_bytes(), &held.record);
            }
        });
        read.map_err(|error| broken(file, &error))
    }

    /// The realm that a snapshot belongs to.
    ///
    /// # Errors
    /// Fails if the file is unreadable or not a snapshot.
    pub fn of_snapshot(file: &Path) -> Result<RealmId> {
        Ok(realm_id(&read_header(file)?.genesis))
    }
}

/// Writes `view` to a temporary file next to `path`, then calls `rename` to persist it.
pub(crate) fn save(
    view: &View,
    path: &Path,
    rename: impl FnOnce(NamedTempFile) -> Result<File, PersistError>,
) -> Result<RestoredSnapshot> {
    let at = |error: &dyn std::fmt::Display| unsaved(path, error);
    let dir = path.parent().filter(|dir| !dir.as_os_str().is_empty()).unwrap_or(Path::new("."));
    let temp = NamedTempFile::new_in(dir).map_err(|e| at(&e))?;
    let header = snapshot::write(view, BufWriter::new(temp.as_file())).map_err(|e| at(&e))?;
    temp.as_file().sync_all().map_err(|e| at(&e))?;
    rename(temp).map_err(|e| match e.error.kind() {
        std::io::ErrorKind::AlreadyExists => Error::conflict(format!(
            "snapshot {}: already exists; choose another name",
            path.display()
        )),
        _ => at(&e.error),
    })?;
    sync(dir).map_err(|e| at(&e))?;
    Ok(RestoredSnapshot::new(&header))
}

pub(crate) fn unsaved(path: &Path, error: &dyn std::fmt::Display) -> Error {
    Error::unavailable(format!("snapshot {}: {error}", path.display()))
}

/// The result of a restore.
#[derive(Clone, Debug)]
pub struct Restoration {
    /// Summary of the verified snapshot.
    pub snapshot: RestoredSnapshot,
    /// Whether the snapshot came from another machine, which this node replaced.
    pub is_elsewhere: bool,
    /// The restored node's member id.
    pub member: u64,
    /// The nodes that lost their membership.
    pub former: Vec<FormerMember>,
    /// The members in the snapshot, who may still be running.
    pub roll_call: RollCall,
}

/// The keys of the machine on which a realm is restored or recovered.
#[derive(Clone, Copy, Debug)]
pub struct Owner {
    /// The node's own key.
    pub node: PublicKey,
    /// The key of the operator on this machine.
    pub operator: PublicKey,
}

fn restore_state(
    options: &Options,
    file: &Path,
    replaced: Option<&Path>,
    owner: Option<Owner>,
) -> Result<Restoration> {
    let dir = &options.dir;
    let state = state_path(dir);
    let at = |e: &dyn std::fmt::Display| Error::unavailable(format!("{}: {e}", dir.display()));
    fs::create_dir_all(dir).map_err(|e| at(&e))?;
    if state.exists() || dir.join("log").exists() {
        return Err(Error::conflict(format!(
            "{}: already holds a realm; choose another directory",
            dir.display()
        )));
    }
    let header = read_header(file)?;
    if let Some(replaced) = replaced {
        crate::identity::check(replaced, &realm_id(&header.genesis))?;
    }
    let voter = only_voter(&header)?;
    let store = snapshot::restore(&state, open(file)?, None, &althing_state::Options::default());
    let store = store.map_err(|e| broken(file, &e))?;
    let realm = realm_id(&header.genesis);
    let roll_call = RollCall::of_state(realm, &store.view())?;
    // Learners must be removed too, because they have entries newer than the snapshot.
    let voter = voter.filter(|_| roll_call.members.len() <= 1);
    if let Some(replaced) = replaced {
        copy_dir(&replaced.join("blobs"), &dir.join("blobs")).map_err(|e| at(&e))?;
        sync(dir).map_err(|e| at(&e))?;
    }
    let snapshot = RestoredSnapshot::new(&header);
    let Some(voter) = voter else {
        let owner =
            owner.ok_or_else(|| internal("a realm of several members needs this node's key"))?;
        let Recovered { is_elsewhere, member, former, .. } = recover::alone(dir, &store, owner)?;
        return Ok(Restoration { snapshot, is_elsewhere, member, former, roll_call });
    };
    let blobs = Blobs::open(dir.join("blobs")).map_err(Error::from)?;
    let has_image = &|image: &[u8]| has_image(&blobs, image);
    let adopt = |Owner { node, operator }| {
        let sole = SoleMember { member: voter, node: &node, operator: &operator, has_image };
        adoption_writes(&store.view(), sole)
    };
    let adoption = owner.map(adopt).transpose().map_err(internal)?.flatten();
    let is_elsewhere = adoption.is_some();
    let state_hash = match adoption {
        Some(writes) => store.amend(writes).map_err(internal)?,
        None => header.state_hash,
    };
    // Store the chain hashes so that `log verify` can start at this index.
    let values = header.applied.checkpoint(state_hash);
    store.checkpoint_put(&values).map_err(internal)?;
    cluster::is_member(&store, voter, Default::default())?;
    store.meta_put(RESTORED, b"yes").map_err(internal)?;
    crate::identity::write(dir, &realm)?;
    Ok(Restoration { snapshot, is_elsewhere, member: voter, former: Vec::new(), roll_call })
}

fn open(file: &Path) -> Result<File> {
    File::open(file).map_err(|e| Error::not_found(format!("{}: {e}", file.display())))
}

pub(crate) fn read_header(file: &Path) -> Result<snapshot::Header> {
    snapshot::read_header(open(file)?).map_err(|e| broken(file, &e))
}

fn broken(file: &Path, error: &snapshot::SnapshotError) -> Error {
    Error::invalid(format!("snapshot {}: {error}", file.display()))
}

/// The member id of the restored node, unless there are several voters.
fn only_voter(header: &snapshot::Header) -> Result<Option<u64>> {
    let voters = althing_log::voters(&header.applied.membership).map_err(internal)?;
    Ok(voters.first().copied().filter(|_| voters.len() == 1))
}

pub(crate) fn has_image(blobs: &Blobs, image: &[u8]) -> bool {
    Hash::try_from(image).is_ok_and(|hash| blobs.size(&hash).is_ok_and(|size| size.is_some()))
}

/// Local metadata key set by a restore and cleared once the log has started.
pub(crate) const RESTORED: &str = "restored";

/// Copies a directory and syncs it to disk.
fn copy_dir(from: &Path, to: &Path) -> std::io::Result<()> {
    fs::create_dir_all(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        match entry.file_type()?.is_dir() {
            true => copy_dir(&entry.path(), &target)?,
            false => {
                fs::copy(entry.path(), &target)?;
                File::open(target)?.sync_all()?;
            }
        }
    }
    sync(to)
}

/// Syncs a directory so that its entries survive a power loss.
pub(crate) fn sync(dir: &Path) -> std::io::Result<()> {
    File::open(dir)?.sync_all()
}
