//! The life of one extension on the leader: start it, bring its events, replace it.

use crate::{
    Extensions,
    code::Code,
    instance::{Handled, Instance},
    limits::{CRASHES_MAX, DRAIN_MAX, PAUSE_MAX},
    mailbox::{Letter, Mailbox},
    record::{Progress, Record, Version, encode},
    seat::Seat,
    supervisor::CURSOR_LAG_MAX,
};
use althing_capsules::Change;
use althing_plugins::Level;
use althing_protocol::{Error, Result};
use std::{
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{select, time::sleep};

/// The pause after the first failure. It doubles with each further one.
const PAUSE_FIRST: Duration = Duration::from_millis(100);
/// The pause between the steps of long work, so that a guest that always wants more leaves room for others.
const BREATH: Duration = Duration::from_millis(2);
/// While events keep coming, the cursor is written this often.
const SAVE_EVERY: Duration = Duration::from_secs(1);

pub(crate) struct Runner {
    extensions: Arc<Extensions>,
    seat: Arc<Seat>,
    code: Option<Arc<Code>>,
    instance: Option<Instance>,
    mailbox: Mailbox,
    progress: Progress,
    /// The progress that the realm has.
    saved: Progress,
    /// The end of the first event that the saved cursor does not cover.
    unsaved_since: Option<Instant>,
    pause: Duration,
    /// Instances that the current event has ended.
    crashes: u32,
}

enum Step {
    Worked,
    Idle,
}

impl Runner {
    pub(crate) fn new(extensions: Arc<Extensions>, seat: Arc<Seat>, progress: Progress) -> Self {
        Self {
            extensions,
            seat,
            code: None,
            instance: None,
            mailbox: Mailbox::after(progress.cursor),
            saved: progress.clone(),
            progress,
            unsaved_since: None,
            pause: PAUSE_FIRST,
            crashes: 0,
        }
    }

    pub(crate) async fn run(mut self) {
        let seat = Arc::clone(&self.seat);
        while seat.ended.run_until_cancelled(self.turn(&seat)).await.is_some() {}
        if let Some(instance) = self.instance.take() {
            instance.clean_up(&seat).await;
        }
    }

    /// One step, and the wait for a reason to take the next one.
    async fn turn(&mut self, seat: &Seat) {
        let (record, mut unread, mut mended) =
            (seat.record(), seat.unread.subscribe(), self.extensions.mended.subscribe());
        let replaced =
            || async { drop(seat.record.subscribe().wait_for(|now| now.run != record.run).await) };
        let drained = async {
            replaced().await;
            sleep(DRAIN_MAX).await;
        };
        let stepped = select! {
            stepped = self.step(&record) => stepped,
            () = drained => return seat.note(Level::Warn, "the old instance was ended; its event comes again"),
        };
        match stepped {
            Ok(Step::Worked) => {}
            Ok(Step::Idle) => select! {
                () = replaced() => {}
                _ = unread.changed() => {}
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
    }

    async fn step(&mut self, record: &Record) -> Result<Step> {
        if self.progress.run != record.run {
            self.swap(record).await;
        }
        let Some(version) = record.running() else { return self.rest().await };
        let code = self.start(record, version).await?;
        let letter = match self.progress.has_listed {
            true => self.mailbox.next(&self.extensions.capsules, &self.seat, &code.version).await?,
            false => Some(Letter::resync("start", self.mailbox.cursor())),
        };
        let Some(letter) = letter else { return self.rest().await };
        self.save(SAVE_EVERY).await?;
        self.deliver(&letter).await.map(|()| Step::Worked)
    }

    /// Takes the instance that has passed its trial, if there is one. Then the old instance cleans up.
    async fn swap(&mut self, record: &Record) {
        let tried = self.extensions.trials.take(record.run);
        self.code = tried.as_ref().map(|instance| Arc::clone(&instance.code));
        self.progress = Progress {
            run: record.run,
            has_listed: record.events().is_empty(),
            ..Progress::default()
        };
        (self.pause, self.crashes) = (PAUSE_FIRST, 0);
        if let Some(old) = std::mem::replace(&mut self.instance, tried) {
            old.clean_up(&self.seat).await;
        }
    }

    async fn start(&mut self, record: &Record, version: &Version) -> Result<Arc<Code>> {
        let code = match self.code.clone() {
            Some(code) => code,
            None => {
                Arc::clone(self.code.insert(Code::load(&self.extensions, record, version).await?))
            }
        };
        if self.instance.is_none() {
            self.instance =
                Some(Instance::start(&self.extensions, &self.seat, Arc::clone(&code)).await?);
        }
        Ok(code)
    }

    async fn deliver(&mut self, letter: &Letter) -> Result<()> {
        // If this future is dropped, the guest must end with it.
        let Some(instance) = self.instance.take() else { return Ok(()) };
        let answer = instance.on_event(letter.topic, &letter.payload).await;
        let answer = answer.map_err(|error| self.crash(letter, &error))?;
        self.instance = Some(instance);
        let handled = answer
            .map_err(|reason| Error::guest_failed(format!("event {}: {reason}", letter.subject)))?;
        self.progress.trouble = None;
        if handled == Handled::More {
            // The pause stays. Else a guest that fails at every second step would flood the log with its troubles.
            sleep(BREATH).await;
        } else {
            self.pause = PAUSE_FIRST;
            self.finish();
        }
        Ok(())
    }

    fn finish(&mut self) {
        if self.progress.has_listed {
            self.mailbox.pop();
        }
        (self.progress.has_listed, self.crashes) = (true, 0);
        self.unsaved_since.get_or_insert_with(Instant::now);
    }

    /// One file that makes the guest trap must not hold up all later files for ever. A resync is never skipped,
    /// because it stands for all files.
    fn crash(&mut self, letter: &Letter, error: &Error) -> Error {
        self.crashes = self.crashes.saturating_add(1);
        let mut event = format!("event {}", letter.subject);
        if self.crashes == CRASHES_MAX && !letter.is_resync() {
            self.finish();
            self.progress.skipped += 1;
            event += " is skipped";
        }
        Error::guest_failed(format!("{event}: {}", error.message))
    }

    async fn rest(&mut self) -> Result<Step> {
        self.progress.trouble = None;
        self.save(Duration::ZERO).await.map(|()| Step::Idle)
    }

    /// Tells the realm of a failure, and gives the pause before the next try.
    async fn fail(&mut self, error: Error) -> Duration {
        if self.progress.trouble.as_ref() != Some(&error.message) {
            self.seat.note(Level::Error, &error.message);
        }
        self.progress.trouble = Some(error.message);
        if let Err(error) = self.save(Duration::ZERO).await {
            tracing::warn!(extension = self.seat.name, %error, "the progress was not written");
        }
        let pause = self.pause;
        self.pause = PAUSE_MAX.min(pause * 2);
        pause
    }

    /// Writes the progress if a person would see a difference, or if events were done `patience` ago.
    async fn save(&mut self, patience: Duration) -> Result<()> {
        self.progress.cursor = self.mailbox.cursor();
        let is_due = self.unsaved_since.is_some_and(|since| since.elapsed() >= patience)
            || self.progress.cursor / CURSOR_LAG_MAX != self.saved.cursor / CURSOR_LAG_MAX
            || self.progress != Progress { cursor: self.progress.cursor, ..self.saved.clone() };
        // A deposed leader must not overwrite the word of the next one.
        if is_due && self.extensions.realm().leads() {
            let change =
                Change::default().put(&Progress::key(&self.seat.name), encode(&self.progress));
            self.extensions.capsules.commit_as_node(change).await?;
            (self.saved, self.unsaved_since) = (self.progress.clone(), None);
        }
        Ok(())
    }
}
