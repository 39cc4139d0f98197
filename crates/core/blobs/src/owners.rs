//! Garbage collection. Removes old blobs that no owner references.

use crate::{Blobs, Result, error::At};
use althing_protocol::{Error, Hash};
use parking_lot::Mutex;
use std::{collections::BTreeSet, fs, sync::Weak, time::Duration};

/// A node component that references blobs in the store.
///
/// The set of references may be slightly stale when the store acts on it, so an owner must call [`Blobs::touch`] before
/// referencing a blob that may be old.
pub trait Owner: Send + Sync {
    /// Returns the hashes that this owner references, including blobs missing from the store. May block.
    ///
    /// # Errors
    /// If the complete set is currently unavailable. The store then removes nothing.
    fn held(&self) -> Result<BTreeSet<Hash>, Error>;
}

/// Registered owners and their names. The references are weak because owners hold the store.
pub(crate) type Owners = Mutex<Vec<(&'static str, Weak<dyn Owner>)>>;

impl Blobs {
    /// Registers an owner to consult before each garbage collection. If it is dropped, no more blobs are removed.
    pub fn add_owner(&self, name: &'static str, owner: Weak<dyn Owner>) {
        self.owners.lock().push((name, owner));
    }

    /// Removes every blob that no owner holds and that was stored or touched at least `age` ago.
    /// Returns the hashes of the removed blobs.
    ///
    /// # Errors
    /// `unavailable` if an owner cannot list its blobs, or an I/O error.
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

    /// Collects the hashes referenced by all owners. Holds no lock, because an owner may be slow or call into the
    /// store.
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
