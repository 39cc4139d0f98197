//! `althing job map`. Keeps no local state: a rerun sends the same requests, which idempotency keys resolve to the
//! existing jobs.

use super::{
    bar::{Bar, Tally},
    follow::{Follower, PAUSE_MAX},
    list,
    sources::{Code, Mapping, Source},
    work::{Files, Work},
};
use crate::prelude::*;
use althing_client::shell_word;
use althing_operations::{
    api::JOBS_DISPATCH_MANY,
    jobs::{DispatchManyInput, JobCounts, JobState, ShownJob},
};
use althing_protocol::{limits, without_subject};
use clap::builder::NonEmptyStringValueParser;
use serde::Serialize;
use std::{
    collections::{BTreeSet, HashSet, VecDeque},
    time::{Duration, Instant},
};

/// Maximum JSON size per request, well below the envelope limit.
const CALL_BYTES_MAX: usize = limits::ENVELOPE_BYTES_MAX / 8;
/// Maximum failures listed.
const NAMED_MAX: u64 = 10;
/// Each refused request costs a log entry, so back off while the queue is full.
const FULL_PAUSE_MAX: Duration = Duration::from_secs(30);

/// Submit one job for each file in a folder, and show the progress
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Results keep the sub-folders of their inputs. After Ctrl-C, the queued jobs continue. A second run
of the same command adds jobs only for new and changed files. A new --group, new code of the
task, or a changed file of --with does everything again.

The exit code is 0 if all jobs are done, 8 if a job is dead, and 1 if a job was cancelled.

Examples:
  althing job map photo-thumbnails --over /photos --to /processed_photos --ending .jpg,.png
  althing job map transcode --over /films --to /films/small --require gpu=yes --no-wait
  althing job map wc --over /texts --to /counts -- --lines {input}")]
pub(crate) struct Args {
    #[command(flatten)]
    work: Work,
    /// The input folder in the realm
    #[arg(long, value_name = "PREFIX", value_parser = NonEmptyStringValueParser::new())]
    over: String,
    /// The output folder in the realm
    #[arg(long, value_name = "PREFIX")]
    to: String,
    /// Only files whose names end with this text, ignoring case; may be repeated
    #[arg(long, value_name = "TEXT", value_delimiter = ',', value_parser = NonEmptyStringValueParser::new())]
    ending: Vec<String>,
    /// The group of the jobs [default: the type, and a hash of the work and the folders]
    #[arg(long, value_name = "NAME", value_parser = NonEmptyStringValueParser::new())]
    group: Option<String>,
    /// Return as soon as all jobs are in the queue
    #[arg(long)]
    no_wait: bool,
}

#[derive(Default, Serialize)]
struct Summary {
    group: String,
    inputs: u64,
    /// Number of jobs created by this run.
    new: u64,
    #[serde(flatten)]
    tally: Tally,
    /// Paths written by more than one job, where only the last result survives.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    overwritten: BTreeSet<String>,
}

pub(super) async fn run(context: &Context, args: Args) -> Outcome {
    let out = context.out;
    let mut work = args.work.read(&Files { input: Vec::new(), to: vec![args.to.clone()] })?;
    // For validation, use the folder as a placeholder for each job's input.
    work.inputs.push(args.over.clone());
    let remote = context.remote().await?;
    args.work.check(&remote, &mut work).await?;
    let fixed = args.work.wasi.add_inputs(&remote, &mut work).await?;
    let code = Code::of(out, &remote, &work.job_type).await?;
    let mapping = Mapping::new(work, code, fixed, &args.over, &args.to, args.group)?;
    let follower = Follower::new(&remote, Bar::new(out));
    let mut run = Run::begin(follower, mapping, &args.ending).await?;
    let kept = list::overview(&remote).await?.rules.keep_jobs;
    if run.summary.inputs > kept {
        run.follower.bar.note(format!(
            "the realm keeps only {} done jobs, so a second run would repeat the others; see \
             `althing job rules --keep-jobs`",
            number(kept)
        ));
    }
    run.send_all().await?;
    if !args.no_wait {
        run.wait().await?;
    }
    report(out, &run.finish().await?)
}

