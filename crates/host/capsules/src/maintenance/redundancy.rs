//! Estimates the effect of losing some members. Capsules are grouped by layout, so a million cost no more than ten.

use super::{Capacity, Fleet, census::Shape, fleet::spare};
use crate::{Capsules, Layout};
use althing_chunks::{Placement, limits::COPIES_MAX};
use althing_protocol::Result;
use althing_realm::{Freshness, blocking_with};
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

/// A member's report on its own store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Holding {
    /// Number of capsules for which the member may be missing an assigned part.
    pub lacking: u64,
    /// Number of `lacking` capsules that could not be rebuilt from responding members on the last attempt.
    pub unobtainable: u64,
    /// Number of capsules found to have a chunk that is missing on all members.
    pub damaged: u64,
    /// Whether the member has space for new chunks.
    pub has_room: bool,
    /// Free bytes, or `u64::MAX` if unlimited. None if the disk is missing.
    #[serde(default)]
    pub room_bytes: Option<u64>,
    /// Bytes assigned to the member that it lacks the space to store.
    #[serde(default)]
    pub blocked_bytes: u64,
}

/// The layouts of all capsules at one moment.
#[derive(Clone, Debug, Default)]
pub struct Redundancy {
    fleet: Fleet,
    /// The number of capsules with each shape.
    shapes: Vec<(Arc<Shape>, u64)>,
    /// Number of members available to placement programs, based on their last reported free space.
    candidates: usize,
    /// Bytes assigned to each member by default placement. `stored_bytes` is the total size of those capsules.
    loads: BTreeMap<u64, u64>,
    stored_bytes: u64,
    /// This node's free space, keyed by its member id.
    own_room: BTreeMap<u64, u64>,
}

/// The effect of losing some members. Includes capsules in the trash.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Exposure {
    /// Number of capsules that would certainly be lost.
    pub lost: u64,
    /// Upper bound on additional losses, where the remaining holders are unreachable or missing parts.
    pub at_risk: u64,
    /// Capsules that the responding members cannot serve, including lost ones.
    pub unreadable: u64,
    /// Number of `unreadable` capsules that would remain so even if all members responded.
    pub damaged: u64,
    /// Whether puts would fail because too few reachable keepers have free space.
    pub refuses_puts: bool,
    /// Like `refuses_puts`, but for any layout chosen by a placement program.
    pub refuses_placed_puts: bool,
}

impl Capsules {
    /// Returns this node's view of all capsule layouts.
    pub async fn redundancy(self: &Arc<Self>) -> Result<Redundancy> {
        if self.realm.observes() {
            return Ok(Redundancy::default());
        }
        let read = self.inspect(Freshness::Local, |this, view| {
            let fleet = this.records.fleet(view)?;
            let nodes = this.records.nodes(view)?;
            let candidates =
                nodes.iter().filter(|node| !node.is_absent && node.free_bytes > 0).count();
            let chunks = &this.store.local_chunks;
            let own_room = BTreeMap::from_iter(
                chunks.check_is_mounted().map(|()| (this.realm.me(), chunks.offered_bytes())),
            );
            let census = &this.records.index().census;
            let shapes =
                census.tally.iter().map(|(shape, it)| (Arc::clone(shape), it.count)).collect();
            let (loads, stored_bytes) = census.default_loads();
            Ok(Redundancy { fleet, shapes, candidates, loads, stored_bytes, own_room })
        });
        read.await
    }

    /// Reports this node's storage status, after indexing capsules up to log entry `index`.
    pub async fn holding(self: &Arc<Self>, index: u64) -> Result<Holding> {
        let backlog = self.maintenance.repair_backlog(index).await?;
        blocking_with(self, move |this| {
            let chunks = &this.store.local_chunks;
            let is_mounted = chunks.check_is_mounted().is_ok();
            Ok(Holding {
                lacking: if is_mounted {
                    backlog.to_check + backlog.to_obtain - backlog.to_read_back
                } else {
                    u64::MAX
                },
                unobtainable: backlog.unreadable.count(),
                damaged: backlog.damaged.count(),
                has_room: is_mounted && !chunks.is_full(),
                room_bytes: is_mounted.then(|| chunks.offered_bytes()),
                blocked_bytes: backlog.left_bytes - backlog.unblocked_bytes,
            })
        })
        .await
    }
}

