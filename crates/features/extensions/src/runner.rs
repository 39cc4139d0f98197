//! Runs one extension on one node: starts it, delivers its events, and replaces it.

use crate::{
    Extensions,
    code::Code,
    host_calls::Purpose,
    instance::{Handled, Instance, STEP_PAUSE},
    letter::{Cause, Letter, Reason},
    limits::{CRASHES_MAX, DRAIN_MAX, PAUSE_MAX},
    mailbox::Mailbox,
    placement::Duty,
    record::{Progress, Record, Version, encode},
    schedule::Firing,
    shared_state::SharedState,
};
use althing_capsules::Change;
use althing_context::lease::Lease;
use althing_plugins::Level;
use althing_protocol::{Backoff, Error, Result, v1};
use althing_realm::{Freshness, now_us};
use futures::FutureExt;
use std::{
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};
use tokio::{
    select,
    time::{Instant, sleep, sleep_until, timeout},
};

/// Initial backoff after a failure. Doubles each time.
const PAUSE_FIRST: Duration = Duration::from_millis(100);
/// Minimum interval between cursor writes. Also the timeout for the final write on shutdown.
const SAVE_EVERY: Duration = Duration::from_secs(1);
/// An idle extension saves its cursor once per this many log entries.
const CURSOR_LAG_MAX: u64 = 16_384;
/// The longest sleep before a firing, since the clock may be set meanwhile.
const CLOCK_CHECK: Duration = Duration::from_secs(10);

pub(crate) struct Runner {
    extensions: Arc<Extensions>,
    shared_state: Arc<SharedState>,
    duty: Duty,
    lease: Option<Arc<Lease>>,
    code: Option<Arc<Code>>,
    instance: Option<Instance>,
    mailbox: Mailbox,
    /// The firing that is being delivered, if any.
    firing: Option<Firing>,
    /// The number of handled events that are still in the queue.
    done: Arc<AtomicUsize>,
    progress: Progress,
    /// The progress stored in the realm.
    saved: Progress,
    saved_at: Instant,
    /// Whether an event has been handled since the saved cursor.
    is_unsaved: bool,
    backoff: Backoff,
    /// How many instances the current event has crashed.
    crashes: u32,
}

enum Step {
    Worked,
    Idle { until_firing: Option<Duration> },
}

impl Runner {
    pub(crate) fn new(
        extensions: &Arc<Extensions>,
        shared_state: &Arc<SharedState>,
        duty: Duty,
        lease: Option<Arc<Lease>>,
        saved: Progress,
    ) -> Self {
        let queue = extensions.queues.open(shared_state.listening.subscribe(), saved.cursor);
        *shared_state.queue.lock() = Arc::downgrade(&queue);
        Self {
            extensions: Arc::clone(extensions),
            shared_state: Arc::clone(shared_state),
            duty,
            lease,
            code: None,
            instance: None,
            mailbox: Mailbox { queue, signer: None },
            firing: None,
            done: Arc::default(),
            progress: Progress { member: extensions.realm().me(), ..saved.clone() },
            saved,
            saved_at: Instant::now(),
            is_unsaved: false,
            backoff: Backoff::new(PAUSE_FIRST, PAUSE_MAX),
            crashes: 0,
        }
    }

    /// Runs the extension until `relieved` completes.
    pub(crate) async fn run(mut self, relieved: impl Future<Output = ()>) {
        let shared_state = Arc::clone(&self.shared_state);
        select! {
            biased;
            () = relieved => {}
            () = async { while self.turn(&shared_state).await {} } => {}
        }
        self.settle();
        if self.is_unsaved && shared_state.record().running().is_some() {
            // Without this write, the last events are redelivered.
            let _ = timeout(SAVE_EVERY, self.save(Duration::ZERO)).await;
        }
        if let Some(instance) = self.instance.take() {
            instance.clean_up(&shared_state).await;
        }
    }

