//! Deletes the packs that no backup needs.

use super::{
    manifest::{self, Manifest},
    medium::{Group, Medium},
    pack::{self, Run},
};
use althing_protocol::Result;

/// Deletes unreferenced packs, unless a backup is running.
///
/// Listing packs, then markers, then manifests avoids the need for a lock. A backup that finished before the marker
/// listing has a manifest. One that starts later writes unlisted packs, and only reuses packs that have a manifest or
/// index.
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
