//! Reruns placement programs on the leader, and writes layout overrides to start moves.

mod settle;

pub(crate) use settle::complete;

use super::{
    Fleet, LayoutOverride, Rooms,
    known::{Known, PAGE_CAPSULES},
    queue::{Queue, Ticket},
    reads::{DAY, ReadCounts},
    step::Situation,
};
use crate::{
    Change, Layout, Rule,
    path::POLICIES,
    placement::{CapsuleFacts, Decisions, Draw, Facts, NodeFacts, Placed, Recorded},
    records::Records,
};
use althing_chunks::Store;
use althing_context::json;
use althing_protocol::{Hash, Result};
use althing_realm::{Freshness, View, kv, now_us};
use althing_transforms::Placement;
use parking_lot::Mutex;
use std::{collections::HashMap, sync::Arc, time::Duration};
use tokio::time::Instant;
use uuid::Uuid;

/// Minimum interval between periodic reviews, even if the stabilisation period is shorter.
const PERIOD_MIN: Duration = Duration::from_secs(5);
/// Initial delay before retrying a failed program. Doubles on each retry.
const RETRY_FIRST: Duration = Duration::from_secs(2);

/// When any of these inputs changes, the leader re-evaluates all capsules.
#[derive(Clone, Default, PartialEq)]
struct Basis {
    /// Each prefix with a policy, its placement program and the program's active image.
    policies: Vec<(String, Option<Placement>, Option<Hash>)>,
    /// Member details, with free space reduced to whether the disk is full.
    nodes: Vec<NodeFacts>,
    fleet: Fleet,
}

impl Basis {
    fn has_programs(&self) -> bool {
        self.policies.iter().any(|(_, placement, _)| placement.is_some())
    }
}

#[derive(Default)]
struct Reviews {
    basis: Arc<Basis>,
    /// The log index at which `basis` was read.
    index: u64,
    /// When all capsules were last queued. `None` if the inputs or leadership have changed since.
    queued: Option<Instant>,
    /// When to retry failed programs, and the current backoff.
    retry: Option<(Instant, Duration)>,
    /// Read counts from all members, fetched lazily once per review.
    reads: Option<Arc<HashMap<Uuid, u32>>>,
}

/// Starts and completes capsule moves while this node is the leader.
pub(super) struct Reviewer {
    records: Arc<Records>,
    store: Arc<Store>,
    decisions: Arc<Decisions>,
    reads: Arc<ReadCounts>,
    steady_for: Duration,
    reviews: Mutex<Reviews>,
    /// Cursor: the last capsule whose move was checked for completion.
    settled_up_to: Mutex<Option<Uuid>>,
}

impl Reviewer {
    pub(super) fn new(
        records: Arc<Records>,
        store: Arc<Store>,
        decisions: Arc<Decisions>,
        reads: Arc<ReadCounts>,
        steady_for: Duration,
    ) -> Arc<Self> {
        let (reviews, settled_up_to) = Default::default();
        Arc::new(Self { records, store, decisions, reads, steady_for, reviews, settled_up_to })
    }

    /// Returns whether any policy used a placement program at the last check.
    pub(super) fn has_programs(&self) -> bool {
        self.reviews.lock().basis.has_programs()
    }

    /// Refreshes the placement inputs. On the leader, also queues capsules that are due for a decision.
    pub(super) async fn queue_decisions(self: &Arc<Self>) -> Result<()> {
        self.records.catch_up(Freshness::Local).await?;
        let queued = self.records.inspect_with(self, Freshness::Local, |this, view| {
            let index = view.applied().index;
            let is_new =
                this.reviews.lock().index < index && this.records.keyring.get(view)?.is_some();
            let basis = is_new.then(|| this.read_basis(view)).transpose()?;
            let mut reviews = this.reviews.lock();
            if let Some(basis) = basis.filter(|_| reviews.index < index) {
                reviews.index = index;
                if *reviews.basis != basis {
                    (reviews.basis, reviews.queued) = (Arc::new(basis), None);
                }
            }
            this.queue_due(&mut reviews);
            Ok(())
        });
        queued.await
    }

