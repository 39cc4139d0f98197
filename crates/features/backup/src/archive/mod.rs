//! Backup storage: a file, a folder or a bucket. A backup is a header and a list of named streams.
//!
//! ```text
//!   streams ─> write ─> pieces, cut by content ─> pack ─┐
//!                ├───> catalog: names and pieces ───────┼─> medium/  file, folder, bucket
//!                └───> manifest: header, keys, packs ───┘
//!
//!   known, table   the pieces of earlier backups        read        pieces ─> streams
//!   check          damage in the packs                  pick        single streams
//!   retention      the backups that stay                sweep       the packs that no backup needs
//!   index          the packs of unfinished runs
//! ```
//!
//! Start at [`Archive`]. All calls block. `docs/internals/backups.md` describes the format and its rationale.
//!
//! Stream contents are opaque to this module.

mod catalog;
mod check;
mod index;
mod known;
mod manifest;
mod medium;
mod pack;
mod pick;
mod place;
mod read;
mod retention;
mod sweep;
mod table;
#[cfg(test)]
mod tests;
mod write;

pub use manifest::{Backup, Header};
pub use pick::{Located, Picker};
pub use place::{Place, S3};
pub use read::Reader;
pub use retention::Retention;
pub use write::{Content, Plan, Writer};

use althing_protocol::{Error, Kind, Result, SecretKey};
use manifest::Manifest;
use medium::{Group, Medium};
use std::{collections::HashSet, sync::Arc, time::Duration};
use tokio_util::sync::CancellationToken;

/// Approximate minimum packs per part, and maximum number of parts, for [`Archive::check_part`].
const PART_PACKS_MIN: usize = 8;
const PARTS_MAX: usize = 30;

/// Default time limit for retrying a bucket request.
pub(crate) const RETRY_TIME: Duration = Duration::from_mins(15);

/// Retry limits for bucket requests.
#[derive(Clone)]
struct Retry {
    time: Duration,
    stop: CancellationToken,
}

/// A realm's backups in one file, folder or bucket.
#[derive(Clone)]
pub struct Archive {
    place: Place,
    retry: Retry,
}

impl Archive {
    /// Creates a handle to the archive at `place`, without any I/O.
    ///
    /// # Errors
    /// `invalid` if a bucket lacks its endpoint or its credentials.
    pub fn open(place: &Place) -> Result<Self> {
        place.check()?;
        let retry = Retry { time: RETRY_TIME, stop: CancellationToken::new() };
        Ok(Self { place: place.clone(), retry })
    }

    /// Limits bucket retries to `time`, and aborts them when `stop` is cancelled.
    pub(crate) fn retrying(self, time: Duration, stop: &CancellationToken) -> Self {
        Self { retry: Retry { time, stop: stop.clone() }, ..self }
    }

    /// Lists backup ids, oldest first.
    ///
    /// # Errors
    /// When the archive cannot be read.
    pub fn list(&self) -> Result<Vec<String>> {
        Ok(manifest::list(&*self.medium()?)?.into_iter().map(|object| object.name).collect())
    }

    /// Finds a backup by id or sequence number. Defaults to the newest.
    ///
    /// # Errors
    /// `not-found` if there is no such backup, `invalid` if its manifest is damaged.
    pub fn find(&self, id: Option<&str>) -> Result<Backup> {
        Ok(manifest::find(&*self.medium()?, id)?.backup)
    }

    /// Begins a backup.
    ///
    /// # Errors
    /// `conflict` if the archive belongs to another realm, if the file exists, or if a bucket would get plaintext.
    pub fn write(&self, plan: Plan) -> Result<Writer> {
        if matches!(self.place, Place::Bucket { .. }) && plan.recipient.is_none() {
            return Err(Error::conflict(format!(
                "backup to {}: backups to a bucket must be encrypted, and this realm has no recovery key; \
                 run `althing key recovery`",
                self.place
            )));
        }
        Writer::begin(medium::open(&self.place, &self.retry, Some(&plan))?, plan)
    }

    /// Verifies each pack of `backup` against its hash. Needs no secret. Returns the number of bytes read.
    ///
    /// # Errors
    /// `invalid`, listing the missing, truncated or corrupt packs. Later backups will not reuse them.
    pub fn check(&self, backup: &Backup) -> Result<u64> {
        let medium = self.medium()?;
        check::check(&*medium, &manifest::find(&*medium, Some(&backup.id))?, |_| true)
    }