impl Redundancy {
    /// The member that has the only copy of the capsules with the default placement, if there are such capsules.
    pub fn sole_keeper(&self) -> Option<u64> {
        let [keeper] = self.fleet.willing[..] else { return None };
        self.shapes.iter().any(|(shape, _)| shape.is_default()).then_some(keeper)
    }

    /// Returns the capacity of the keepers in `answering`, or `None` if there are none or any has not reported.
    pub fn capacity(&self, answering: &BTreeMap<u64, Option<Holding>>) -> Option<Capacity> {
        let fleet = &self.fleet;
        let mut free = BTreeMap::new();
        let keepers = fleet.keepers();
        let mut loads = self.loads.clone();
        for (id, word) in answering.iter().filter(|(id, _)| keepers.contains(id)) {
            let room = self.own_room.get(id).copied().or_else(|| word.as_ref()?.room_bytes)?;
            let blocked_bytes = word.map_or(0, |word| word.blocked_bytes);
            loads.entry(*id).and_modify(|load| *load = load.saturating_sub(blocked_bytes));
            // Ignore a full machine that is often off, since puts do not depend on it.
            if room > 0 || !fleet.often_off.contains(id) {
                free.insert(*id, room);
            }
        }
        let now = Capacity::of(&free, &loads, self.stored_bytes);
        // Rebalancing never targets machines that are often off, so their free space must not delay the low-space
        // warning.
        for (_, room) in free.iter_mut().filter(|(id, _)| fleet.often_off.contains(id)) {
            *room = now.free_bytes.min(*room);
        }
        let balanced_bytes = Capacity::of(&free, &loads, self.stored_bytes).balanced_bytes;
        (!free.is_empty()).then_some(Capacity { balanced_bytes, ..now })
    }

    /// Returns a member whose unknown free space prevents the realm from using all its keepers.
    pub fn held_back_by(&self) -> Option<u64> {
        self.fleet.held_back_by().filter(|_| self.fleet.willing.len() > COPIES_MAX)
    }

    /// Estimates the effect of permanently losing the `absent` members. `answering` maps responding members to their
    /// reports.
    pub fn without(
        &self,
        absent: &BTreeSet<u64>,
        answering: &BTreeMap<u64, Option<Holding>>,
    ) -> Exposure {
        let case = Case { fleet: &self.fleet, absent, answering };
        let mut exposure = Exposure::default();
        for (shape, count) in &self.shapes {
            case.add(shape, *count, &mut exposure);
        }
        case.correct_by_repair(&mut exposure);

        let Fleet { members, willing, often_off, .. } = self.fleet.clone();
        let takers = case.takers(&willing);
        let placement = Placement { willing, members, often_off };
        // Do not report failing puts until at least one member has published its storage label.
        exposure.refuses_puts = !placement.members.is_empty()
            && takers < placement.copies_needed(|id| !case.answers(id), |id| !case.has_room(id));
        let placed = self.shapes.iter().filter(|(shape, _)| !shape.is_default());
        let layouts = placed.filter_map(|(shape, _)| shape.layout.as_ref());
        // A decision that needs more members than the realm has falls back to the default.
        let mut followed = layouts.filter(|layout| layout.members.len() <= self.candidates);
        exposure.refuses_placed_puts = followed.any(|layout| takers < takers_needed(layout));
        exposure
    }
}

/// The failure scenario evaluated by [`Redundancy::without`].
struct Case<'a> {
    fleet: &'a Fleet,
    absent: &'a BTreeSet<u64>,
    answering: &'a BTreeMap<u64, Option<Holding>>,
}