fn report(out: Output, summary: &Summary) -> Outcome {
    let Summary { group, inputs, new, tally, overwritten } = summary;
    out.show(summary, || {
        format!("{}, {}: {tally}", counted(*inputs, "input"), counted(*new, "new job"))
    })?;
    if let Some(first) = overwritten.first() {
        out.note(&format!(
            "several jobs wrote {} ({} in all), and only the last result stays; give each result the \
             name of its input, for example with {{name}}",
            printable(first),
            counted(overwritten.len() as u64, "such path")
        ));
    }
    if tally.left > 0 {
        out.note(&format!("to follow the jobs: althing job watch --group {}", shell_word(group)));
    } else if *new == 0 && tally.done == *inputs {
        out.note("an earlier run did this work; to do it again, name a new --group");
    }
    if tally.failed > 0 {
        out.note(
            "correct the arguments, repair the files or select others with --ending, and run map again",
        );
    }
    tally.verdict(out, group)
}

/// State of one `job map` invocation. Its group may also contain jobs for since-changed or deleted capsules.
struct Run<'a> {
    follower: Follower<'a>,
    mapping: Mapping,
    unsent: VecDeque<Source>,
    /// Ids of the jobs for this run's inputs.
    jobs: HashSet<u64>,
    /// Unrelated jobs in the group that were already open.
    foreign: HashSet<u64>,
    /// The group's job counts before this run.
    before: JobCounts,
    /// Jobs in `jobs` that were already dead or cancelled on submission.
    found: Tally,
    summary: Summary,
}

impl<'a> Run<'a> {
    async fn begin(follower: Follower<'a>, mapping: Mapping, endings: &[String]) -> Result<Self> {
        let unsent = mapping.sources(&follower, endings).await?;
        let group = mapping.group.clone();
        let inputs = unsent.len() as u64;
        let counts = none_if(&[Kind::NotFound], follower.group(&group).await)?;
        let mut before = counts.unwrap_or_default();
        let mut foreign = HashSet::new();
        if before.open() > 0 {
            foreign.extend(mapping.cancel_outdated(&follower, &unsent).await?);
            before = follower.group(&group).await?;
        }
        follower.bar.note(format!("the jobs are in the group {group}"));
        let summary = Summary { group, inputs, ..Summary::default() };
        let (jobs, found) = Default::default();
        Ok(Self { follower, mapping, unsent, jobs, foreign, before, found, summary })
    }

    /// Submits all remaining jobs, waiting whenever the queue is full.
    async fn send_all(&mut self) -> Result<()> {
        let mut count = limits::BATCH_PAYLOADS_MAX;
        let mut moved = Instant::now();
        while !self.unsent.is_empty() {
            let unsent = self.unsent.len();
            let is_full = self.send(count).await?;
            let sent = unsent - self.unsent.len();
            count = (2 * sent).clamp(1, limits::BATCH_PAYLOADS_MAX);
            if sent > 0 {
                moved = Instant::now();
            }
            let open = self.poll().await?.open();
            let next_try = Instant::now() + moved.elapsed().clamp(PAUSE_MAX, FULL_PAUSE_MAX);
            while is_full && Instant::now() < next_try && self.poll().await?.open() >= open {
                self.follower.pause().await;
            }
        }
        Ok(())
    }

    /// Submits up to `count` jobs. Returns whether the queue is full.
    async fn send(&mut self, count: usize) -> Result<bool> {
        let mut bytes = 0;
        let requests = self.unsent.iter().take(count).map(|one| self.mapping.request(one));
        let requests = Vec::from_iter(requests.take_while(|request| {
            let has_room = bytes < CALL_BYTES_MAX;
            bytes += json!(request).to_string().len();
            has_room
        }));
        let mut sent = Vec::from_iter(self.unsent.drain(..requests.len()).map(Some));
        let changed =
            self.follower.ask(JOBS_DISPATCH_MANY, &DispatchManyInput { jobs: requests }).await?;
        for job in &changed.jobs {
            self.jobs.insert(job.id);
            self.foreign.remove(&job.id);
            self.summary.new += u64::from(!job.existed);
            self.found.failed += u64::from(job.state == JobState::Dead);
            self.found.cancelled += u64::from(job.state == JobState::Cancelled);
        }
        for refusal in changed.refused.iter().rev() {
            if refusal.error().kind != Kind::Exhausted {
                return Err(refusal.error());
            }
            if let Some(source) = sent.get_mut(refusal.position).and_then(Option::take) {
                self.unsent.push_front(source);
            }
        }
        let Some(full) = changed.refused.first() else { return Ok(false) };
        self.follower.bar.note(format!("waiting for room: {}", full.message));
        Ok(true)
    }

