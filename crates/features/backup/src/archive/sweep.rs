//! Deletes the packs that no backup needs.

use super::{
    manifest::{self, Manifest},
    medium::{Group, Medium},
    pack::{self, Run},
};
use althing_protocol::Result;

/// While a backup runs, the sweep deletes nothing.
///
/// The order of the three listings makes a lock needless. A backup that has ended before the marks are listed has
/// its manifest. A backup that begins later writes packs that are not listed, and shares only the packs of manifests
/// and the packs with an index.
pub(super) fn sweep(medium: &dyn Medium) -> Result<()> {
    let pack::Listing { sizes: mut unneeded, damaged, indexes } = pack::list(medium)?;
    unneeded.retain(|id, _| !indexes.contains_key(id));
    let mut marks = medium.list(Group::Running)?;
    marks.retain(|mark| Run::try_from(mark.name.clone()).is_ok());
    for mark in &marks {
        if medium.is_running(&mark.name)? {
            return Ok(());
        }
    }
    for object in manifest::list(medium)? {
        for id in Manifest::load(medium, &object)?.packs.keys() {
            unneeded.remove(id);
        }
    }
    unneeded.keys().try_for_each(|id| medium.remove(Group::Packs, &id.to_string()))?;
    let mut healed = damaged.into_iter().filter(|id| unneeded.contains_key(id));
    healed.try_for_each(|id| pack::unmark(medium, id))?;
    // A marker may have looked stale only because its writer had not locked it yet.
    for mark in &marks {
        if !medium.is_running(&mark.name)? {
            medium.remove(Group::Running, &mark.name)?;
        }
    }
    Ok(())
}
