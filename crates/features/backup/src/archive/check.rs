//! Reads packs back, and marks the damaged ones. No secret is needed for this.

use super::{
    damaged,
    manifest::Manifest,
    medium::Medium,
    pack::{self, PackId},
};
use althing_protocol::{Hash, Result};

/// Verifies the `chosen` packs of `manifest`. Returns the number of bytes read.
pub(super) fn check(
    medium: &dyn Medium,
    manifest: &Manifest,
    chosen: impl Fn(PackId) -> bool,
) -> Result<u64> {
    let pack::Listing { sizes: stored, damaged: marked, .. } = pack::list(medium)?;
    let mut faults = Vec::new();
    let mut read_bytes = 0;
    for (&id, pack) in manifest.packs.iter().filter(|(id, _)| chosen(**id)) {
        let fault = match stored.get(&id) {
            None => Some("is missing"),
            Some(bytes) if *bytes < pack.bytes => Some("is truncated"),
            Some(bytes) if *bytes > pack.bytes => Some("has been altered"),
            Some(bytes) => match pack::fetch(medium, id, 0..*bytes)? {
                Ok(read) => {
                    (Hash::of(&read).to_string() != pack.hash).then_some("has been altered")
                }
                Err(fault) => Some(fault),
            },
        };
        read_bytes += pack.bytes;
        let needs_mark = stored.contains_key(&id) && !marked.contains(&id);
        match fault {
            Some(fault) if needs_mark && pack::mark(medium, id).is_err() => {
                faults
                    .push(format!("packs/{id} {fault} (cannot mark it as damaged; move it away)"));
            }
            Some(fault) => faults.push(format!("packs/{id} {fault}")),
            // The earlier error was transient, or the pack was restored. Failing to unmark it only wastes space.
            None if marked.contains(&id) => drop(pack::unmark(medium, id)),
            None => {}
        }
    }
    if faults.is_empty() {
        return Ok(read_bytes);
    }
    Err(damaged(medium, &manifest.backup.id, &faults))
}
