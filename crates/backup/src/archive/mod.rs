//! Where backups lie: a file, a folder or a bucket. A backup is a header and a list of named streams.
//!
//! ```text
//!   streams ─> write ─> pieces, cut by content ─> pack ─┐
//!                ├───> catalog: names and pieces ───────┼─> shelf/   file, folder, bucket
//!                └───> manifest: header, keys, packs ───┘
//!
//!   known, table   the pieces of earlier backups        read        pieces ─> streams
//!   retention      the backups that stay                sweep       the packs that no backup needs
//! ```
//!
//! Start at [`Archive`]. All calls block. `docs/internals/backups.md` has the bytes and the reasons.
//!
//! Does not know: the contents of the streams.

mod catalog;
mod known;
mod manifest;
mod pack;
mod place;
mod read;
mod retention;
mod shelf;
mod sweep;
mod table;
#[cfg(test)]
mod tests;
mod write;

pub use manifest::{Backup, Header};
pub use place::{Place, S3};
pub use read::Reader;
pub use retention::Retention;
pub use write::{Content, Plan, Writer};

use althing_protocol::{Error, Hash, Kind, Result, SecretKey};
use manifest::Manifest;
use shelf::{Group, Shelf};
use std::sync::Arc;

/// The backups of one realm at one place.
pub struct Archive {
    place: Place,
}

impl Archive {
    /// The archive at `place`. Reads and writes nothing yet.
    ///
    /// # Errors
    /// `invalid` if a bucket lacks its endpoint or its credentials.
    pub fn open(place: &Place) -> Result<Self> {
        place.check()?;
        Ok(Self { place: place.clone() })
    }

    /// The ids of the backups, the oldest first.
    ///
    /// # Errors
    /// When the place cannot be read.
    pub fn list(&self) -> Result<Vec<String>> {
        Ok(manifest::list(&*self.shelf()?)?.into_iter().map(|object| object.name).collect())
    }

    /// The backup with this id or this number. Without `id`, the newest backup.
    ///
    /// # Errors
    /// `not-found` if there is no such backup, `invalid` if its manifest is damaged.
    pub fn find(&self, id: Option<&str>) -> Result<Backup> {
        Ok(manifest::find(&*self.shelf()?, id)?.backup)
    }

    /// Begins a backup.
    ///
    /// # Errors
    /// `conflict` if the archive belongs to another realm, if the file exists, or if a bucket would get plaintext.
    pub fn write(&self, plan: Plan) -> Result<Writer> {
        if matches!(self.place, Place::Bucket { .. }) && plan.recipient.is_none() {
            return Err(Error::conflict(format!(
                "backup to {}: a bucket takes only encrypted backups, and this realm has no recovery key; \
                 run `althing key recovery`",
                self.place
            )));
        }
        Writer::begin(shelf::for_writing(&self.place, &plan)?, plan)
    }

    /// Reads each pack of `backup` back, and compares it with its hash. Needs no secret. Gives the bytes read.
    ///
    /// # Errors
    /// `invalid`, with the names of the packs that are missing, cut or altered.
    pub fn check(&self, backup: &Backup) -> Result<u64> {
        let shelf = self.shelf()?;
        let manifest = manifest::find(&*shelf, Some(&backup.id))?;
        let stored = pack::sizes(&*shelf)?;
        let mut faults = Vec::new();
        for (id, pack) in &manifest.packs {
            let fault = match stored.get(id) {
                None => "is missing",
                Some(bytes) if *bytes < pack.bytes => "is cut",
                Some(bytes) if *bytes > pack.bytes => "is altered",
                Some(bytes) => match shelf.get(Group::Packs, &id.to_string(), 0..*bytes) {
                    Ok(read) if Hash::of(&read).to_string() == pack.hash => continue,
                    Ok(_) => "is altered",
                    Err(error) if error.kind == Kind::NotFound => "is missing",
                    Err(error) => return Err(error),
                },
            };
            faults.push(format!("packs/{id} {fault}"));
        }
        match faults.is_empty() {
            true => Ok(manifest.packs.values().map(|pack| pack.bytes).sum()),
            false => Err(damaged(&*shelf, &backup.id, &faults)),
        }
    }

    /// Opens `backup`. An encrypted backup needs the recovery key.
    ///
    /// # Errors
    /// `denied` if the key is missing or is another key.
    pub fn read(&self, backup: &Backup, key: Option<&SecretKey>) -> Result<Reader> {
        let shelf = self.shelf()?;
        let manifest: Manifest = manifest::find(&*shelf, Some(&backup.id))?;
        Reader::begin(shelf, manifest, key)
    }

    /// Deletes the scheduled backups that `retention` does not keep, and then the packs that no backup needs.
    /// Gives the ids of the deleted backups.
    ///
    /// # Errors
    /// `invalid` if a manifest is damaged. Nobody knows which packs that backup needs, so all packs stay.
    pub fn retain(&self, retention: &Retention) -> Result<Vec<String>> {
        let shelf = self.shelf()?;
        let mut backups = Vec::new();
        for object in manifest::list(&*shelf)? {
            backups.push(Manifest::load(&*shelf, &object)?.backup);
        }
        let expired = retention.expired(&backups);
        for id in &expired {
            shelf.remove(Group::Backups, id)?;
        }
        sweep::sweep(&*shelf)?;
        Ok(expired)
    }

    fn shelf(&self) -> Result<Arc<dyn Shelf>> {
        shelf::for_reading(&self.place)
    }
}

/// An error names no more damaged packs.
const FAULTS_SHOWN_MAX: usize = 10;

fn damaged(shelf: &dyn Shelf, id: &str, faults: &[String]) -> Error {
    let mut named = faults[..faults.len().min(FAULTS_SHOWN_MAX)].join(", ");
    if faults.len() > FAULTS_SHOWN_MAX {
        named += &format!(", and {} more packs", faults.len() - FAULTS_SHOWN_MAX);
    }
    let remedy = match shelf.place() {
        Place::File(_) => "use another copy, or take a new backup",
        _ => {
            "use another backup. If the realm still runs, move the damaged files away and take a new \
              backup, which stores their data again"
        }
    };
    Error::invalid(format!("backup {id} in {}: is damaged: {named}; {remedy}", shelf.place()))
}
