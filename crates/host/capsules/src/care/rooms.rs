//! The default placement: three copies, on keepers chosen with their free space as the weight.

use super::{Fleet, Row, space};
use crate::{
    Layout,
    decide::{Rank, usable},
    limits::{COPIES_MAX, COPIES_MIN},
    record::Record,
    records::Records,
};
use althing_protocol::{Result, v1};
use althing_realm::View;
use std::{cmp::Reverse, collections::BTreeMap};
use uuid::Uuid;

/// The keepers that can get data, as of their last reports.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Rooms {
    pub(crate) fleet: Fleet,
    /// The bytes that each keeper can still take. Absent keepers are left out.
    pub(super) free: BTreeMap<u64, u64>,
    /// False while any keeper has not reported its free space, and so counts as unlimited.
    pub(super) are_reported: bool,
}

impl Records {
    /// Blocks.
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
    /// Whether new capsules need layouts of their own. Otherwise they go to the first keepers.
    pub(crate) fn has_choice(&self) -> bool {
        self.fleet.willing.len() > COPIES_MAX
            && self.fleet.is_upgraded()
            && self.are_reported
            && !self.free.is_empty()
    }

    /// The layout of a new capsule. If too few keepers have room, the put tries those with the most.
    pub(crate) fn layout(&self, seed: Uuid, size: u64, silent: &[u64]) -> Layout {
        let mut members = self.takers(seed, size, silent);
        members.truncate(COPIES_MAX);
        if members.len() < COPIES_MIN {
            members = self.roomiest();
            members.truncate(COPIES_MIN);
        }
        // Capsules on the same members then have the same shape.
        members.sort_unstable();
        Layout::copies(members)
    }

    /// The layout of a capsule that no program places. None for the first keepers.
    pub(crate) fn fallback(&self, row: &Row, record: &Record) -> Option<Layout> {
        if row.is_default() {
            return row.layout().cloned();
        }
        // The answer must stay the same during a failing program's grace period.
        let earlier = row.next.as_ref().filter(|next| next.warning.is_some() && self.has_choice());
        let earlier = earlier.and_then(|next| next.layout.clone());
        earlier
            .or_else(|| self.has_choice().then(|| self.layout(seed_of(record), record.size(), &[])))
    }

    /// The keepers with room for `size` bytes, the best first.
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

    /// All keepers that are not absent, the one with the most room first.
    pub(super) fn roomiest(&self) -> Vec<u64> {
        let mut keepers: Vec<_> = self.free.keys().copied().collect();
        keepers.sort_by_key(|id| Reverse(self.free[id]));
        keepers
    }

    pub(super) fn full(&self) -> Vec<u64> {
        self.free.iter().filter(|(_, free)| **free == 0).map(|(id, _)| *id).collect()
    }

    /// Whether too few keepers have room to do without the full ones.
    pub(super) fn are_scarce(&self) -> bool {
        self.free.values().filter(|free| **free > 0).count() < COPIES_MAX
    }
}

/// Capsules with the same first chunk get the same seed, and so move together.
pub(super) fn seed_of(record: &Record) -> Uuid {
    let first = record.links.first().filter(|link| !link.is_list).map(|link| link.name);
    let name = first.or_else(|| record.details.hash.parse().ok());
    name.and_then(|it| it.0.first_chunk().copied()).map_or(record.details.id, Uuid::from_bytes)
}
