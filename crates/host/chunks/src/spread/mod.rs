//! Sends the chunks of a put to the members, and finds substitutes for members that do not accept them.

mod goal;
mod reclaim;

pub use reclaim::{Reclaim, Shortage};

use crate::{
    Chunk, Part, Placement, Store,
    layout::{Form, Layout},
    pulse::until,
    workers::compute,
};
use althing_protocol::{Cause, Error, Kind, Result};
use bytes::Bytes;
use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use goal::{Assignment, Goal};
use std::sync::{Arc, atomic::AtomicU64};
use tokio::time::Instant;

/// Where the chunks of one put go.
pub struct Destination {
    /// The members that should keep the chunks.
    pub layout: Layout,
    /// Whether the default placement has chosen the layout. See [`Placement::copies_needed`].
    pub is_default: bool,
    /// Bytes of the declared size still to be stored.
    pub bytes_left: AtomicU64,
    /// Whether the total file size is known. If not, evicting trash is unsafe, as the put might still fail.
    pub is_sized: bool,
    /// Whether the bytes belong to a multipart upload, whose total size is not declared.
    pub is_multipart: bool,
    /// Makes room on a full member.
    pub reclaim: Arc<dyn Reclaim>,
}

/// Error for a batch that too few members stored.
struct Missed {
    error: Error,
    full: Vec<u64>,
    /// How many full members must free space for a retry to succeed. `None` if freeing space cannot help.
    needed: Option<usize>,
}

impl Store {
    /// Distributes chunks until they can survive the loss of any one member. Skipped members fetch their parts later.
    /// List chunks are never sharded.
    pub(crate) async fn spread(
        self: &Arc<Self>,
        to: &Destination,
        is_list: bool,
        chunks: Vec<Chunk>,
    ) -> Result<()> {
        match self.send_batch(to, is_list, chunks.clone()).await? {
            None => Ok(()),
            Some(missed) => self.retry_with_room(to, is_list, chunks, missed).boxed().await,
        }
    }

    async fn send_batch(
        self: &Arc<Self>,
        to: &Destination,
        is_list: bool,
        chunks: Vec<Chunk>,
    ) -> Result<Option<Missed>> {
        let placement = self.placement()?;
        let mut goal = match to.is_default {
            true => self.default_goal(&placement, &to.layout, &[]).await,
            false => Goal::of_layout(&to.layout, is_list, &placement.willing)?,
        };
        let mut forms: Vec<_> = goal.assignments.iter().map(|(_, form)| *form).collect();
        forms.push(Form::Copy);
        forms.dedup();
        let bytes = chunks.iter().map(|chunk| chunk.bytes.len()).sum();
        let mut batch = Batch {
            store: self,
            parts: compute(bytes, move || chunks.iter().map(|it| it.parts(&forms)).collect())
                .await?,
            sends: FuturesUnordered::new(),
            running: Vec::new(),
            flushed: Vec::new(),
            failed: Vec::new(),
            full: Vec::new(),
        };
        let Err(mut error) = batch.reach(&goal).await else { return Ok(None) };
        if to.is_default {
            // Recompute the goal, since this batch may be the first to find a keeper unavailable.
            goal = self.default_goal(&placement, &to.layout, &batch.full).await;
            if goal.is_over(&batch.flushed, true) {
                return Ok(None);
            }
        }
        let Batch { flushed, full, .. } = batch;
        if !full.is_empty() && !error.is(Cause::DiskFull) {
            error.message += &format!("; and the disk of member {} is full", full[0]);
        }
        let needed = (1..=full.len()).find(|count| goal.lacks_only_room(&flushed, &full[..*count]));
        Ok(Some(Missed { error, full, needed }))
    }

