//! What a caller's grants say about positions and chosen files.

use super::{BROWSE, Positions, names};
use crate::{Found, access::need};
use althing_machine::Subject;
use althing_operations::Context;
use althing_protocol::{PublicKey, Result, SYS, v1::Grant};
use althing_realm::{GrantTable, Realm};
use std::sync::Arc;

/// The grants of one caller at one moment.
pub(crate) struct Rights {
    table: Arc<GrantTable>,
    now_us: u64,
    key: PublicKey,
}

impl Rights {
    pub(crate) fn of(realm: &Realm, context: &Context) -> Result<Self> {
        let (table, now_us) = realm.grants()?;
        Ok(Self { table, now_us, key: context.caller.key })
    }

    fn grants(&self) -> impl Iterator<Item = &Grant> {
        self.table.live_grants(Subject::Key(&self.key), self.now_us).map(|(_, grant)| grant)
    }

    /// Positions are hidden if only the grants of links let the caller read the file.
    pub(crate) fn positions(&self, found: &Found) -> Positions {
        let hides = found.positions == Positions::Hidden
            || found.paths().any(|path| self.hides_positions_at(path));
        if hides { Positions::Hidden } else { Positions::Shown }
    }

    fn hides_positions_at(&self, path: &str) -> bool {
        let get = need("get", path);
        let longest = |positions| {
            let grants =
                self.grants().filter(|it| it.covers(&get) && Positions::of(it) == positions);
            grants.map(|grant| grant.prefix.len()).max()
        };
        if longest(Positions::Hidden).is_none() {
            return false;
        }
        // In a private folder, the grants for the folders above it don't count.
        let reserving = self.table.exclusive_grants(self.now_us).filter(|it| it.covers(&get));
        let floor = reserving.map(|grant| grant.prefix.len()).max().unwrap_or(0);
        longest(Positions::Shown).is_none_or(|length| length < floor)
    }

    /// Whether the caller has a link to chosen files, in a folder that covers `prefix`.
    pub(crate) fn browses(&self, prefix: &str) -> bool {
        let browse = need(BROWSE, prefix);
        self.grants().any(|grant| names(grant, BROWSE) && grant.covers(&browse))
    }

    /// The path of a chosen file in `folder`. The guest needs to see the folder in order to get there.
    pub(crate) fn chosen_in(&self, folder: &str) -> Option<&[u8]> {
        if !self.browses(folder) {
            return None;
        }
        let listing = self.grants().filter(|grant| grant.is_for(SYS, "list"));
        listing
            .map(|grant| grant.prefix.as_slice())
            .find(|path| path.starts_with(folder.as_bytes()))
    }
}
