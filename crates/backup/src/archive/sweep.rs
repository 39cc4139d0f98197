//! Deletes the packs that no backup needs.

use super::{
    manifest::{self, Manifest},
    pack::{self, Run},
    shelf::{Group, Shelf},
};
use althing_protocol::Result;

/// While a backup runs, the sweep deletes nothing.
///
/// The order of the three listings makes a lock needless. A backup that has ended before the marks are listed has
/// its manifest. A backup that begins later writes packs that are not listed, and shares only the packs of manifests
/// and the packs with an index.
pub(super) fn sweep(shelf: &dyn Shelf) -> Result<()> {
    let pack::Listing { sizes: mut unneeded, damaged, indexes } = pack::list(shelf)?;
    unneeded.retain(|id, _| !indexes.contains_key(id));
    let mut marks = shelf.list(Group::Running)?;
    marks.retain(|mark| Run::try_from(mark.name.clone()).is_ok());
    for mark in &marks {
        if shelf.is_running(&mark.name)? {
            return Ok(());
        }
    }
    for object in manifest::list(shelf)? {
        for id in Manifest::load(shelf, &object)?.packs.keys() {
            unneeded.remove(id);
        }
    }
    unneeded.keys().try_for_each(|id| shelf.remove(Group::Packs, &id.to_string()))?;
    let mut healed = damaged.into_iter().filter(|id| unneeded.contains_key(id));
    healed.try_for_each(|id| pack::unmark(shelf, id))?;
    // A mark that looked dead may have been one that its writer had not locked yet.
    for mark in &marks {
        if !shelf.is_running(&mark.name)? {
            shelf.remove(Group::Running, &mark.name)?;
        }
    }
    Ok(())
}
