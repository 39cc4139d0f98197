//! Where a capsule of the default placement goes next. A copy stays where it is unless there is a reason to move it.

use crate::{
    Layout,
    care::{Rooms, census::Shape},
    decide::Rank,
    limits::{COPIES_MAX, COPIES_MIN},
};
use uuid::Uuid;

/// The facts that the decisions of one pass share.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Planner {
    pub(super) rooms: Rooms,
    pub(super) silent: Vec<u64>,
    /// While rebalancing: the free space that the realm can achieve. New files cannot use a keeper's space beyond that,
    /// so such a keeper takes copies from those with less.
    pub(super) level: Option<u64>,
}

/// The facts of one capsule.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub(super) shape: &'a Shape,
    pub(super) seed: Uuid,
    pub(super) size: u64,
    /// Whether it exists only in the trash, and will expire.
    pub(super) is_deleted: bool,
    /// The members that should have it, and have no room to fetch it.
    pub(super) blocked: &'a [u64],
}

#[derive(Debug, PartialEq)]
pub(super) struct Move {
    /// The members that have the capsule, unless an earlier move is still under way.
    pub(super) from: Layout,
    pub(super) to: Layout,
    pub(super) is_thinned: bool,
}

impl Planner {
    /// None if the capsule stays as it is.
    pub(super) fn next(&self, subject: Subject<'_>) -> Option<Move> {
        let Subject { shape, is_deleted, blocked, .. } = subject;
        let was_thinned = shape.copies? < COPIES_MAX;
        let mut is_thinned = was_thinned && is_deleted;
        let home = self.home(shape)?;
        let mut to = self.mend(subject, &home, if is_thinned { COPIES_MIN } else { COPIES_MAX })?;
        let is_at_rest =
            to == home && shape.moving_from.is_none() && to.iter().all(|id| self.answers(*id));
        if is_at_rest && to.len() == COPIES_MAX {
            self.rebalance(subject, &mut to);
        }
        if is_deleted && is_at_rest && to == home && to.len() == COPIES_MAX {
            is_thinned = self.thin(subject.seed, &mut to);
        }
        is_thinned |= is_deleted && !blocked.is_empty() && to.len() == COPIES_MIN;
        // The first keepers keep retrying on their own, which needs no row.
        let gains_nothing =
            shape.layout.is_none() && !is_thinned && to.iter().all(|id| home.contains(id));
        if gains_nothing || (to == home && is_thinned == was_thinned) {
            return None;
        }
        let from = Layout::copies(home.into_iter().filter(|id| !blocked.contains(id)).collect());
        Some(Move { from, to: Layout::copies(to), is_thinned })
    }

    /// Updates the free space for a move of `size` bytes.
    pub(super) fn book(&mut self, from: &Layout, to: &Layout, size: u64) {
        for (id, free) in &mut self.rooms.free {
            match (from.members.contains(id), to.members.contains(id)) {
                (false, true) => *free = free.saturating_sub(size),
                (true, false) if self.level.is_some() => *free = free.saturating_add(size),
                _ => {}
            }
        }
    }

    fn answers(&self, member: u64) -> bool {
        self.rooms.free.contains_key(&member) && !self.silent.contains(&member)
    }

    /// The present members of the capsule, sorted. None if it must stay with the first keepers.
    fn home(&self, shape: &Shape) -> Option<Vec<u64>> {
        let Rooms { fleet, free, .. } = &self.rooms;
        let mut home = match &shape.layout {
            Some(layout) => layout.members.clone(),
            None if !fleet.is_upgraded() => return None,
            None if fleet.willing.len() > COPIES_MAX && !self.rooms.has_choice() => return None,
            // The next keeper would stand in for an absent one, whatever its room.
            None if free.len() > COPIES_MAX => fleet.willing[..COPIES_MAX].to_vec(),
            None => fleet.resolve(None).members,
        };
        home.sort_unstable();
        Some(home)
    }