    /// Runs one step, then waits for more work. Returns whether to continue.
    async fn turn(&mut self, shared_state: &SharedState) -> bool {
        let record = shared_state.record();
        let mut mended = self.extensions.mended.subscribe();
        // The record may have changed since the instance loop looked at it.
        if self.extensions.standing.borrow().duty(&record) != Some(self.duty) {
            return false;
        }
        let replaced = || shared_state.replaced(record.run);
        let drained = async {
            replaced().await;
            sleep(DRAIN_MAX).await;
        };
        let stepped = select! {
            stepped = Box::pin(self.step(&record)) => stepped,
            () = drained => {
                shared_state.note(Level::Warn, "the old instance was stopped; its event will be delivered again");
                Ok(Step::Worked)
            }
        };
        self.settle();
        let runs = record.running().is_some();
        let mark = self.progress.cursor / CURSOR_LAG_MAX + 1;
        match stepped {
            Ok(Step::Worked) => {}
            Ok(Step::Idle { .. }) if !runs && self.lease.is_some() => return false,
            Ok(Step::Idle { until_firing }) => select! {
                () = sleep(until_firing.unwrap_or_default().min(CLOCK_CHECK)), if until_firing.is_some() => {}
                () = replaced() => {}
                () = self.mailbox.queue.wait(mark * CURSOR_LAG_MAX), if runs => {}
                () = sleep_until(self.saved_at + SAVE_EVERY), if self.is_unsaved => {}
            },
            Err(error) => {
                let pause = self.fail(error).await;
                select! {
                    () = replaced() => {}
                    _ = mended.changed() => {}
                    () = sleep(pause) => {}
                }
            }
        }
        true
    }

    async fn step(&mut self, record: &Record) -> Result<Step> {
        if self.progress.run != record.run {
            self.swap(record).await;
        }
        let log_us = self.extensions.node.log_time_ms() * 1_000;
        let schedules = record.running().map_or(&[][..], |version| &version.schedules);
        self.progress.schedules.track(schedules, log_us);
        let Some(version) = record.running() else { return self.rest(None).await };
        self.start(record, version).await?;

        let next = self.progress.schedules.next(schedules, log_us);
        let until_firing =
            next.as_ref().map(|it| Duration::from_micros(it.due_us.saturating_sub(log_us)));
        // Go by time, so that neither a busy schedule nor a busy queue starves the other.
        let turn_us = self.mailbox.queue.oldest_us().unwrap_or(log_us).min(log_us);
        self.firing = next.filter(|it| self.progress.has_listed && it.due_us <= turn_us);
        let cursor = self.mailbox.queue.cursor();
        let letters = match &self.firing {
            Some(firing) => vec![Letter::firing(&version.manifest.name, firing, cursor)],
            None if self.progress.has_listed => {
                self.mailbox.next(&self.extensions, version).await?
            }
            None => vec![Letter::resync(Reason::Start, cursor, now_us())],
        };
        if letters.is_empty() {
            return self.rest(until_firing).await;
        }
        self.save(SAVE_EVERY).await?;
        if self.firing.is_some() && self.duty == Duty::Leader {
            confirm_leadership(&self.extensions).await?;
        }
        self.deliver(&letters).await.map(|()| Step::Worked)
    }

    /// Swaps in the test-started instance, if any, then cleans up the old one.
    async fn swap(&mut self, record: &Record) {
        let tried = self.extensions.trials.take(record.run);
        self.code = tried.as_ref().map(|instance| Arc::clone(&instance.code));
        self.progress = Progress {
            run: record.run,
            has_listed: record.active.as_ref().is_none_or(|it| it.manifest.events.is_empty()),
            member: self.progress.member,
            schedules: std::mem::take(&mut self.progress.schedules),
            ..Progress::default()
        };
        self.backoff.reset();
        self.crashes = 0;
        if let Some(old) = std::mem::replace(&mut self.instance, tried) {
            old.clean_up(&self.shared_state).await;
        }
    }

    async fn start(&mut self, record: &Record, version: &Version) -> Result<()> {
        if self.code.is_none() {
            let _loading = self.shared_state.loading.lock().await;
            self.code = Some(Code::load(&self.extensions, record, version).await?);
        }
        if let (Some(code), None) = (self.code.clone(), &self.instance) {
            self.instance = Some(
                Instance::start(&self.extensions, &self.shared_state, code, Purpose::Events)
                    .await?,
            );
        }
        Ok(())
    }

    async fn deliver(&mut self, letters: &[Arc<Letter>]) -> Result<()> {
        // Take the instance, so that cancelling this future terminates the guest.
        let Some(instance) = self.instance.take() else { return Ok(()) };
        let answer = instance.on_events(letters.to_vec(), Arc::clone(&self.done)).await;
        // The call may have timed out just after handling its last event.
        let Some(current) = letters.get(self.settle()) else {
            self.instance = answer.is_ok().then_some(instance);
            return Ok(());
        };
        let answer = answer.map_err(|error| self.crash(current, &error))?;
        self.instance = Some(instance);
        let handled = answer
            .map_err(|reason| Error::guest_failed(format!("{}: {reason}", current.subject())))?;
        self.progress.trouble = None;
        if handled == Handled::More {
            // Do not reset the backoff, or a guest that fails every other step would flood the log with errors.
            sleep(STEP_PAUSE).await;
        }
        Ok(())
    }

