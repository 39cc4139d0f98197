//! The default placement: three copies, on keepers weighted by free space.

use super::{Fleet, LayoutOverride, space};
use crate::{
    Layout,
    limits::COPIES_MIN,
    placement::{Rank, usable},
    record::Record,
    records::Records,
};
use althing_chunks::limits::COPIES_MAX;
use althing_protocol::{Result, v1};
use althing_realm::View;
use std::{cmp::Reverse, collections::BTreeMap};
use uuid::Uuid;

/// The available keepers and their last reported free space.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Rooms {
    pub(crate) fleet: Fleet,
    /// Free bytes per keeper, excluding absent keepers.
    pub(super) free: BTreeMap<u64, u64>,
    /// False while any keeper has not reported its free space, and so counts as unlimited.
    pub(super) are_reported: bool,
}

impl Records {
    /// Returns the available keepers and their free space. Blocks.
    pub(crate) fn rooms(&self, view: &View) -> Result<Rooms> {
        let members = self.realm.members()?;
        let fleet = Fleet::read(view, &members)?;
        let present = || members.iter().filter(|it| fleet.stays(it.id) && fleet.is_there(it.id));
        let free = |it: &v1::Member| (it.id, space::reported(it).unwrap_or(u64::MAX));
        let are_reported = present().all(|member| space::reported(member).is_some());
        Ok(Rooms { free: present().map(free).collect(), are_reported, fleet })
    }
}

impl Rooms {
    /// Returns whether new capsules need an explicit layout, instead of defaulting to the first keepers.
    pub(crate) fn has_choice(&self) -> bool {
        self.fleet.willing.len() > COPIES_MAX && self.are_reported && !self.free.is_empty()
    }

    /// Chooses a new capsule's layout. If too few keepers have enough space, falls back to those with the most.
    pub(crate) fn layout(&self, seed: Uuid, size: u64, silent: &[u64]) -> Layout {
        let mut members = self.takers(seed, size, silent);
        members.truncate(COPIES_MAX);
        if members.len() < COPIES_MIN {
            members = self.roomiest();
            members.truncate(COPIES_MIN);
        }
        // Sort so that capsules on the same members have equal layouts.
        members.sort_unstable();
        Layout::copies(members)
    }

    /// Returns the layout to use when no program decides. `None` means the implicit layout on the first keepers.
    pub(crate) fn fallback(&self, row: &LayoutOverride, record: &Record) -> Option<Layout> {
        if row.is_default() {
            return row.layout().cloned();
        }
        // Reuse the pending layout, so that the result is stable during a failing program's grace period.
        let earlier = row.next.as_ref().filter(|next| next.warning.is_some() && self.has_choice());
        let earlier = earlier.and_then(|next| next.layout.clone());
        earlier
            .or_else(|| self.has_choice().then(|| self.layout(seed_of(record), record.size(), &[])))
    }

    /// Returns the keepers with space for `size` bytes, best first.
    pub(super) fn takers(&self, seed: Uuid, size: u64, silent: &[u64]) -> Vec<u64> {
        let steady = self.free.iter().filter(|(id, _)| !self.fleet.often_off.contains(id));
        let usable = usable(steady.map(|(_, free)| *free), COPIES_MAX);
        let mut takers: Vec<_> =
            self.free.iter().filter(|(_, free)| **free >= size.max(1)).collect();
        takers.sort_by_cached_key(|&(id, free)| {
            (
                silent.contains(id),
                self.fleet.often_off.contains(id),
                Rank::weighted(seed, *id, *free, usable),
            )
        });
        takers.into_iter().map(|(id, _)| *id).collect()
    }

    /// Returns the available keepers, in descending order of free space.
    pub(super) fn roomiest(&self) -> Vec<u64> {
        let mut keepers: Vec<_> = self.free.keys().copied().collect();
        keepers.sort_by_key(|id| Reverse(self.free[id]));
        keepers
    }

    pub(super) fn full(&self) -> Vec<u64> {
        self.free.iter().filter(|(_, free)| **free == 0).map(|(id, _)| *id).collect()
    }

    /// Returns whether too few keepers have free space for a full set of copies.
    pub(super) fn are_scarce(&self) -> bool {
        self.free.values().filter(|free| **free > 0).count() < COPIES_MAX
    }
}

/// Derives the placement seed. Capsules that share a first chunk get the same seed, so they move together.
pub(super) fn seed_of(record: &Record) -> Uuid {
    let first = record.links.first().filter(|link| !link.is_list).map(|link| link.name);
    let name = first.or_else(|| record.details.hash.parse().ok());
    name.and_then(|it| it.0.first_chunk().copied()).map_or(record.details.id, Uuid::from_bytes)
}
