//! `althing worker`.

use super::up::Signals;
use crate::{output::printable_lines, prelude::*, values};
use althing_client::Endpoint;
use althing_jobs::{Settings, Worker, WorkerState};
use althing_node::{Config, Overrides, machine_labels, machine_name};
use althing_operations::task::spawn;
use althing_protocol::{AccessToken, Hash, PublicKey, SecretKey};
use etcetera::BaseStrategy as _;
use std::{path::PathBuf, time::Duration};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

/// Run jobs on this machine until Ctrl-C; needs a token, but no local node
#[derive(Debug, clap::Args)]
#[command(after_help = "\
A node runs jobs itself if its configuration has the section [worker].

Examples:
  althing token new attic --role worker --out attic.token
  althing --token-file attic.token worker --label gpu=yes
  althing --token-file attic.token worker worker.toml --slots 2")]
pub(crate) struct Args {
    /// A file with the section [worker] and its commands [default: --config, else tasks only]
    file: Option<PathBuf>,
    /// Name of the worker [default: the host name]
    #[arg(long)]
    name: Option<String>,
    /// Parallel jobs [default: number of cores]
    #[arg(long, value_name = "N")]
    slots: Option<u32>,
    /// A label that jobs can require; may be repeated
    #[arg(long, value_name = "NAME=VALUE", value_parser = values::pair("NAME=VALUE, like gpu=yes"))]
    label: Vec<(String, String)>,
    /// Requeue the worker's jobs if it is unresponsive for this long [default: 30s]
    #[arg(long, value_name = "DURATION", value_parser = seconds)]
    lease: Option<u64>,
    /// Directory for the files of jobs [default: below althing/workers in the user's cache]
    #[arg(long, value_name = "DIR")]
    dir: Option<PathBuf>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let mut signals = Signals::new()?;
    let settings = settings(context, &args)?;
    let (endpoints, secret) = access(context)?;
    let name = settings.name.clone();
    let key = secret.public();
    let dir = args.dir.map_or_else(|| usual_dir(&key, &name), Ok)?;
    althing_node::allow_many_files();
    let worker = Worker::new(settings, &dir, endpoints, secret)?;
    worker.describe().iter().for_each(|line| context.out.note(line));
    let standing = worker.standing();
    let stop = CancellationToken::new();
    let work =
        spawn(std::sync::Arc::new(worker).run(watch::channel(machine_labels()).1, stop.clone()));
    let outcome = tokio::select! {
        outcome = report_states(context, &name, &key, standing) => outcome,
        () = signals.any() => context.out.say("stopping"),
    };
    stop.cancel();
    work.await.map_err(|error| Error::internal(format!("worker {name}: {error}")))?;
    outcome
}

async fn report_states(
    context: &Context,
    name: &str,
    key: &PublicKey,
    mut standing: watch::Receiver<WorkerState>,
) -> Outcome {
    while standing.changed().await.is_ok() {
        let now = standing.borrow_and_update().clone();
        let waits = if let WorkerState::Waits(cause) = &now { Some(&cause.message) } else { None };
        let document = json!({ "name": name, "key": key.to_string(), "waits": waits });
        context.out.item(&document, || printable_lines(&format!("worker {name} {now}")))?;
    }
    Ok(())
}

fn settings(context: &Context, args: &Args) -> Result<Settings> {
    let file = args.file.clone().or(context.globals.config.clone());
    let mut settings = Config::of_worker(&Overrides { file, ..Overrides::from_environment() })?;
    settings.labels.extend(args.label.clone());
    settings.slots = args.slots.unwrap_or(settings.slots);
    settings.lease_seconds = args.lease.unwrap_or(settings.lease_seconds);
    settings.name = args.name.clone().unwrap_or(settings.name);
    if settings.name.is_empty() {
        settings.name = machine_name(&settings.labels);
    }
    Ok(settings)
}

/// Returns the node endpoints and the signing key.
fn access(context: &Context) -> Result<(Vec<Endpoint>, SecretKey)> {
    if context.globals.token_file.is_none() && context.globals.key.is_none() {
        return Err(Error::invalid(
            "worker: needs a token of its own; make one with `althing token new NAME --role worker \
             --out FILE` and give it with --token-file, or write [worker] into the node's host.toml",
        ));
    }
    let mut endpoints = context.endpoints()?;
    let token = endpoints[0].token.clone();
    // Unlike other commands, a worker must be able to fail over to other nodes.
    let mut others = Endpoint::of_token(&token)?;
    others.retain(|other| endpoints.iter().all(|known| known.url != other.url));
    endpoints.extend(others);
    Ok((endpoints, context.signer()?.unwrap_or_else(|| AccessToken::key_of(token.expose()))))
}

/// Returns the default directory, derived from the worker's identity (key and name) so that a duplicate finds it
/// locked.
fn usual_dir(key: &PublicKey, name: &str) -> Result<PathBuf> {
    let base = etcetera::choose_base_strategy().map_err(|error| {
        Error::invalid(format!("worker: this user has no home directory ({error}); give --dir DIR"))
    })?;
    let id = Hash::of(format!("{key}{name}").as_bytes()).to_string();
    Ok(base.cache_dir().join("althing/workers").join(short(&id)))
}

fn seconds(text: &str) -> Result<u64, String> {
    let time = values::duration(text)?;
    let is_whole = time == Duration::from_secs(time.as_secs());
    is_whole.then_some(time.as_secs()).ok_or_else(|| "expected whole seconds, like 30s".into())
}
