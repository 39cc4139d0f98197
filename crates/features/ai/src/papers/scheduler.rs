//! Decides on the leader which paper is read next.
//!
//! The newest paper gets a step first, and then takes turns with the other new ones that have pages left. If there is
//! none, a scan of all files gives each older paper one step, and is repeated while any has work left.

use super::{
    Papers,
    step::{Left, Task},
};
use althing_context::{Wake, Worker, note_error};
use althing_media_kinds::{is_paper, may_be_paper};
use althing_protocol::{Backoff, Result, capsules::POLICIES};
use althing_realm::{Freshness, kv};
use althing_vdfs::words::Reading;
use std::{collections::VecDeque, mem, sync::Arc, time::Duration};
use tokio::time::Instant;

/// The number of paths that a scan looks at in one round.
const SCAN_PATHS: usize = 256;
/// New papers beyond this number are left to the scan.
const NEW_MAX: usize = 4_096;
const IDLE_PAUSE: Duration = Duration::from_secs(1);
/// How often to look for a member that can read papers, while there is none.
const PROGRAM_PAUSE: Duration = Duration::from_secs(5);
const RETRY: Backoff = Backoff::new(Duration::from_secs(10), Duration::from_secs(3_600));

pub(crate) struct Scheduler {
    papers: Arc<Papers>,
    new: VecDeque<String>,
    /// The papers that the scan has found, and not yet given a step.
    old: VecDeque<String>,
    /// Where the scan resumes. None between scans.
    scan_from: Option<String>,
    next_scan: Option<Instant>,
    has_failed: bool,
    retry: Backoff,
    conditions: Conditions,
}

/// What decides whether a paper that has not changed is due.
#[derive(Default, PartialEq)]
struct Conditions {
    has_model: bool,
    /// The revision of each policy.
    policies: Vec<u64>,
}

impl Worker for Scheduler {
    async fn round(&mut self) -> Result<Wake> {
        let begun = Instant::now();
        if let Err(error) = self.find_work().await {
            self.scan_soon();
            return Err(error);
        }
        if self.new.is_empty() && self.old.is_empty() && self.scan_from.is_none() {
            return Ok(Wake::Poll(IDLE_PAUSE));
        }
        if !self.new.is_empty() || !self.old.is_empty() {
            // `althing-models` is optional. Without it, a search says why papers are unread.
            let Ok(member) = self.papers.choose().await else {
                return Ok(Wake::Poll(PROGRAM_PAUSE));
            };
            self.give_step(member).await;
        }
        // The worker's low priority spares the processor, but not the disk, the network or the log.
        Ok(Wake::After(begun.elapsed().min(IDLE_PAUSE)))
    }
}

impl Scheduler {
    pub(crate) fn new(papers: Arc<Papers>) -> Self {
        Self {
            papers,
            new: VecDeque::new(),
            old: VecDeque::new(),
            scan_from: None,
            next_scan: Some(Instant::now()),
            has_failed: false,
            retry: RETRY,
            conditions: Conditions::default(),
        }
    }

    fn scan_soon(&mut self) {
        self.next_scan = Some(Instant::now());
    }

    async fn find_work(&mut self) -> Result<()> {
        let conditions = self.conditions().await?;
        if conditions != self.conditions {
            self.conditions = conditions;
            self.old.clear();
            self.scan_from = None;
            let queued = mem::take(&mut self.new);
            self.new = self.due(queued.into()).await?;
            self.scan_soon();
        }
        match self.papers.capsules.take_written("papers").await? {
            Some(paths) => {
                self.due(paths).await?.into_iter().for_each(|it| self.new.push_front(it))
            }
            None => self.scan_soon(),
        }
        if self.new.len() > NEW_MAX {
            self.new.truncate(NEW_MAX);
            self.scan_soon();
        }
        if self.new.is_empty() && self.old.is_empty() { self.scan().await } else { Ok(()) }
    }

    async fn conditions(&self) -> Result<Conditions> {
        let policies = self.papers.capsules.inspect(Freshness::Local, |_, view| {
            Ok(kv::below(view, POLICIES)?.into_iter().map(|(_, stored)| stored.modify).collect())
        });
        Ok(Conditions { policies: policies.await?, has_model: self.papers.has_model().await? })
    }

    async fn scan(&mut self) -> Result<()> {
        if self.scan_from.is_none() {
            self.plan_retry();
            let is_due = self.next_scan.take_if(|time| *time <= Instant::now()).is_some();
            self.scan_from = is_due.then(String::new);
        }
        let Some(start) = self.scan_from.take() else { return Ok(()) };
        let paths = self.papers.capsules.inspect(Freshness::Local, move |capsules, _| {
            Ok(capsules.paths_from(&start, SCAN_PATHS))
        });
        let paths = paths.await?;
        self.scan_from = paths.last().map(|last| format!("{last}\0"));
        self.old = self.due(paths).await?;
        Ok(())
    }

    /// Once nothing else is left, papers that have failed get a scan after a growing pause.
    fn plan_retry(&mut self) {
        if self.next_scan.is_some() {
            return;
        }
        if mem::take(&mut self.has_failed) {
            self.next_scan = Some(Instant::now() + self.retry.pause());
        } else {
            self.retry.reset();
        }
    }

    /// Returns those of `paths` that have work left.
    async fn due(&self, mut paths: Vec<String>) -> Result<VecDeque<String>> {
        paths.retain(|path| may_be_paper(path));
        if paths.is_empty() {
            return Ok(VecDeque::new());
        }
        let has_model = self.conditions.has_model;
        let due = self.papers.capsules.inspect(Freshness::Local, move |capsules, view| {
            // A damaged record must not stop the others. Opening its file reports it.
            let is_due = |path: &String| {
                capsules.find(view, path).ok().flatten().is_some_and(|found| {
                    is_paper(path, found.content_type())
                        && found.is_read_automatically()
                        && Reading::of(view, &found)
                            .is_ok_and(|reading| Left::of(&reading, has_model).is_work())
                })
            };
            Ok(paths.into_iter().filter(is_due).collect())
        });
        due.await
    }

    async fn give_step(&mut self, member: u64) {
        let is_new = !self.new.is_empty();
        let Some(path) = self.new.pop_front().or_else(|| self.old.pop_front()) else { return };
        let task = Task { path, restarts: false };
        match self.papers.step(member, &task).await.inspect_err(note_error) {
            Ok(Left::Pages) if is_new => self.new.push_back(task.path),
            Ok(left) if left.is_work() => self.scan_soon(),
            Ok(_) => {}
            Err(_) => self.has_failed = true,
        }
    }
}