    fn read_basis(&self, view: &View) -> Result<Basis> {
        let mut policies = Vec::new();
        let image = |it: &Placement| self.decisions.placement_image(view, &it.program).ok();
        for (_, stored) in kv::below(view, POLICIES)? {
            if let Ok(Rule { prefix, policy, .. }) = json::decode(POLICIES, &stored.value) {
                let image = policy.placement.as_ref().and_then(image);
                policies.push((prefix, policy.placement, image));
            }
        }
        let mut nodes = self.records.nodes(view)?;
        nodes.iter_mut().for_each(|node| node.free_bytes = node.free_bytes.min(1));
        Ok(Basis { policies, nodes, fleet: self.records.fleet(view)? })
    }

    fn queue_due(&self, reviews: &mut Reviews) {
        let census = &mut self.records.index().census;
        let now = Instant::now();
        if !self.records.realm.leads() {
            reviews.queued = None;
            census.to_decide = Queue::default();
            return;
        }
        let period = self.steady_for.clamp(PERIOD_MIN, DAY);
        let is_idle = census.to_decide.len() == 0;
        if reviews.queued.is_none_or(|queued| is_idle && now >= queued + period) {
            census.decide_all(reviews.basis.has_programs());
            (reviews.queued, reviews.reads) = (Some(now), None);
            reviews.retry = Some((now + RETRY_FIRST, RETRY_FIRST));
        }
        // Retry failed programs, whose image may simply not have reached this node yet.
        if let Some((_, pause)) = reviews.retry.filter(|(time, _)| now >= *time) {
            if census.tally.keys().any(|shape| shape.fault.is_some()) {
                let failed = census.select(|shape| shape.fault.is_some());
                failed.into_iter().for_each(|id| census.to_decide.push(id, ()));
            }
            reviews.retry = Some((now + 2 * pause, 2 * pause));
        }
        let steady_since_us = now_us().saturating_sub(self.steady_us());
        while let Some(&(_, id)) =
            census.waiting.first().filter(|(since, _)| *since <= steady_since_us)
        {
            census.waiting.pop_first();
            census.to_decide.push(id, ());
        }
    }

    fn steady_us(&self) -> u64 {
        self.steady_for.as_micros().try_into().unwrap_or(u64::MAX)
    }

    pub(super) async fn write_layouts(self: Arc<Self>) -> Result<()> {
        self.review().await.and(self.settle().await)
    }

    /// Makes placement decisions for the queued capsules.
    async fn review(self: &Arc<Self>) -> Result<()> {
        self.queue_decisions().await?;
        let (basis, mut after) = (Arc::clone(&self.reviews.lock().basis), None);
        while self.records.realm.leads() {
            let tickets = self.records.index().census.to_decide.page(after, PAGE_CAPSULES);
            let Some(last) = tickets.last() else { return self.end_returns(&basis).await };
            after = Some(last.id);
            self.review_page(&basis, &tickets).await?;
            let census = &mut self.records.index().census;
            tickets.into_iter().for_each(|ticket| _ = census.to_decide.finish(ticket));
        }
        Ok(())
    }

    /// Clears the returning status of members that the review has reassigned, making their leftover parts surplus.
    async fn end_returns(&self, basis: &Basis) -> Result<()> {
        let returned = &basis.fleet.roster.returning;
        if returned.is_empty() || self.reviews.lock().queued.is_none() {
            return Ok(());
        }
        self.records
            .change_roster(|roster| roster.returning.retain(|id| !returned.contains(id)))
            .await
    }

    async fn review_page(self: &Arc<Self>, basis: &Basis, tickets: &[Ticket]) -> Result<()> {
        let mut ids: Vec<_> = tickets.iter().map(|ticket| ticket.id).collect();
        if !basis.has_programs() {
            let census = &self.records.index().census;
            ids.retain(|id| census.is_placed(*id));
        }
        if ids.is_empty() {
            return Ok(());
        }
        let reads = self.reads_for_review().await;
        let changes = self.records.inspect_with(self, Freshness::Local, move |this, view| {
            let rooms = this.records.rooms(view)?;
            let nodes = this.records.nodes(view)?;
            let situation =
                Situation { fleet: &rooms.fleet, now_us: now_us(), steady_us: this.steady_us() };
            let review = Review {
                decisions: &this.decisions,
                view,
                nodes,
                rooms: &rooms,
                reads: &reads,
                situation,
            };
            let mut changes = Vec::new();
            for known in Known::read_in(&this.records, view, ids)? {
                if known.records.is_empty() {
                    // If the index still lists the capsule, it may have been renamed rather than deleted.
                    let has_name = this.records.index().census.shape(known.id).is_some();
                    if known.revision != 0 && !has_name {
                        changes.push(known.replace_row(&LayoutOverride::default())?);
                    }
                } else if let Some(row) = review.next_row(&known).filter(|row| *row != known.row) {
                    changes.push(known.replace_row(&row)?);
                }
            }
            Ok(changes)
        });
        self.write_rows(changes.await?).await
    }