impl Case<'_> {
    /// Adds `count` capsules with `shape` to `exposure`.
    fn add(&self, shape: &Shape, count: u64, exposure: &mut Exposure) {
        let in_force = Vec::from_iter(sources(shape).map(|layout| self.fleet.resolve(layout)));
        let possible = Vec::from_iter(sources(shape).map(|layout| self.widest(layout)));
        let holders = || possible.iter().flat_map(|layout| layout.members.iter().copied());
        let is_readable = suffice(&in_force, |id| self.answers(id));
        if !is_readable {
            exposure.unreadable += count;
        }
        // Any storage member may have received parts as a substitute during a put.
        let mut concerned = holders().chain(self.fleet.willing.iter().copied());
        let is_lost_already = !suffice(&possible, |id| self.is_member(id));
        if is_lost_already || !concerned.any(|id| self.absent.contains(&id)) {
            return;
        }
        if !suffice(&possible, |id| self.stays(id)) {
            // Parts that the layout's members report as missing may be on a substitute member.
            let words = holders().filter(|_| shape.layout.is_some());
            let gaps = words.filter_map(|id| self.holding(id)).map(|holding| holding.lacking);
            let gaps = gaps.fold(0, u64::saturating_add).min(count);
            exposure.lost += count - gaps;
            exposure.at_risk += gaps;
        } else if !is_readable {
            exposure.at_risk += count;
        } else if !suffice(&in_force, |id| self.answers(id) && self.lacking(id) == 0) {
            let gaps = holders().filter(|id| self.answers(*id)).map(|id| self.lacking(id));
            exposure.at_risk += gaps.fold(0, u64::saturating_add).min(count);
        }
    }

    /// Corrects the estimate using repair results, since layouts only describe where data should be.
    fn correct_by_repair(&self, exposure: &mut Exposure) {
        let words = || self.answering.values().flatten();
        exposure.damaged = words().map(|word| word.damaged).max().unwrap_or(0);
        let mut missing = exposure.damaged;
        if self.fleet.members.iter().any(|id| !self.answering.contains_key(id)) {
            missing = words().map(|word| word.unobtainable).fold(missing, u64::max);
        }
        exposure.unreadable = exposure.unreadable.max(missing);
        if self.absent.iter().all(|id| self.answering.contains_key(id)) {
            // Losing responding members cannot lose data that none of them has.
            let of_lost = missing.min(exposure.lost);
            exposure.lost -= of_lost;
            exposure.at_risk = exposure.at_risk.saturating_sub(missing - of_lost);
        }
    }

    /// Counts the `members` that can accept a put.
    fn takers(&self, members: &[u64]) -> usize {
        members.iter().filter(|id| self.answers(**id) && self.has_room(**id)).count()
    }

    fn is_member(&self, id: u64) -> bool {
        self.fleet.members.contains(&id)
    }

    fn stays(&self, id: u64) -> bool {
        self.is_member(id) && !self.absent.contains(&id)
    }

    fn answers(&self, id: u64) -> bool {
        self.stays(id) && self.answering.contains_key(&id)
    }

    fn holding(&self, id: u64) -> Option<Holding> {
        self.answering.get(&id).copied().flatten()
    }

    /// Returns how many capsules the member may be missing. Assumes all of them if it has not reported.
    fn lacking(&self, id: u64) -> u64 {
        self.holding(id).map_or(u64::MAX, |holding| holding.lacking)
    }

    fn has_room(&self, id: u64) -> bool {
        self.holding(id).is_none_or(|holding| holding.has_room)
    }

    /// Returns `layout`, or for the implicit layout, every member that may ever have been a keeper.
    fn widest(&self, layout: Option<&Layout>) -> Layout {
        layout.cloned().unwrap_or(Layout { stripe: None, members: self.fleet.willing.clone() })
    }
}

/// The layouts that can serve capsules with `shape`, including the old one during a move. None is the default.
fn sources(shape: &Shape) -> impl Iterator<Item = Option<&Layout>> {
    let before = shape.moving_from.iter().map(|source| source.layout.as_ref());
    before.chain([shape.layout.as_ref()])
}

/// Returns whether the members matching `gives` can reconstruct the data under any of `layouts`.
fn suffice(layouts: &[Layout], gives: impl Fn(u64) -> bool) -> bool {
    layouts.iter().any(|layout| spare(layout, &gives) >= 0)
}

