//! The `sys/jobs.*` methods: a job queue replicated through the log.
//!
//! ```text
//!   args, check    decode a call, and name its grants
//!   requests       an author's calls: request, cancel, retry
//!   attempts       a worker's calls: claim, progress, complete, fail
//!   choose         the jobs that a claim gets: fit, limits, priority, fairness
//!   workers, rules, schedules      the other rows that calls set
//!   time           the work of ticks
//!   filing, lanes  the only writers of indexes and counts
//!   tables         keyspaces, and all reads
//! ```
//!
//! This module knows nothing about commands, processes or the contents of capsules.

mod args;
mod attempts;
mod check;
mod choose;
mod filing;
mod lanes;
mod requests;
mod rules;
mod schedules;
mod tables;
mod time;
mod workers;

pub use choose::{Brake, Brakes, Misfit, PASSED_JOBS_MAX};
pub(crate) use requests::{cancel_for_program, request_for_program};
pub use tables::{JobPage, JobTables, Listed};

use crate::{Call, Due, Fault, Halt, Handling, Native, Tick};
use althing_protocol::{RequiredGrant, Result};
use althing_state::View;
use args::Args;
use prost::Message;

pub(crate) struct Jobs;

impl Native for Jobs {
    fn id(&self) -> &'static str {
        "jobs"
    }

    fn since(&self) -> u32 {
        2
    }

    fn needs(&self, semantics: u32, method: &str, args: &[u8]) -> Result<Vec<RequiredGrant>> {
        let args = Args::decode(semantics, method, args)?;
        args.check()?;
        args.needs()
    }

    fn apply(&self, call: &mut Call<'_>, method: &str, args: &[u8]) -> Result<Vec<u8>, Fault> {
        let author = &call.context.author;
        let args = Args::decode(call.context.semantics, method, args)?;
        let editor = &mut call.editor();
        match args {
            Args::Request(args) => requests::request(editor, author, args).map(encode),
            Args::Cancel(args) => requests::cancel(editor, author, args.id).map(encode),
            Args::Retry(args) => requests::retry(editor, author, args.id).map(encode),
            Args::Offer(args) => workers::offer(editor, author, args).map(encode),
            Args::Claim(args) => attempts::claim(editor, author, &args).map(encode),
            Args::Progress(args) => attempts::progress(editor, author, args).map(encode),
            Args::Complete(args) => attempts::complete(call, args).map(encode),
            Args::Fail(args) => attempts::fail(editor, author, &args).map(encode),
            Args::Configure(args) => rules::configure(editor, args).map(encode),
            Args::Schedule(args) => schedules::set(editor, author, args).map(encode),
            Args::Reschedule(args) => schedules::change(editor, author, args).map(encode),
            Args::Unschedule(args) => schedules::remove(editor, author, &args.name).map(encode),
        }
    }

    /// Allows renewals and cleanup when disk space is low, since freeing space may depend on work that holds a lease.
    fn handling(&self, method: &str) -> Handling {
        let frees_space = matches!(
            method,
            "jobs.renew" | "jobs.fail" | "jobs.cancel" | "jobs.configure" | "jobs.unschedule"
        );
        Handling { frees_space, ..Handling::default() }
    }

    fn due(&self, view: &View, now_us: u64) -> Result<Due, Halt> {
        time::due(view, now_us)
    }

    fn tick(&self, tick: &mut Tick<'_>) -> Result<(), Fault> {
        tick.repeat(time::step)
    }
}

fn encode(output: impl Message) -> Vec<u8> {
    output.encode_to_vec()
}
