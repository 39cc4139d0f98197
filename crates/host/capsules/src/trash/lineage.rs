//! Keeps the chain of `replaced_by` whole, so that a file's earlier versions can be found under its older names.

use super::{Fate, Position, Trash, Version, record};
use crate::{Change, keys::Keys};
use althing_protocol::Result;
use althing_realm::{View, blocking_with};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};
use uuid::Uuid;

/// The new `replaced_by` of each version.
type Heirs = BTreeMap<Position, Uuid>;

/// Tracks the links of one batch, which the catalog lacks until it is committed.
#[derive(Default)]
pub(super) struct UnlistedLinks {
    heirs: BTreeSet<Uuid>,
    paths_without_heir: BTreeSet<String>,
}

impl UnlistedLinks {
    pub(super) fn add(&mut self, path: &str, heir: Option<Uuid>) {
        match heir {
            Some(heir) => self.heirs.insert(heir),
            None => self.paths_without_heir.insert(path.to_owned()),
        };
    }

    pub(super) fn has_heirs(&self) -> bool {
        !self.heirs.is_empty()
    }

    pub(super) fn has_heir(&self, id: Uuid) -> bool {
        self.heirs.contains(&id)
    }

    /// Whether a file was deleted at `path`, which may have been the first step of a save.
    pub(super) fn lacks_heir(&self, path: &str) -> bool {
        self.paths_without_heir.contains(path)
    }
}

impl Version {
    /// The capsule that this newly dropped file's predecessors must lead to. An overwritten file is a link itself.
    pub(super) fn heir(&self) -> Option<Uuid> {
        (self.is_file() && self.fate != Some(Fate::Overwritten))
            .then_some(self.replaced_by.unwrap_or(self.id))
    }
}

impl Trash {
    /// The versions directly before `version` that do not lead to `heir` yet.
    pub(super) fn predecessors(&self, version: &Version, heir: Uuid) -> Vec<Version> {
        let unlinked = self.draft_before(version).filter(|it| it.replaced_by.is_none());
        let mut found = Vec::from_iter(unlinked);
        if heir != version.id {
            let index = self.records.index();
            // Copies share a UUID, and one must not take the history of another.
            let has_copy = !index.paths_of(version.id).is_empty();
            let linked = index.trash.replaced_by(version.id).into_iter();
            found.extend(linked.filter(|it| !has_copy || it.path == version.path));
        }
        found
    }

    /// Links the versions before those `leaving` the trash to the ones after them.
    pub(super) async fn bridge(self: &Arc<Self>, leaving: BTreeSet<Position>) -> Result<()> {
        let heirs = blocking_with(self, move |this| Ok(this.heirs_without(&leaving))).await?;
        self.commit_in_steps(Vec::from_iter(heirs), Self::link_some).await
    }

    /// Fills one transaction, and removes the links that it has from `pending`. Blocks.
    fn link_some(&self, view: &View, pending: &mut Vec<(Position, Uuid)>) -> Result<Change> {
        let mut change = Change::default();
        let keys = self.records.keyring.get(view)?;
        while !change.is_full()
            && let Some((position, heir)) = pending.pop()
        {
            let Some(keys) = &keys else { continue };
            change = link(change, view, keys, position, heir)?;
        }
        Ok(change)
    }

    /// Blocks.
    fn heirs_without(&self, leaving: &BTreeSet<Position>) -> Heirs {
        let mut heirs = Heirs::new();
        for position in leaving.iter().rev() {
            let Some(version) = self.records.index().trash.at(*position) else { continue };
            let linked = heirs.remove(position).or(version.replaced_by);
            let Some(heir) = linked.or_else(|| self.saved_over(&version)) else { continue };
            heirs.extend(self.predecessors(&version, heir).iter().map(|it| (it.position, heir)));
        }
        heirs
    }
}

/// Records that `heir` replaced the version at `position`. Blocks.
pub(super) fn link(
    change: Change,
    view: &View,
    keys: &Keys,
    position: Position,
    heir: Uuid,
) -> Result<Change> {
    if change.txn.writes.contains_key(&position.key()) {
        return Ok(change);
    }
    let Some(mut record) = record(view, keys, position)? else { return Ok(change) };
    let origin = record.details.origin.as_mut().filter(|it| it.replaced_by != Some(heir));
    let Some(origin) = origin else { return Ok(change) };
    origin.replaced_by = Some(heir);
    Ok(change.and(position.rewrite(view, keys, &record)?))
}
