//! Plans moves for capsules with default placement. Copies are only moved when necessary.

use crate::{
    Layout,
    limits::COPIES_MIN,
    maintenance::{Rooms, census::Shape},
    placement::Rank,
};
use althing_chunks::limits::COPIES_MAX;
use uuid::Uuid;

/// State shared by all placement decisions in a pass.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Planner {
    pub(super) rooms: Rooms,
    pub(super) silent: Vec<u64>,
    /// The realm's achievable free space, set while rebalancing. A keeper's space above this level is unusable for new
    /// files, so it takes copies from keepers below the level.
    pub(super) level: Option<u64>,
}

/// The planner's inputs for one capsule.
#[derive(Clone, Copy)]
pub(super) struct Subject<'a> {
    pub(super) shape: &'a Shape,
    pub(super) seed: Uuid,
    pub(super) size: u64,
    /// Whether the capsule exists only in the trash, and will expire.
    pub(super) is_deleted: bool,
    /// Members that are assigned the capsule but lack the space to fetch it.
    pub(super) blocked: &'a [u64],
}

#[derive(Debug, PartialEq)]
pub(super) struct Move {
    /// The members that hold the capsule, unless an earlier move is still in progress.
    pub(super) from: Layout,
    pub(super) to: Layout,
    pub(super) is_thinned: bool,
}

impl Planner {
    /// Returns the capsule's next move, or `None` if no change is needed.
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
        // No override is needed for the implicit layout, whose keepers retry on their own.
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

    /// Returns the capsule's current members, sorted, or `None` if it must keep the implicit layout.
    fn home(&self, shape: &Shape) -> Option<Vec<u64>> {
        let Rooms { fleet, free, .. } = &self.rooms;
        let mut home = match &shape.layout {
            Some(layout) => layout.members.clone(),
            None if fleet.willing.len() > COPIES_MAX && !self.rooms.has_choice() => return None,
            // Avoid `resolve`, which would substitute the next keeper for an absent one regardless of free space.
            None if free.len() > COPIES_MAX => fleet.willing[..COPIES_MAX].to_vec(),
            None => fleet.resolve(None).members,
        };
        home.sort_unstable();
        Some(home)
    }

    /// Replaces the absent and blocked members in `home`. Returns `None` if it is better to wait.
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
        // The source members already hold copies, so they need no extra space.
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
        // Keep a copy on a leaving member if it fits nowhere else. This blocks that member's removal.
        let retiring = home.iter().chain(&earlier).copied().filter(is_retiring);
        // If several members are leaving, count on only one removal, since the others may be rejected.
        let leaving = fleet.willing.iter().filter(|id| is_retiring(id)).count();
        let needed = copies.min(home.len()).min(self.rooms.free.len() + leaving.saturating_sub(1));
        fill(&mut to, needed, retiring);

        // Keep an offline member that cannot be replaced, since it may return.
        let all_stay = blocked.is_empty() && home.iter().all(|id| fleet.stays(*id));
        if all_stay && shape.moving_from.is_none() && to.iter().all(|id| home.contains(id)) {
            return Some(home.to_vec());
        }
        // After a restore, the chunks may already be on a member that appears too full to take them.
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

    /// Removes one full member from `members` if new files need its space. Returns whether one was removed.
    fn thin(&self, seed: Uuid, members: &mut Vec<u64>) -> bool {
        let full = self.rooms.full().into_iter().filter(|id| members.contains(id));
        let chosen =
            full.min_by_key(|id| Rank::even(seed, *id)).filter(|_| self.rooms.are_scarce());
        members.retain(|id| Some(*id) != chosen);
        chosen.is_some()
    }
}

/// Adds `candidates` until `members` has `count` distinct entries.
fn fill(members: &mut Vec<u64>, count: usize, candidates: impl Iterator<Item = u64>) {
    for id in candidates {
        if members.len() < count && !members.contains(&id) {
            members.push(id);
        }
    }
}
