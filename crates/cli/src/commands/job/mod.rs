//! `althing job`: submits and manages jobs for workers.

mod bar;
mod catalogue;
mod change;
mod follow;
pub(super) mod install;
mod list;
mod logs;
mod map;
mod rules;
mod schedule;
pub(super) mod show;
mod sources;
mod submit;
mod tail;
mod wasi;
mod watch;
mod work;

pub(super) use tail::Tail;

use crate::{prelude::*, values};
use change::Change;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use serde::de::DeserializeOwned;
use std::time::Duration;

/// Submit and manage jobs, which the realm's workers run
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A job waits in the realm until a worker takes it. `althing worker` runs a worker.

Examples:
  althing job install photo-thumbnails
  althing job submit photo-thumbnails --input /photos/a.jpg --to /processed_photos --wait
  althing job map photo-thumbnails --over /photos --to /processed_photos
  althing job list --state dead
  althing job show 7")]
pub(crate) enum Command {
    Submit(submit::Args),
    Map(map::Args),
    /// List the types of jobs, or describe one type and its arguments
    Types {
        /// The type to describe
        name: Option<String>,
    },
    #[command(visible_alias = "ls")]
    List(list::Args),
    /// Describe a job, and say why it is waiting
    Show {
        /// Number of the job
        id: u64,
    },
    Logs(logs::Args),
    /// Cancel waiting or running jobs, or dismiss dead jobs
    Cancel(change::Args),
    /// Run dead or cancelled jobs again, or start a delayed job now
    Retry(change::Args),
    Watch(watch::Args),
    #[command(subcommand)]
    Schedule(schedule::Command),
    /// List the workers, with their labels and their jobs
    Workers,
    /// Stop workers from taking new jobs. Running jobs continue
    Pause(rules::Selected),
    /// End one pause, or all pauses
    Resume(rules::Selected),
    Rules(rules::Args),
    Install(install::Args),
    Uninstall(install::Uninstall),
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Submit(args) => submit::run(context, args).await,
        Command::Map(args) => map::run(context, args).await,
        Command::Types { name } => catalogue::types(context, name.as_deref()).await,
        Command::List(args) => list::run(context, args).await,
        Command::Show { id } => show::run(context, id).await,
        Command::Logs(args) => logs::run(context, args).await,
        Command::Cancel(args) => change::run(context, args, Change::Cancel).await,
        Command::Retry(args) => change::run(context, args, Change::Retry).await,
        Command::Watch(args) => watch::run(context, args).await,
        Command::Schedule(command) => schedule::run(context, command).await,
        Command::Workers => list::workers(context).await,
        Command::Pause(args) => rules::pause(context, args).await,
        Command::Resume(args) => rules::resume(context, args).await,
        Command::Rules(args) => rules::run(context, args).await,
        Command::Install(args) => install::run(context, args).await,
        Command::Uninstall(args) => install::uninstall(context, args).await,
    }
}

/// Parses a flag as the enum whose JSON names are `words`.
pub(super) fn one_of<T: DeserializeOwned + Clone + Send + Sync + 'static>(
    words: impl IntoIterator<Item = &'static str>,
) -> impl TypedValueParser<Value = T> {
    PossibleValuesParser::new(words).try_map(|word| serde_json::from_value(word.into()))
}

/// Parses a duration into microseconds.
fn duration_us(text: &str) -> Result<u64, String> {
    u64::try_from(values::duration(text)?.as_micros()).map_err(|_| "is too long".to_owned())
}

/// Formats a duration using its two largest units, e.g. `3h 20m`.
fn roughly(duration: Duration) -> String {
    output::duration(duration.as_secs()).split(' ').take(2).collect::<Vec<_>>().join(" ")
}

/// Escapes a job's text for a terminal, except for tabs and newlines.
fn plain(text: &str) -> String {
    let line = |line: &str| line.split('\t').map(printable).collect::<Vec<_>>().join("\t") + "\n";
    text.lines().map(line).collect()
}
