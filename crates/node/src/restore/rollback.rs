//! Makes a snapshot restore a recovery if it could revive access, or requests to devices.
//!
//! This happens before the realm is swapped in, so no node ever starts without the record. Any other realm of one
//! member gets back exactly the state that was saved.

use super::{access::RestoredAccess, backup::owner};
use althing_context::LastRecovery;
use althing_protocol::{RealmId, Result};
use althing_realm::{AtRest, Realm, View, kv};
use std::path::Path;

/// Records whose readers consult [`LastRecovery`]. Tokens and rules alone do not count: their readers ignore it, so
/// those are restored with an unchanged state hash.
const REVOCABLE: [&str; 6] = [
    althing_apps::HOOK_RECORDS,
    althing_capsules::share::RECORDS,
    "/.althing/nodes/app-sessions/",
    "/.althing/nodes/devices/",
    "/.althing/nodes/passwords/",
    "/.althing/nodes/sign-in/codes/",
];

/// What going back to a snapshot does to access.
#[derive(Clone, Debug)]
pub struct Rollback {
    /// The time of the snapshot's last entry.
    pub time_us: u64,
    /// Who has access afterwards.
    pub access: RestoredAccess,
}

impl Rollback {
    /// Finishes the realm in `folder`, which the node in `dir` has restored from a snapshot of entry `index`. Blocks.
    pub(super) fn finish(dir: &Path, folder: &Path, realm: RealmId, index: u64) -> Result<Self> {
        let needs_recovery = read(folder, |view| {
            let is_recovered = LastRecovery::read(view)?.follows(index);
            Ok(!is_recovered && has_revocable(view)?)
        })?;
        if needs_recovery {
            Realm::recover(folder, owner(dir)?)?;
        }
        read(folder, |view| {
            let access = RestoredAccess::at_rest(realm, view)?;
            Ok(Self { time_us: view.applied().timestamp_us, access })
        })
    }
}

fn read<T>(folder: &Path, work: impl FnOnce(&View) -> Result<T>) -> Result<T> {
    work(&AtRest::open(folder)?.view())
}

fn has_revocable(view: &View) -> Result<bool> {
    for prefix in REVOCABLE {
        if kv::first(view, prefix, prefix.as_bytes())?.is_some() {
            return Ok(true);
        }
    }
    Ok(false)
}
