//! Evaluates a caller's share link grants: location visibility and selected files.

use super::{BROWSE, NO_POSITIONS, POSITIONS, Positions, links::may_be_link, names};
use crate::{Found, access::need};
use althing_operations::Context;
use althing_protocol::{Result, SYS, grant::PRESENT};
use althing_realm::{Realm, access::Grantee};

/// A snapshot of one caller's grants.
pub(crate) struct Rights {
    caller: Grantee,
    is_link: bool,
}

impl Rights {
    pub(crate) fn of(realm: &Realm, context: &Context) -> Result<Self> {
        let caller = realm.grantee(&context.caller.key)?;
        let (stored, _) = realm.grants()?;
        // Stored grants can name a link's key, but it then has others in their place.
        let is_link = may_be_link(&stored, &context.caller.key) || caller.differs_from(&stored);
        Ok(Self { caller, is_link })
    }

    /// Decides location visibility. Locations are hidden if the caller can read the file only through links that hide
    /// them.
    pub(crate) fn positions(&self, found: &Found) -> Positions {
        let hides = found.positions == Positions::Hidden
            || found.paths().any(|path| self.hides_positions_at(path) || self.has_lost(path));
        if hides { Positions::Hidden } else { Positions::Shown }
    }

    /// Whether the caller's link has ended since the request was admitted. Its options are then unknown.
    pub(super) fn has_lost(&self, path: &str) -> bool {
        self.is_link && !self.caller.may(&need("get", path))
    }

    /// Checks a link again after a lookup, which may have seen a later state, with another file at the path.
    pub(super) fn check_link(&self, found: &Found) -> Result<()> {
        if !self.is_link {
            return Ok(());
        }
        let list = need("list", &found.path);
        let allowed = self.caller.allow(&need("get", &found.path));
        allowed.or_else(|error| self.caller.allow(&list).or(Err(error)))
    }

    /// Returns the part of `path` below the nearest shared folder, if the caller reads it only as a guest of that folder.
    pub(super) fn below_shared_folder<'a>(&self, path: &'a str) -> Option<&'a str> {
        if !self.is_link {
            return None;
        }
        let get = need("get", path);
        let mut longest = None;
        for grant in self.caller.grants().filter(|grant| grant.covers(&get)) {
            if ![PRESENT, POSITIONS, NO_POSITIONS].iter().any(|option| names(grant, option)) {
                return None;
            }
            longest = longest.max(Some(grant.prefix.len()));
        }
        path.get(longest?..).filter(|below| !below.is_empty())
    }

    fn hides_positions_at(&self, path: &str) -> bool {
        let get = need("get", path);
        let longest = |positions| {
            let grants =
                self.caller.grants().filter(|it| it.covers(&get) && Positions::of(it) == positions);
            grants.map(|grant| grant.prefix.len()).max()
        };
        if longest(Positions::Hidden).is_none() {
            return false;
        }
        // Grants on parent folders do not apply inside a private folder.
        let privacy = self.caller.privacy();
        let reserving = privacy.exclusive_grants().filter(|it| it.covers(&get));
        let floor = reserving.map(|grant| grant.prefix.len()).max().unwrap_or(0);
        longest(Positions::Shown).is_none_or(|length| length < floor)
    }

    /// Whether the caller has a share link to selected files in a folder that covers `prefix`.
    pub(crate) fn browses(&self, prefix: &str) -> bool {
        let browse = need(BROWSE, prefix);
        self.caller.grants().any(|grant| names(grant, BROWSE) && grant.covers(&browse))
    }

    /// Returns the path of a shared file under `folder`. If there is one, the guest must be able to see `folder` to
    /// reach it.
    pub(crate) fn chosen_in(&self, folder: &str) -> Option<&[u8]> {
        if !self.browses(folder) {
            return None;
        }
        let listing = self.caller.grants().filter(|grant| grant.is_for(SYS, "list"));
        listing
            .map(|grant| grant.prefix.as_slice())
            .find(|path| path.starts_with(folder.as_bytes()))
    }
}
