//! The leader keeps default-placement capsules on available members with free space.
//!
//! ```text
//!   a member is offline, leaving or cannot fetch ─> a member with free space replaces it
//!   a member joins, or space is low              ─> copies move to members with otherwise unusable space
//!   new files need a full member's space         ─> that member drops its copies of trashed files
//! ```
//!
//! A rebalancing pass only writes layout overrides. The data then moves as for any other layout change.

mod pass;
mod plan;
#[cfg(test)]
mod tests;

use super::{Capacity, Census, Maintenance, Rooms, census::Shape, repair_backlog::RepairBacklog};
use crate::{Change, placement::Decisions, records::Records};
use althing_chunks::{limits::COPIES_MAX, wire::Question};
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use futures::FutureExt;
use parking_lot::Mutex;
use plan::{Planner, Subject};
use std::{
    collections::{BTreeMap, HashMap},
    sync::Arc,
    time::Duration,
};
use tokio::time::Instant;
use uuid::Uuid;

/// Marker key with an empty value. Exists from when a member joins until rebalancing is complete.
const AFTER_JOIN: &str = "/.althing/nodes/rebalancing";
/// Interval for polling the members. Their labels reflect their disk usage within this time.
const ASK_EVERY: Duration = Duration::from_millis(1_500);
/// Work that has stalled for this long no longer blocks rebalancing.
const STUCK_AFTER: Duration = Duration::from_secs(60);
/// Delay after a pass that moved nothing, as a multiple of the pass's duration.
const PAUSE_FACTOR: u32 = 20;

pub(super) struct Balancer {
    records: Arc<Records>,
    decisions: Arc<Decisions>,
    memory: Mutex<Memory>,
}

#[derive(Default)]
struct Memory {
    /// Keepers seen so far. Only those added while this process runs are new, so an upgrade is never mistaken for a
    /// join.
    known: Vec<u64>,
    /// If the last pass moved nothing, its inputs and the earliest time for the next pass.
    fruitless: Option<(Situation, Instant)>,
    asked: Option<Instant>,
    /// The members' remaining work at the last poll, and when it last changed.
    work: Option<(u64, Instant)>,
}

/// The inputs that determine whether a pass finds anything to move.
#[derive(Clone, PartialEq)]
struct Situation {
    planner: Planner,
    /// Number of capsules that may need moving, grouped by [`Shape`].
    concerned: HashMap<Arc<Shape>, u64>,
    trash_versions: u64,
    moving: u64,
    has_newcomer: bool,
    is_join_noted: bool,
}

/// The members' progress reports.
#[derive(Default)]
struct Answers {
    /// For each capsule, the members that lack the space to fetch it.
    blocked: BTreeMap<Uuid, Vec<u64>>,
    /// Whether the reported free space reflects all earlier moves.
    is_quiet: bool,
}

impl Balancer {
    pub(super) fn new(records: Arc<Records>, decisions: Arc<Decisions>) -> Arc<Self> {
        let known = records.realm.members().into_iter().flatten().map(|member| member.id).collect();
        Arc::new(Self {
            records,
            decisions,
            memory: Mutex::new(Memory { known, ..Memory::default() }),
        })
    }

    /// The number of capsules that the next pass may move.
    pub(super) async fn undecided(self: &Arc<Self>) -> Result<u64> {
        let Some(situation) = self.situation().await? else { return Ok(0) };
        let Rooms { fleet, are_reported, .. } = &situation.planner.rooms;
        let awaits_reports = situation.has_newcomer
            && !are_reported
            && fleet.held_back_by().is_none()
            && !fleet.is_keeper_leaving();
        let concerned =
            if self.is_tried(&situation) { 0 } else { situation.concerned.values().sum() };
        Ok(concerned.max(awaits_reports.into()))
    }

    pub(super) async fn balance(self: &Arc<Self>, maintenance: &Arc<Maintenance>) -> Result<()> {
        let Some(situation) = self.situation().await? else { return Ok(()) };
        self.note_join(&situation).await?;
        let is_due = self.is_due(&situation);
        let wants_rebalancing = is_due && situation.planner.level.is_some();
        let Answers { blocked, is_quiet } = self.ask(maintenance, wants_rebalancing).await?;
        // Reload, since free space may have changed while waiting for responses.
        let Some(situation) = self.situation().await? else { return Ok(()) };

        let mut planner = situation.planner.clone();
        planner.level.take_if(|_| !is_quiet);
        let is_whole_pass = planner == situation.planner;
        let began = Instant::now();
        let moved = pass::run(&self.records, planner, blocked, is_due).await?;
        let mut memory = self.memory.lock();
        if moved > 0 {
            (memory.fruitless, memory.work) = (None, None);
        } else if is_due && is_whole_pass {
            memory.fruitless = Some((situation, began + began.elapsed() * PAUSE_FACTOR));
        }
        Ok(())
    }

