//! Garbage collection. Owners list the blobs that they hold, and the store removes the others once they are old.

use crate::{Blobs, Result, error::At};
use althing_protocol::{Error, Hash};
use parking_lot::Mutex;
use std::{collections::BTreeSet, fs, sync::Weak, time::Duration};

/// A part of the node that keeps blobs in the store.
///
/// An answer may be a moment old when the store acts on it. So if an owner begins to hold a blob
/// that may be old, the owner calls [`Blobs::touch`] first.
pub trait Owner: Send + Sync {
    /// The hashes that this owner holds, whether the store has these blobs or not. May block.
    ///
    /// # Errors
    /// When the owner cannot name all of them now. The store then removes nothing.
    fn held(&self) -> Result<BTreeSet<Hash>, Error>;
}

/// The owners with their names. Weak, because an owner holds the store.
pub(crate) type Owners = Mutex<Vec<(&'static str, Weak<dyn Owner>)>>;

impl Blobs {
    /// From now on, the store asks `owner` before each removal. An owner that was dropped cannot
    /// answer, so all blobs stay.
    pub fn add_owner(&self, name: &'static str, owner: Weak<dyn Owner>) {
        self.owners.lock().push((name, owner));
    }

    /// Removes every blob that no owner holds and that was stored or touched at least `age` ago.
    /// Returns the hashes of the removed blobs.
    ///
    /// # Errors
    /// `unavailable` when an owner does not answer; when the file system fails.
    pub fn remove_unheld(&self, age: Duration) -> Result<Vec<Hash>> {
        let held = self.held()?;
        let mut removed = Vec::new();
        let _writing = self.writing.lock();
        for (hash, _) in self.dir.list()?.into_iter().filter(|(hash, _)| !held.contains(hash)) {
            let path = self.dir.whole(&hash);
            let stored = fs::metadata(&path).and_then(|metadata| metadata.modified()).at(&path)?;
            if stored.elapsed().unwrap_or_default() >= age {
                fs::remove_file(&path).at(&path)?;
                removed.push(hash);
            }
        }
        Ok(removed)
    }

    /// Asks all owners. No lock is held meanwhile: an owner may be slow, and may use the store.
    fn held(&self) -> Result<BTreeSet<Hash>, Error> {
        let owners = self.owners.lock().clone();
        let mut held = BTreeSet::new();
        for (name, owner) in owners {
            let silent = |why: &str| {
                Error::unavailable(format!(
                    "owner {name}: did not list its blobs ({why}); no blob is deleted until it does"
                ))
            };
            let owner = owner.upgrade().ok_or_else(|| silent("it has stopped"))?;
            held.extend(owner.held().map_err(|error| silent(&error.message))?);
        }
        Ok(held)
    }
}
