//! Computes overall health from the layouts and the members' backlogs.

use super::{
    Affected, Census, Drained, Fleet, Health, Maintenance, MemberHealth, Presence, State, Warning,
    census::Shape,
    fleet::spare,
    repair_backlog::{RepairBacklog, Sample},
};
use crate::{Layout, limits::PATHS_SHOWN_MAX, records::Index};
use althing_chunks::wire::Question;
use althing_protocol::Result;
use althing_realm::{Freshness, blocking_with};
use futures::FutureExt;
use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
    sync::Arc,
};
use uuid::Uuid;

const WARNINGS_MAX: usize = 16;

type Backlogs = BTreeMap<u64, Result<RepairBacklog>>;

impl Maintenance {
    /// Polls the members for overall health, and counts the capsules that depend on the `leaving` member.
    pub(crate) async fn survey_members(
        self: &Arc<Self>,
        read: Freshness,
        leaving: Option<u64>,
    ) -> Result<Drained> {
        self.records.keyring.check_is_member()?;
        let index = self.records.realm.view(read).await?.applied().index;
        self.records.catch_up(Freshness::AtLeast(index)).await?;
        // A move that finishes during polling creates surplus parts that the responses do not include.
        let (was_moving, row_changes) = {
            let census = &self.records.index().census;
            (census.moving.len() > 0, census.row_changes)
        };
        let own = self.repair_backlog(index).boxed();
        let backlogs =
            self.store.ask_each(self.store.members(), Question::Standing { index }, own).await;
        blocking_with(self, move |this| {
            let catalog = this.records.index();
            let census = &catalog.census;
            let mut health = health(&catalog, &backlogs);
            health.is_settled &= !was_moving && census.row_changes == row_changes;
            health.bytes_per_second_max = this.pace.bytes_per_second;
            let dependent = leaving.map_or(0, |member| dependent(census, &backlogs, member));
            let homeless = leaving.map_or(0, |member| homeless(census, &backlogs, member));
            Ok(Drained { dependent, homeless, health, is_guarded: true })
        })
        .await
    }
}

impl Census {
    /// Whether this node knows that the capsule cannot be read.
    pub(crate) fn is_lost(&self, id: Uuid) -> bool {
        self.damaged.contains_key(&id) || self.shape(id).is_some_and(|it| self.lacks_members(it))
    }

    pub(crate) fn has_losses(&self) -> bool {
        !self.damaged.is_empty() || self.count(|shape| self.lacks_members(shape)) > 0
    }

    /// Notes that the whole capsule has just been read.
    pub(crate) fn note_readable(&mut self, id: Uuid) {
        if self.damaged.remove(&id).is_some() {
            self.doubt(id);
        }
    }

    fn lacks_members(&self, shape: &Shape) -> bool {
        // The fleet is empty for a moment after a start.
        !self.fleet.members.is_empty()
            && state(&self.fleet, shape, &|member| self.fleet.is_there(member)) == State::Lost
    }
}

/// Returns the health of capsules with `shape`, assuming that members matching `has` hold their parts.
pub(super) fn state(fleet: &Fleet, shape: &Shape, has: &impl Fn(u64) -> bool) -> State {
    let of = |layout: Option<&Layout>| {
        let resolved = fleet.resolve(layout);
        let is_missed =
            |member: &u64| !(has(*member) || (shape.is_default() && fleet.sleeps(*member)));
        match spare(&resolved, has) {
            ..0 => State::Lost,
            _ if fleet.is_short(shape, &resolved) || resolved.members.iter().any(is_missed) => {
                State::Degraded
            }
            _ => State::Whole,
        }
    };
    let target = of(shape.layout.as_ref());
    match shape.moving_from.as_ref().map(|from| of(from.layout.as_ref())) {
        None => target,
        Some(State::Whole) => State::Whole,
        // If the source has too few parts, the target's members detect and report that.
        Some(_) if target == State::Whole => State::BeingRepaired,
        Some(source) => source,
    }
}