    /// Collects the rebalancing inputs. Returns `None` on a follower, or if there are no capsules.
    async fn situation(self: &Arc<Self>) -> Result<Option<Situation>> {
        if !self.records.realm.leads() || self.records.index().census.is_empty() {
            return Ok(None);
        }
        let silent = self.decisions.silent().await;
        let read = move |this: &Self, view: &View| {
            let rooms = this.records.rooms(view)?;
            let (known, keepers) = (this.memory.lock().known.clone(), &rooms.fleet.willing);
            let has_newcomer =
                keepers.len() > COPIES_MAX && keepers.iter().any(|id| !known.contains(id));
            let is_join_noted = kv::revision(view, AFTER_JOIN)? > 0;

            let index = this.records.index();
            let census = &index.census;
            let trash_versions = index.trash.count;
            let mut planner = Planner { rooms, silent, level: None };
            book_running_moves(census, &mut planner);
            planner.level = level(census, &planner.rooms, has_newcomer || is_join_noted);
            let concerned = concerned(census, &planner, trash_versions);
            let moving = census.moving.len();
            Ok(Some(Situation {
                planner,
                concerned,
                trash_versions,
                moving,
                has_newcomer,
                is_join_noted,
            }))
        };
        self.records.inspect_with(self, Freshness::Local, read).await
    }

    fn is_tried(&self, situation: &Situation) -> bool {
        self.memory.lock().fruitless.as_ref().is_some_and(|(tried, _)| tried == situation)
    }

    /// Returns whether another pass is due. A membership change bypasses the backoff.
    fn is_due(&self, situation: &Situation) -> bool {
        self.memory.lock().fruitless.as_ref().is_none_or(|(tried, rested)| {
            tried.planner.rooms.fleet != situation.planner.rooms.fleet
                || (tried != situation && Instant::now() >= *rested)
        })
    }

    /// Persists a marker while a join still requires moves, so that rebalancing resumes after a restart.
    async fn note_join(&self, situation: &Situation) -> Result<()> {
        let Situation {
            planner: Planner { rooms, level, .. },
            has_newcomer,
            is_join_noted,
            moving,
            ..
        } = situation;
        if !rooms.has_choice() {
            return Ok(());
        }
        let is_balanced = level.is_none() || self.is_tried(situation);
        if *has_newcomer && !is_join_noted && !is_balanced {
            self.records.commit(Change::default().put(AFTER_JOIN, Vec::new())).await?;
        } else if *is_join_noted && is_balanced && *moving == 0 {
            self.records.commit(Change::default().delete(AFTER_JOIN)).await?;
        }
        self.memory.lock().known.clone_from(&rooms.fleet.willing);
        Ok(())
    }

    /// Polls the full members, or every keeper if `all` is set. Returns an empty result if the last poll was too
    /// recent.
    async fn ask(&self, maintenance: &Arc<Maintenance>, all: bool) -> Result<Answers> {
        let rooms = self.records.inspect(Freshness::Local, Records::rooms).await?;
        let members = if all { rooms.roomiest() } else { rooms.full() };
        if members.is_empty() || self.memory.lock().asked.is_some_and(|at| at.elapsed() < ASK_EVERY)
        {
            return Ok(Answers::default());
        }
        let index = *self.records.realm.applied().borrow();
        let own = maintenance.repair_backlog(index).boxed();
        let backlogs = maintenance.store.ask_each(members, Question::Standing { index }, own).await;

        let mut blocked = BTreeMap::<_, Vec<_>>::new();
        for (member, backlog) in &backlogs {
            for id in backlog.iter().flat_map(|backlog| &backlog.blocked.ids) {
                blocked.entry(*id).or_default().push(*member);
            }
        }
        let left = |it: &RepairBacklog| it.to_check + it.moving + it.surplus + it.unblocked_bytes;
        let work: Option<u64> = backlogs.values().map(|it| it.as_ref().ok().map(left)).sum();
        let mut memory = self.memory.lock();
        let unchanged = memory.work.filter(|(before, _)| Some(*before) == work);
        let is_quiet = all
            && unchanged.is_some_and(|(work, since)| work == 0 || since.elapsed() >= STUCK_AFTER);
        memory.work = unchanged.or(work.zip(Some(Instant::now()))).filter(|_| all);
        memory.asked = Some(Instant::now());
        Ok(Answers { blocked, is_quiet })
    }
}

/// Reserves space for moves in progress, which the members' reports do not reflect yet.
fn book_running_moves(census: &Census, planner: &mut Planner) {
    for (shape, tally) in census.tally.iter().filter(|(shape, _)| shape.is_default()) {
        if let Some(source) = &shape.moving_from {
            let [from, to] =
                [&source.layout, &shape.layout].map(|it| census.fleet.resolve(it.as_ref()));
            planner.book(&from, &to, tally.bytes);
        }
    }
}

/// Computes [`Planner::level`]. Unless a member has joined, rebalancing only starts when space is low.
fn level(census: &Census, rooms: &Rooms, is_after_join: bool) -> Option<u64> {
    let (loads, stored_bytes) = census.default_loads();
    let capacity = Capacity::of(&rooms.free, &loads, stored_bytes);
    let is_wanted = is_after_join || capacity.is_low(capacity.free_bytes);
    let is_possible = rooms.has_choice() && !rooms.fleet.is_keeper_leaving();
    (is_wanted && is_possible && capacity.gains_by_moving()).then_some(capacity.balanced_bytes)
}

/// Returns the shapes for which even a one-byte capsule would move. This lets most rounds skip the full scan.
fn concerned(census: &Census, planner: &Planner, trash_versions: u64) -> HashMap<Arc<Shape>, u64> {
    let moves = |shape: &Shape, is_deleted| {
        planner
            .next(Subject { shape, seed: Uuid::nil(), size: 1, is_deleted, blocked: &[] })
            .is_some()
    };
    let shapes = census
        .tally
        .iter()
        .filter(|(it, _)| moves(it, false) || (trash_versions > 0 && moves(it, true)));
    shapes.map(|(shape, tally)| (Arc::clone(shape), tally.count)).collect()
}
