//! Restores a backup into a new data directory, or over a node's realm. All functions block.

use super::{
    Purpose, RESTORING, WHY, access::RestoredAccess, put_in_place, remove_leftover, settings,
};
use crate::callers::LOCAL;
use crate::data_dir::{self, Lock, NODE_KEY, swap, sync};
use crate::{init::build_machine, is_vacant, make_directory, scratch_dir};
use althing_backup::{Source, Unpacked, files::SETTINGS};
use althing_client::Keystore;
use althing_protocol::{Error, Result};
use althing_realm::{AtRest, Owner, Realm};
use std::path::{Path, PathBuf};

/// The result of restoring a backup, or of a dry run.
#[derive(Clone, Debug)]
pub struct RestoredBackup {
    /// The restored realm.
    pub unpacked: Unpacked,
    /// Who has access in it.
    pub access: RestoredAccess,
    /// Where the previous realm was moved to. `None` for a dry run, or if there was none.
    pub previous: Option<PathBuf>,
    /// Whether the data directory was newly created, with the backup's settings.
    pub is_new: bool,
    /// Messages about settings that were not restored.
    pub notes: Vec<String>,
}

/// Makes the node in `dir` the only member of the realm in `source`. An existing data directory keeps its settings,
/// keys and callers, and its realm is moved aside. A dry run reads and verifies everything in a temporary directory.
///
/// # Errors
/// `unavailable` while the node runs, `conflict` for a directory of another realm or while other members keep the realm
/// running, `invalid` for a damaged backup. The realm in `dir` is untouched then.
pub fn restore_backup(dir: &Path, source: Source, purpose: Purpose) -> Result<RestoredBackup> {
    let is_new = is_vacant(dir)?;
    if !is_new {
        check_fits(dir, &source.backup.header.realm)?;
    }
    if purpose == Purpose::DryRun {
        let tried = build(scratch_dir(dir)?.path(), source, purpose)?;
        if !is_new {
            swap::rehearse(dir, WHY)?;
        }
        let notes = if is_new { tried.notes } else { Vec::new() };
        return Ok(RestoredBackup { is_new, notes, ..tried });
    }
    if !is_new {
        return replace(dir, source, purpose);
    }
    make_directory(dir, |building| build(building, source, purpose))
}

/// Checks that restoring into `dir` would not overwrite a different realm that has been used.
fn check_fits(dir: &Path, realm: &str) -> Result<()> {
    let folder = data_dir::realm(dir);
    // Allow an unreadable realm id, because that is damage that a restore should fix.
    let used = || Realm::found_in(&folder).ok().flatten().filter(|_| folder.join("log").exists());
    let reason = if !dir.join(format!("{NODE_KEY}.key")).exists() {
        "is not empty, and belongs to no node".into()
    } else if data_dir::observed(dir).exists() {
        "belongs to an observer".into()
    } else if let Some(found) = used().filter(|found| found.to_string() != realm) {
        format!("holds realm {found}, but the backup is of realm {realm}")
    } else {
        return Ok(());
    };
    let remedy = "name an empty directory with --data DIR";
    Err(Error::conflict(format!("data directory {}: {reason}; {remedy}", dir.display())))
}

/// Restores into the empty directory `dir`. Any keys in the backup replace the newly generated ones.
fn build(dir: &Path, mut source: Source, purpose: Purpose) -> Result<RestoredBackup> {
    build_machine(dir, &[])?;
    let mut notes = Vec::new();
    while let Some((path, bytes)) = source.next_file()? {
        match path.as_str() {
            SETTINGS => notes.extend(settings::restore(dir, bytes)?),
            _ => write_below(dir, Path::new(&path), &bytes)?,
        }
    }
    let capsules = (purpose != Purpose::DryRun).then(|| data_dir::capsules(dir));
    let unpacked =
        source.unpack(&data_dir::realm(dir), capsules.as_deref(), owner(dir)?, |it| {
            purpose.check(it)
        })?;
    let access = access_in(&data_dir::realm(dir), &unpacked)?;
    purpose.close(&data_dir::realm(dir))?;
    Ok(RestoredBackup { unpacked, access, previous: None, is_new: true, notes })
}

fn access_in(realm: &Path, unpacked: &Unpacked) -> Result<RestoredAccess> {
    let stopped = AtRest::open(realm)?;
    RestoredAccess::at_rest(unpacked.recovered.realm, &stopped.view())
}

fn write_below(dir: &Path, path: &Path, bytes: &[u8]) -> Result<()> {
    let folders = || path.ancestors().skip(1).map(|folder| dir.join(folder));
    folders().take(1).try_for_each(|folder| data_dir::make_private(&folder))?;
    data_dir::write_private(&dir.join(path), bytes)?;
    folders().skip(1).try_for_each(|folder| sync(&folder))
}

fn replace(dir: &Path, source: Source, purpose: Purpose) -> Result<RestoredBackup> {
    // Recreate the realm folder in case it was lost.
    if swap::committed(dir)?.is_none() {
        data_dir::make_private(&data_dir::realm(dir))?;
    }
    let _lock = Lock::take(dir)?;
    purpose.check_replacing(dir)?;
    let building = dir.join(RESTORING);
    remove_leftover(&building)?;
    let unpacked = source
        .unpack(&building, Some(&data_dir::capsules(dir)), owner(dir)?, |it| purpose.check(it));
    let unpacked = unpacked.inspect_err(|_| drop(remove_leftover(&building)))?;
    let access = access_in(&building, &unpacked)?;
    purpose.close(&building)?;
    let previous = Some(put_in_place(dir, &building)?);
    Ok(RestoredBackup { unpacked, access, previous, is_new: false, notes: Vec::new() })
}

pub(super) fn owner(dir: &Path) -> Result<Owner> {
    let operator = Keystore::open(data_dir::callers(dir))?.show(LOCAL)?;
    Ok(Owner { node: Keystore::open(dir)?.show(NODE_KEY)?, operator })
}