    /// Like [`check`](Self::check), but verifies a subset of the newest backup. The subset rotates, so 30 consecutive
    /// backups cover all packs.
    ///
    /// # Errors
    /// As [`check`](Self::check); `not-found` if there is no backup.
    pub fn check_part(&self) -> Result<u64> {
        let medium = self.medium()?;
        let newest = manifest::find(&*medium, None)?;
        let parts = newest.packs.len().div_ceil(PART_PACKS_MIN).clamp(1, PARTS_MAX) as u64;
        let due = manifest::number_of(&newest.backup.id).unwrap_or_default() % parts;
        check::check(&*medium, &newest, |id| id.ordinal() % parts == due)
    }

    /// Whether backup `id` has a pack that is missing or marked as damaged. Does not read pack contents.
    pub fn is_damaged(&self, id: &str) -> Result<bool> {
        let medium = self.medium()?;
        Ok(manifest::find(&*medium, Some(id))?.missing_pack(&pack::sound(&*medium)?).is_some())
    }

    /// Opens `backup`. An encrypted backup needs the recovery key.
    ///
    /// # Errors
    /// `denied` if the key is missing or wrong.
    pub fn read(&self, backup: &Backup, key: Option<&SecretKey>) -> Result<Reader> {
        Reader::begin(self.pick(backup, key)?)
    }

    /// Opens `backup` for random access to its streams.
    pub fn pick(&self, backup: &Backup, key: Option<&SecretKey>) -> Result<Picker> {
        let medium = self.medium()?;
        let manifest = manifest::find(&*medium, Some(&backup.id))?;
        Picker::open(medium, manifest, key)
    }

    /// Deletes the scheduled backups that `retention` does not keep, then all unreferenced packs. Returns the ids of
    /// the deleted backups.
    ///
    /// # Errors
    /// `invalid` if a manifest is corrupt. No packs are deleted then, since its references are unknown.
    pub fn retain(&self, retention: &Retention) -> Result<Vec<String>> {
        let medium = self.medium()?;
        let sound = pack::sound(&*medium)?;
        let mut all = Vec::new();
        let mut damaged = HashSet::new();
        for object in manifest::list(&*medium)? {
            let manifest = Manifest::load(&*medium, &object)?;
            if manifest.missing_pack(&sound).is_some() {
                damaged.insert(object.name);
            }
            all.push(manifest.backup);
        }
        // Never evict a more complete backup for a less complete one. One bad pack loses less than a missing disk, so
        // backups without gaps keep their slots even if damaged.
        let mut expired = retention.expired(&all);
        let mut spare = |class: &[Backup]| {
            let gone = retention.expired(class);
            expired.retain(|id| gone.contains(id) || class.iter().all(|it| it.id != *id));
        };
        let with_capsules = all.iter().filter(|backup| backup.header.capsules).cloned().collect();
        for mut class in [all, with_capsules] {
            spare(&class);
            class.retain(|backup| backup.gaps == 0);
            spare(&class);
            class.retain(|backup| !damaged.contains(&backup.id));
            spare(&class);
        }
        expired.iter().try_for_each(|id| medium.remove(Group::Backups, id))?;
        sweep::sweep(&*medium).map(|()| expired)
    }

    fn medium(&self) -> Result<Arc<dyn Medium>> {
        medium::open(&self.place, &self.retry, None)
    }
}

/// Moves corruption errors into the inner `Result`, so that `?` only propagates other errors.
pub(crate) fn split_damage<T>(read: Result<T>) -> Result<Result<T>> {
    match read {
        Err(error) if error.kind != Kind::Invalid => Err(error),
        read => Ok(read),
    }
}

/// The maximum number of damaged packs listed in an error.
const FAULTS_SHOWN_MAX: usize = 10;

fn damaged(medium: &dyn Medium, id: &str, faults: &[String]) -> Error {
    let mut named = faults[..faults.len().min(FAULTS_SHOWN_MAX)].join(", ");
    if faults.len() > FAULTS_SHOWN_MAX {
        named += &format!(", and {} more packs", faults.len() - FAULTS_SHOWN_MAX);
    }
    Error::invalid(format!(
        "backup {id} in {}: is damaged: {named}; if the realm is still running, take a new backup to store that data \
         again. Otherwise, `althing restore --partial` restores everything that is intact",
        medium.place()
    ))
}