    async fn reads_for_review(&self) -> Arc<HashMap<Uuid, u32>> {
        if let Some(reads) = &self.reviews.lock().reads {
            return Arc::clone(reads);
        }
        let reads = Arc::new(self.reads.of_all_members(&self.store).await);
        Arc::clone(self.reviews.lock().reads.insert(reads))
    }

    /// Commits layout overrides and waits until they are indexed, so that health reports never miss a new move.
    async fn write_rows(&self, changes: Vec<Change>) -> Result<()> {
        let Some(change) = changes.into_iter().reduce(Change::and) else { return Ok(()) };
        self.records.commit(change).await?;
        self.records.catch_up(Freshness::Linearizable).await
    }
}

/// State shared by the decisions of one page.
struct Review<'a> {
    decisions: &'a Decisions,
    view: &'a View,
    nodes: Vec<NodeFacts>,
    rooms: &'a Rooms,
    reads: &'a HashMap<Uuid, u32>,
    situation: Situation<'a>,
}

impl Review<'_> {
    /// Computes the capsule's new placement. Returns `None`, leaving the data unmoved, if a policy is unreadable.
    /// Blocks.
    fn next_row(&self, known: &Known) -> Option<LayoutOverride> {
        let row = &known.row;
        let reads = self.reads.get(&known.id).copied().unwrap_or(0);
        let unblocked = self.without_full_targets(row);
        let draw = Draw { old: unblocked.as_ref().or(row.layout()), ..row.draw(known.id) };
        let mut answers = Vec::new();
        for (path, record) in known.records.iter().rev() {
            let rule = Rule::of(self.view, path).ok()?;
            let facts = CapsuleFacts::of(path, record, reads);
            let answer = self.decisions.decide(self.view, &rule, facts.clone(), &self.nodes, draw);
            let has_failed = answer.as_ref().is_some_and(|placed| placed.warning.is_some());
            let kept = has_failed.then(|| self.keep_decision(known, facts)).flatten();
            answers.push(kept.or(answer));
        }
        // All of a capsule's paths share its parts, so use the most fault-tolerant layout.
        let mut answer = answers.into_iter().max_by_key(|answer| {
            let layout = answer.as_ref().and_then(|placed| placed.layout.as_ref());
            (self.situation.tolerance(layout), layout.is_some())
        })?;
        if answer.as_ref().is_none_or(Placed::is_default)
            && let Some(layout) = self.rooms.fallback(row, &known.records.first()?.1)
        {
            answer.get_or_insert_default().layout = Some(layout);
        }
        Some(self.situation.step(row, answer, unblocked.is_some()))
    }

    /// Reuses a failing program's last decision to replace offline members.
    fn keep_decision(&self, known: &Known, capsule: CapsuleFacts) -> Option<Placed> {
        let Known { id, row, .. } = known;
        if !self.situation.misses_member(row) && !self.situation.loses_member(row) {
            return None;
        }
        let placed = row.placed.clone().filter(|placed| !placed.is_default())?;
        let args = placed.facts.as_ref().and_then(Recorded::open).map(|facts| facts.args);
        let facts = Facts { capsule, nodes: self.nodes.clone(), args: args.unwrap_or_default() };
        let layout = Some(row.draw(*id).layout(placed.decision.as_ref()?, &facts).ok()?);
        Some(Placed { layout, facts: Recorded::of(&facts), ..placed })
    }

    /// If a move is waiting for full members, returns the target with those members' slots left vacant.
    fn without_full_targets(&self, row: &LayoutOverride) -> Option<Layout> {
        /// Placeholder that is never a valid member id.
        const VACANT: u64 = 0;
        let from = self.situation.fleet.resolve(row.moving_from.as_ref()?.layout.as_ref());
        let target = row.layout()?;
        let is_full = |id| self.nodes.iter().any(|node| node.id == id && node.free_bytes == 0);
        let is_blocked =
            |place: (u64, _)| is_full(place.0) && !from.forms(false).any(|had| had == place);
        let members =
            target.forms(false).map(|place| if is_blocked(place) { VACANT } else { place.0 });
        Some(Layout { stripe: target.stripe, members: members.collect() }).filter(|it| it != target)
    }
}