    /// Waits for this run's jobs to finish.
    async fn wait(&mut self) -> Result<()> {
        while self.poll().await?.open() > self.foreign.len() as u64 {
            self.follower.pause().await;
        }
        if self.foreign.is_empty() {
            return Ok(());
        }
        // The counts do not show whether the remaining open jobs belong to this run.
        let mut open = Vec::new();
        let visit = |job: ShownJob| open.extend(job.state.is_open().then_some(job.id));
        self.follower.each(&self.mapping.group, None, visit).await?;
        for id in open.into_iter().filter(|id| self.jobs.contains(id)) {
            while self.follower.is_open(id).await? {
                self.follower.pause().await;
            }
        }
        Ok(())
    }

    /// Fetches the group's job counts and updates the progress bar.
    async fn poll(&mut self) -> Result<JobCounts> {
        if self.jobs.is_empty() {
            return Ok(self.before);
        }
        let counts = self.follower.group(&self.mapping.group).await?;
        let failed = (counts.dead + self.found.failed).saturating_sub(self.before.dead);
        let cancelled =
            (counts.cancelled + self.found.cancelled).saturating_sub(self.before.cancelled);
        self.follower.bar.show(self.tally(counts, failed, cancelled), counts);
        Ok(counts)
    }

    fn tally(&self, counts: JobCounts, failed: u64, cancelled: u64) -> Tally {
        let others = (self.jobs.len() as u64).saturating_sub(failed + cancelled);
        let open = counts.open().saturating_sub(self.foreign.len() as u64).min(others);
        Tally { done: others - open, failed, cancelled, left: open + self.unsent.len() as u64 }
    }

    /// Builds the exact summary by checking each unsuccessful job, since the progress bar only estimates.
    async fn finish(mut self) -> Result<Summary> {
        let counts = self.poll().await?;
        let failed = self.count(JobState::Dead, counts.dead, self.before.dead).await?;
        let cancelled =
            self.count(JobState::Cancelled, counts.cancelled, self.before.cancelled).await?;
        let overwritten = if counts.done > 1 { self.overwritten().await? } else { BTreeSet::new() };
        Ok(Summary { tally: self.tally(counts, failed, cancelled), overwritten, ..self.summary })
    }

    /// Returns the paths written by more than one job in this run.
    async fn overwritten(&self) -> Result<BTreeSet<String>> {
        let mut once = HashSet::new();
        let mut again = BTreeSet::new();
        let visit = |job: ShownJob| {
            if self.jobs.contains(&job.id) {
                again.extend(job.written.into_iter().filter_map(|path| once.replace(path)));
            }
        };
        self.follower.each(&self.mapping.group, Some(JobState::Done), visit).await?;
        Ok(again)
    }

    /// Counts this run's jobs in `state`. `now` and `before` are the group's current and initial counts for that state.
    async fn count(&self, state: JobState, now: u64, before: u64) -> Result<u64> {
        if now == 0 {
            return Ok(0);
        }
        let mut own = 0;
        let mut others = 0;
        let visit = |job: ShownJob| {
            if !self.jobs.contains(&job.id) {
                others += 1;
                return;
            }
            own += 1;
            if own <= NAMED_MAX && state == JobState::Dead {
                let path = or_blank(job.work.inputs.first());
                let why = or_blank(job.error);
                let why = without_subject(&why, &path);
                self.follower.bar.note(format!("job {}, {path}: {why}", job.id));
            }
        };
        self.follower.each(&self.mapping.group, Some(state), visit).await?;
        // Also count failed jobs that the realm has already pruned.
        Ok(own.max(now.saturating_sub(before.max(others))))
    }
}