/// Returns the minimum members needed for a put with `layout`. Two full copies can substitute for shards.
fn takers_needed(layout: &Layout) -> usize {
    if layout.stripe.is_some() { 2 } else { layout.members.len() / 2 + 1 }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Stripe, maintenance::LayoutOverride};

    const WHOLE: Holding = Holding {
        lacking: 0,
        unobtainable: 0,
        damaged: 0,
        has_room: true,
        room_bytes: None,
        blocked_bytes: 0,
    };

    /// Ten capsules with `layout`, in a realm of these `keepers`.
    fn ten(keepers: &[u64], layout: Option<Layout>) -> Redundancy {
        let shape = Shape {
            copies: layout.is_none().then_some(COPIES_MAX),
            layout,
            ..Shape::of(&LayoutOverride::default())
        };
        let shapes = vec![(Arc::new(shape), 10)];
        Redundancy {
            fleet: Fleet::of(keepers, &[]),
            shapes,
            candidates: keepers.len(),
            ..Redundancy::default()
        }
    }

    fn whole(members: &[u64]) -> BTreeMap<u64, Option<Holding>> {
        members.iter().map(|id| (*id, Some(WHOLE))).collect()
    }

    #[test]
    fn losing_the_only_keeper_loses_all_capsules() {
        let capsules = ten(&[1], None);
        let all = whole(&[1, 2, 3]);
        let lost = Exposure { lost: 10, unreadable: 10, refuses_puts: true, ..Exposure::default() };
        assert_eq!(capsules.without(&[1].into(), &all), lost);
        assert_eq!(capsules.without(&[2].into(), &all), Exposure::default());
        assert_eq!((capsules.sole_keeper(), ten(&[1, 2], None).sole_keeper()), (Some(1), None));
    }

    #[test]
    fn shards_tolerate_one_lost_member_per_parity_shard() {
        let layout = Layout { stripe: Some(Stripe { data: 2, parity: 1 }), members: vec![1, 2, 4] };
        let capsules = ten(&[1, 2, 3, 4, 5], Some(layout));
        let all = whole(&[1, 2, 3, 4, 5]);
        let lost = |absent: [u64; 2]| capsules.without(&absent.into(), &all).lost;
        assert_eq!([lost([1, 5]), lost([1, 4])], [0, 10]);
    }

    #[test]
    fn copy_counts_only_if_its_member_reports_being_complete() {
        let at_risk = |other: Option<Option<Holding>>| {
            let mut answering = whole(&[1]);
            answering.extend(other.map(|word| (2, word)));
            let exposure = ten(&[1, 2], None).without(&[1].into(), &answering);
            assert_eq!(exposure.lost, 0);
            exposure.at_risk
        };
        assert_eq!(at_risk(Some(Some(WHOLE))), 0);
        assert_eq!(at_risk(Some(Some(Holding { lacking: 3, ..WHOLE }))), 3);
        assert_eq!([at_risk(Some(None)), at_risk(None)], [10, 10]);
    }

    #[test]
    fn a_new_keeper_that_cannot_fetch_the_capsules_does_not_count_as_having_them() {
        let empty = Holding { lacking: 10, unobtainable: 10, ..WHOLE };
        let capsules = ten(&[1, 2], None);
        let answering = [(2, Some(empty))].into();
        assert_eq!(capsules.without(&[].into(), &answering).unreadable, 10);
        let at_risk = |id| capsules.without(&[id].into(), &answering).at_risk;
        assert_eq!([1, 2].map(at_risk), [10, 0]);
    }

    #[test]
    fn parts_missing_on_a_full_member_may_be_on_any_substitute() {
        let capsules = ten(&[1, 2], Some(Layout { stripe: None, members: vec![2] }));
        let mut answering = whole(&[1]);
        answering.insert(2, Some(Holding { lacking: 3, has_room: false, ..WHOLE }));
        let without = |id| capsules.without(&[id].into(), &answering);
        assert_eq!([1, 2].map(without).map(|it| (it.lost, it.at_risk)), [(0, 3), (7, 3)]);
    }

    #[test]
    fn with_a_full_keeper_the_next_failure_stops_puts() {
        let mut answering = whole(&[1, 2]);
        answering.insert(3, Some(Holding { lacking: 1, has_room: false, ..WHOLE }));
        let refuses = |id| ten(&[1, 2, 3], None).without(&[id].into(), &answering).refuses_puts;
        assert_eq!([1, 2, 3].map(refuses), [true, true, false]);
    }

    #[test]
    fn a_placement_already_blocked_by_a_full_member_does_not_stop_puts() {
        let capsules = ten(&[1, 2], Some(Layout { stripe: None, members: vec![1, 2] }));
        let refuses = |candidates| {
            let capsules = Redundancy { candidates, ..capsules.clone() };
            capsules.without(&[2].into(), &whole(&[1, 2])).refuses_placed_puts
        };
        assert_eq!([2, 1].map(refuses), [true, false]);
    }
}