    /// `home` with absent and blocked members replaced. None if it is better to wait.
    fn mend(&self, subject: Subject<'_>, home: &[u64], copies: usize) -> Option<Vec<u64>> {
        let (Subject { shape, seed, size, blocked, .. }, fleet) = (subject, &self.rooms.fleet);
        let source = shape.moving_from.as_ref().map(|from| fleet.resolve(from.layout.as_ref()));
        let mut holders = home.iter().chain(source.iter().flat_map(|it| &it.members));
        let may_return = |id: &u64| fleet.members.contains(id);
        if home.iter().any(may_return) && !holders.any(|id| fleet.is_there(*id)) {
            return None;
        }

        let is_fit = |id: &u64| self.rooms.free.contains_key(id) && !blocked.contains(id);
        let mut to: Vec<_> = home.iter().copied().filter(is_fit).collect();
        // These members have their copies, and so need no room.
        let earlier =
            source.filter(|it| it.stripe.is_none()).map(|it| it.members).unwrap_or_default();
        if to.len() < copies {
            let takers = self.rooms.takers(seed, size, &self.silent);
            fill(&mut to, copies, earlier.iter().copied().chain(takers).filter(is_fit));
        }
        let is_retiring = |id: &u64| {
            !fleet.stays(*id)
                && fleet.is_there(*id)
                && !self.silent.contains(id)
                && !blocked.contains(id)
        };
        // A copy that fits nowhere else stays, which keeps its member from leaving.
        let retiring = home.iter().chain(&earlier).copied().filter(is_retiring);
        // If several are leaving, all removals but one may still be refused.
        let leaving = fleet.willing.iter().filter(|id| is_retiring(id)).count();
        let needed = copies.min(home.len()).min(self.rooms.free.len() + leaving.saturating_sub(1));
        fill(&mut to, needed, retiring);

        // A gone member that nobody can replace may yet come back.
        let all_stay = blocked.is_empty() && home.iter().all(|id| fleet.stays(*id));
        if all_stay && shape.moving_from.is_none() && to.iter().all(|id| home.contains(id)) {
            return Some(home.to_vec());
        }
        // After a restore, the chunks may be on a member that has no room for a second copy.
        if to.is_empty() && blocked.is_empty() {
            to.extend(self.rooms.roomiest().first());
        }
        to.sort_unstable();
        Some(to).filter(|to| !to.is_empty())
    }

    fn rebalance(&self, Subject { seed, size, .. }: Subject<'_>, members: &mut [u64]) {
        let (Some(level), free) = (self.level, &self.rooms.free) else { return };
        for receiver in self.rooms.roomiest() {
            let has_spare_room = size > 0 && free[&receiver].saturating_sub(size) >= level;
            if !has_spare_room
                || members.contains(&receiver)
                || self.rooms.fleet.often_off.contains(&receiver)
            {
                continue;
            }
            let donors = members.iter_mut().filter(|id| free[*id] < level);
            if let Some(donor) = donors.min_by_key(|id| Rank::even(seed, **id)) {
                *donor = receiver;
            }
        }
        members.sort_unstable();
    }

    /// If new files need the room of a full member, takes such a member out of `members`. Returns whether it did.
    fn thin(&self, seed: Uuid, members: &mut Vec<u64>) -> bool {
        let full = self.rooms.full().into_iter().filter(|id| members.contains(id));
        let chosen =
            full.min_by_key(|id| Rank::even(seed, *id)).filter(|_| self.rooms.are_scarce());
        members.retain(|id| Some(*id) != chosen);
        chosen.is_some()
    }
}

/// Adds `candidates` until there are `count` different `members`.
fn fill(members: &mut Vec<u64>, count: usize, candidates: impl Iterator<Item = u64>) {
    for id in candidates {
        if members.len() < count && !members.contains(&id) {
            members.push(id);
        }
    }
}