    /// Removes the handled events, even if their batch was cut short. Returns their count.
    fn settle(&mut self) -> usize {
        let count = std::mem::take(&mut self.done).load(Ordering::Relaxed);
        if count > 0 {
            self.backoff.reset();
            self.progress.trouble = None;
            self.finish(count);
        }
        count
    }

    fn finish(&mut self, count: usize) {
        // Firings and a run's initial resync do not come from the queue.
        if let Some(firing) = self.firing.take() {
            self.progress.schedules.advance(firing);
        } else if self.progress.has_listed {
            self.mailbox.queue.pop(count);
        }
        (self.progress.has_listed, self.crashes, self.is_unsaved) = (true, 0, true);
    }

    /// Counts a crash and eventually skips the event, so one bad file cannot block the rest. Never skips a resync,
    /// which covers all files.
    fn crash(&mut self, letter: &Letter, error: &Error) -> Error {
        self.crashes = self.crashes.saturating_add(1);
        let mut event = letter.subject();
        if self.crashes == CRASHES_MAX && !matches!(letter.cause, Cause::Resync(_)) {
            self.finish(1);
            self.progress.skipped += 1;
            event += " was skipped";
        }
        Error::guest_failed(format!("{event}: {}", error.message))
    }

    async fn rest(&mut self, until_firing: Option<Duration>) -> Result<Step> {
        self.progress.trouble = None;
        self.save(SAVE_EVERY).await.map(|()| Step::Idle { until_firing })
    }

    /// Records a failure in the realm, and returns the retry delay.
    async fn fail(&mut self, error: Error) -> Duration {
        if self.progress.trouble.as_ref() != Some(&error.message) {
            self.shared_state.note(Level::Error, &error.message);
        }
        self.progress.trouble = Some(error.message);
        if let Err(error) = self.save(Duration::ZERO).await {
            tracing::warn!(extension = self.shared_state.name, %error, "could not save the extension's progress");
        }
        self.backoff.pause()
    }

    /// Writes the progress if the visible status changed, if a firing was handled, or if other events were handled and
    /// the last write is `age` old.
    async fn save(&mut self, age: Duration) -> Result<()> {
        self.progress.cursor = self.mailbox.queue.cursor();
        if let Some(limit) = self.code.as_ref().and_then(|code| code.flood.exceeded()) {
            self.progress.flood = Some(limit.clone());
        }
        let is_due = (self.is_unsaved && self.saved_at.elapsed() >= age)
            || self.progress.cursor / CURSOR_LAG_MAX != self.saved.cursor / CURSOR_LAG_MAX
            || self.progress != Progress { cursor: self.progress.cursor, ..self.saved.clone() };
        if !is_due {
            return Ok(());
        }
        self.saved_at = Instant::now();
        let own = (self.duty == Duty::Each).then_some(self.progress.member);
        let key = Progress::key(&self.shared_state.name, own);
        let value = encode(&self.progress);
        match &self.lease {
            // The log rejects writes from a former lease holder.
            Some(lease) => {
                let txn = v1::Txn { success: vec![v1::Op::put(key, value)], ..v1::Txn::default() };
                lease.txn(txn, false).boxed().await?;
            }
            // A deposed leader must not overwrite its successor's progress.
            None if self.duty == Duty::Leader && !self.extensions.realm().leads() => return Ok(()),
            None => {
                let change = Change::default().put(&key, value);
                self.extensions.capsules.commit_as_node(change).boxed().await?;
            }
        }
        (self.saved, self.is_unsaved) = (self.progress.clone(), false);
        Ok(())
    }
}

/// A leader that is cut off gets no more events, but its clock keeps running. It must not fire beside its successor.
async fn confirm_leadership(extensions: &Extensions) -> Result<()> {
    let realm = extensions.realm();
    realm.view(Freshness::Linearizable).await?;
    if realm.leads() {
        return Ok(());
    }
    Err(Error::unavailable("this node is no longer the leader; the next leader will continue"))
}