    /// Computes the goal for default placement. Queries the leader for offline members only if that could change the
    /// result.
    async fn default_goal(&self, placement: &Placement, layout: &Layout, full: &[u64]) -> Goal {
        let is_full = |keeper| full.contains(&keeper);
        let mut needed = placement.copies_needed(|_| false, is_full);
        if placement.copies_needed(|keeper| self.pulses.is_suspect(keeper), is_full) < needed {
            let silent = self.realm.silences().await.unwrap_or_default();
            needed = placement.copies_needed(|keeper| silent.contains_key(&keeper), is_full);
        }
        Goal::of_default(layout, needed, &placement.willing)
    }
}

/// A batch of chunks in flight. Each member's write succeeds or fails as a unit.
struct Batch<'a> {
    store: &'a Arc<Store>,
    /// For each chunk, every copy or shard that might be sent.
    parts: Vec<Vec<(Part, Bytes)>>,
    sends: FuturesUnordered<BoxFuture<'static, (Assignment, Result<()>)>>,
    running: Vec<(Assignment, Instant)>,
    flushed: Vec<Assignment>,
    failed: Vec<u64>,
    /// Members that failed because their disk is full.
    full: Vec<u64>,
}

impl Batch<'_> {
    async fn reach(&mut self, goal: &Goal) -> Result<()> {
        goal.assignments.iter().for_each(|assignment| self.send(*assignment));
        let mut last = Error::conflict("no member keeps capsules; set capsules.keep = true on one");
        loop {
            let (prompt, deadline) = self.prompt();
            if goal.is_over(&self.flushed, prompt.is_empty()) {
                return Ok(());
            }
            let hoped = [&self.flushed[..], &prompt].concat();
            if let Some(assignment) =
                goal.stand_in(&hoped, |member| self.may_stand_in(member, &prompt))
            {
                self.send(assignment);
                continue;
            }
            if prompt.is_empty() && goal.is_bearable(&self.flushed) {
                return Ok(());
            }
            let ended = tokio::select! {
                ended = self.sends.next() => ended,
                () = until(deadline) => continue,
            };
            let Some((assignment, sent)) = ended else {
                return Err(goal.missed(&self.flushed, last));
            };
            self.running.retain(|(running, _)| *running != assignment);
            match sent {
                Ok(()) => self.flushed.push(assignment),
                Err(error) => {
                    self.failed.push(assignment.0);
                    if error.kind == Kind::Unavailable {
                        self.store.pulses.suspect(assignment.0);
                    }
                    self.full.extend(error.is(Cause::DiskFull).then_some(assignment.0));
                    // Do not let a substitute's error mask the original disk-full error.
                    if !last.is(Cause::DiskFull) || goal.assignments.contains(&assignment) {
                        last = error;
                    }
                }
            }
        }
    }

    fn send(&mut self, assignment @ (member, form): Assignment) {
        let parts = self.parts.iter().flatten().filter(|(part, _)| part.form == form);
        let send = Arc::clone(self.store).send_in_turn(member, parts.cloned().collect());
        self.sends.push(send.map(move |sent| (assignment, sent)).boxed());
        self.running.push((assignment, Instant::now()));
    }

    /// The running sends that are not overdue, and their earliest deadline. An overdue send keeps running.
    fn prompt(&self) -> (Vec<Assignment>, Option<Instant>) {
        let mut prompt = Vec::new();
        let mut deadlines = Vec::new();
        for &(assignment @ (member, _), begun) in &self.running {
            let deadline = self.store.pulses.write_deadline(member, begun);
            if deadline > Instant::now() {
                prompt.push(assignment);
                deadlines.push(deadline);
            } else {
                self.store.pulses.suspect(member);
            }
        }
        (prompt, deadlines.into_iter().min())
    }

    /// Whether `member` can be a substitute: it must have no failed or overdue send in this batch.
    fn may_stand_in(&self, member: u64, prompt: &[Assignment]) -> bool {
        let is_late = |(assignment, _): &(Assignment, Instant)| {
            assignment.0 == member && !prompt.contains(assignment)
        };
        !self.failed.contains(&member) && !self.running.iter().any(is_late)
    }
}