fn health(catalog: &Index, backlogs: &Backlogs) -> Health {
    let census = &catalog.census;
    let answered = || backlogs.values().flatten();
    let sum = |field: fn(&RepairBacklog) -> u64| answered().map(field).sum::<u64>();
    let most = |field: fn(&RepairBacklog) -> u64| answered().map(field).max().unwrap_or(0);
    let verdicts = Verdicts::new(census, backlogs);

    let busy = answered().filter(|backlog| backlog.left_bytes > 0);
    let seconds: Option<Vec<u64>> = busy.map(|backlog| backlog.seconds_left).collect();
    let mut health = Health {
        capsules: census.count(|_| true),
        bytes: census.bytes,
        degraded: verdicts.affected(catalog, State::Degraded),
        being_repaired: verdicts.affected(catalog, State::BeingRepaired),
        lost: verdicts.affected(catalog, State::Lost),
        moving: most(|it| it.moving),
        waiting: census.count(|shape| shape.is_waiting),
        to_check: most(|it| it.to_check),
        to_decide: most(|it| it.to_decide),
        surplus: sum(|it| it.surplus),
        done_bytes: sum(|it| it.done_bytes),
        left_bytes: sum(|it| it.left_bytes),
        seconds_left: seconds.and_then(|all| all.into_iter().max()),
        members: backlogs.iter().map(|(id, it)| member(&census.fleet, *id, it)).collect(),
        warnings: warnings(catalog),
        ..Health::default()
    };
    let worst_first = [
        (State::Lost, &health.lost),
        (State::Degraded, &health.degraded),
        (State::BeingRepaired, &health.being_repaired),
    ];
    let worst = worst_first.into_iter().find(|(_, affected)| affected.count > 0);
    health.state = worst.map_or(State::Whole, |(state, _)| state);
    let queued = health.to_check + health.to_decide + sum(|it| it.to_obtain);
    let work = queued + health.moving + health.surplus;
    let is_decided =
        answered().any(|backlog| backlog.leads) && census.fleet.roster.returning.is_empty();
    health.is_settled =
        health.state == State::Whole && work == 0 && (is_decided || census.is_empty());
    health
}

fn member(fleet: &Fleet, member: u64, backlog: &Result<RepairBacklog>) -> MemberHealth {
    let (state, left_bytes, obstacle) = match backlog {
        Ok(it) if fleet.roster.leaving.contains_key(&member) => {
            (Presence::Leaving, it.left_bytes, it.obstacle.clone())
        }
        Ok(it) => (Presence::Answers, it.left_bytes, it.obstacle.clone()),
        Err(_) if !fleet.is_there(member) => (Presence::Gone, 0, None),
        Err(error) => (Presence::Silent, 0, Some(error.message.clone())),
    };
    MemberHealth { member, state, left_bytes, obstacle }
}

/// The state of each capsule, derived from its shape unless a member reports a worse one.
struct Verdicts<'a> {
    census: &'a Census,
    by_shape: HashMap<&'a Shape, State>,
    by_members: BTreeMap<Uuid, State>,
    /// For each state, the most capsules that any member counted without listing their ids.
    unnamed: BTreeMap<State, u64>,
}

impl<'a> Verdicts<'a> {
    fn new(census: &'a Census, backlogs: &Backlogs) -> Self {
        let answers = |member| backlogs.get(&member).is_some_and(Result::is_ok);
        let by_shape =
            census.tally.keys().map(|shape| (&**shape, state(&census.fleet, shape, &answers)));
        let (by_members, unnamed) = Default::default();
        let mut verdicts = Self { census, by_shape: by_shape.collect(), by_members, unnamed };
        for backlog in backlogs.values().flatten() {
            verdicts.add(State::BeingRepaired, &backlog.repairing);
            verdicts.add(State::Degraded, &backlog.stuck);
            verdicts.add(State::Lost, &backlog.damaged);
            // If all members are now responding, the failure may be stale, so wait for the next repair attempt.
            if backlogs.values().any(Result::is_err) {
                verdicts.add(State::Lost, &backlog.unreadable);
            }
        }
        verdicts
    }

    fn add(&mut self, state: State, sample: &Sample) {
        for id in &sample.ids {
            if self.of(*id).is_some_and(|known| known < state) {
                self.by_members.insert(*id, state);
            }
        }
        let unnamed = self.unnamed.entry(state).or_default();
        *unnamed = sample.more.max(*unnamed);
    }

    fn of_shape(&self, id: Uuid) -> Option<State> {
        self.by_shape.get(&**self.census.shape(id)?).copied()
    }

    fn of(&self, id: Uuid) -> Option<State> {
        self.by_members.get(&id).copied().or_else(|| self.of_shape(id))
    }

    fn affected(&self, catalog: &Index, state: State) -> Affected {
        let shaped = self.census.count(|shape| self.by_shape[shape] == state);
        let worse =
            self.by_members.keys().filter(|id| self.of_shape(**id) == Some(state)).count() as u64;
        let named = || self.by_members.iter().filter(|(_, it)| **it == state).map(|(id, _)| *id);
        let count =
            shaped - worse + named().count() as u64 + self.unnamed.get(&state).unwrap_or(&0);
        let is_shaped = |(id, shape): &(Uuid, &Arc<Shape>)| {
            self.by_shape[&***shape] == state && !self.by_members.contains_key(id)
        };
        let others = self.census.shapes().filter(is_shaped).map(|(id, _)| id);
        let others = others.take((shaped - worse) as usize);
        let mut paths: Vec<_> =
            named().chain(others).take(PATHS_SHOWN_MAX).map(|id| catalog.last_path(id)).collect();
        paths.sort_unstable();
        Affected { count: count.min(self.census.count(|_| true)), paths }
    }
}

fn warnings(catalog: &Index) -> Vec<Warning> {
    let census = &catalog.census;
    let mut counts = BTreeMap::new();
    for (shape, tally) in &census.tally {
        if let Some(fault) = &shape.fault {
            *counts.entry(fault).or_insert(0) += tally.count;
        }
    }
    let mut counts = Vec::from_iter(counts);
    counts.sort_by_key(|(_, count)| Reverse(*count));
    let shown = counts.into_iter().take(WARNINGS_MAX).map(|(fault, count)| {
        let example = census.shapes().find(|(_, shape)| shape.fault.as_ref() == Some(fault));
        let path = example.map(|(id, _)| catalog.last_path(id)).unwrap_or_default();
        Warning { program: fault.program.clone(), warning: fault.warning.clone(), count, path }
    });
    shown.collect()
}

/// Counts capsules that may become unreadable without `leaving`. Members with pending work are treated as empty,
/// because they do not list every missing capsule.
fn dependent(census: &Census, backlogs: &Backlogs, leaving: u64) -> u64 {
    let is_done = |member| {
        let backlog = backlogs.get(&member).and_then(|backlog| backlog.as_ref().ok());
        let stays = member != leaving && !census.fleet.roster.leaving.contains_key(&member);
        stays && backlog.is_some_and(|it| it.to_check + it.to_obtain == 0)
    };
    let depends = |shape: &Shape| {
        // The implicit layout already excludes the leaving member, but its replacement may not have the data yet.
        let was_there = |layout: &Option<Layout>| {
            layout.as_ref().is_none_or(|it| it.members.contains(&leaving))
        };
        let from = shape.moving_from.as_ref().map(|from| &from.layout);
        let is_member = |member| census.fleet.members.contains(&member);
        let is_readable =
            shape.layout.is_none() || state(&census.fleet, shape, &is_member) != State::Lost;
        // With default placement, any keeper may have received the data as a substitute during the put.
        (shape.is_default() || was_there(&shape.layout) || from.is_some_and(was_there))
            && is_readable
            && spare(&census.fleet.resolve(shape.layout.as_ref()), is_done) < 0
    };
    // An unreachable member may hold data that it received as a substitute during a put.
    let is_silent = backlogs.get(&leaving).is_some_and(Result::is_err);
    let missing = backlogs.values().flatten().filter(|_| is_silent).map(|it| it.unreadable.count());
    missing.fold(census.count(depends), u64::max)
}

/// Counts default-placement capsules whose copy on the online keeper `leaving` does not fit on any other member.
fn homeless(census: &Census, backlogs: &Backlogs, leaving: u64) -> u64 {
    let keepers = &census.fleet.willing;
    if !keepers.contains(&leaving) || !backlogs.get(&leaving).is_some_and(Result::is_ok) {
        return 0;
    }
    let is_there = |layout: &Layout| layout.members.contains(&leaving);
    let stays = |shape: &Shape| shape.is_default() && shape.layout.as_ref().is_some_and(is_there);
    let others = backlogs.iter().filter(|(id, _)| **id != leaving);
    let blocked = others.flat_map(|(_, backlog)| backlog).map(|backlog| backlog.blocked.count());
    blocked.fold(census.count(stays), u64::max)
}
