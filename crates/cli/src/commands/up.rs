//! `althing up`.

mod container;
mod progress;
mod setup;

use super::{deploy, init, installer, observe, page, plugins, settings::Settings};
use crate::{
    allocator,
    diagnostics::{self, LogFile},
    package::Package,
    prelude::*,
    service::{self, machine::is_vacant, share::Share, supervision},
};
use althing_client::{Endpoint, shell_word};
use althing_context::container::is_in_container;
use althing_node::{BoardKind, Config, Elsewhere, Node, Overrides};
use althing_protocol::Cause;
use clap::builder::FalseyValueParser;
use setup::{Board, Setup};
use std::{
    env, future,
    io::{self, IsTerminal as _},
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};
use tokio::signal::unix::{Signal, SignalKind, signal};

/// Run this machine's node until it is stopped; creates the realm the first time
#[derive(Debug, clap::Args)]
#[command(after_help = "\
What is set here when the realm is made is kept in DATA/config/host.toml; later it holds for one
run. With the Debian package, `sudo althing up` starts the machine's node and shows its page.

With --samples, or with a simulated board in a terminal, only progress and warnings are shown, and
the details go to DATA/up.log. -v shows them instead.

In the container image, a realm is created only with ALTHING_CREATE=NAME, and the command then
exits. ALTHING_JOIN=TOKEN joins one.

Examples:
  althing up
  althing up --listen 127.0.0.1:0 --data /tmp/try
  althing up --peers 0.0.0.0:3001
  althing up --packages target/guests")]
pub(crate) struct Args {
    #[command(flatten)]
    settings: Settings,
    /// Deploy the packages of this directory: each NAME.wasm with its manifest
    #[arg(long, value_name = "DIR")]
    packages: Option<PathBuf>,
    /// In the background, deploy the sample programs and build althing-models. The first time, add sample pictures,
    /// receipts and, on the simulated board, an alarm and an automation (removable on the page). Adds no grants and
    /// replaces no programs
    #[arg(long)]
    samples: bool,
    /// The new address of another member: its key or number, and an address. Use it when all machines have
    /// changed their addresses and cannot find each other; may be repeated
    #[arg(long, value_name = "MEMBER@HOST:PORT", value_parser = elsewhere)]
    meet: Vec<Elsewhere>,
    /// Keep the node's address and the token of the caller `local` in this directory, readable for the
    /// group. Members of the group reach the node with --data DIR
    #[arg(long, value_name = "DIR")]
    share: Option<PathBuf>,
    /// Name of the realm, if this command creates it
    #[arg(long, default_value = "home")]
    name: String,
    /// Fail if the data directory has no realm, instead of creating one. Use it in services to detect a missing disk
    #[arg(long, env = "ALTHING_EXISTING", hide_env_values = true, value_parser = FalseyValueParser::new())]
    existing: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    if is_in_container() {
        Box::pin(container::run(context, args)).await
    } else {
        run_node(context, args).await
    }
}

async fn run_node(context: &Context, args: Args) -> Outcome {
    let mut signals = Signals::new()?;
    let data = context.data()?;
    let is_new = is_vacant(&data);
    if is_new && args.existing {
        return Err(Error::unavailable(format!(
            "data directory {}: holds no realm, and --existing creates none; mount its disk, or correct --data",
            data.display()
        ))
        .into());
    }
    if is_new {
        init::for_up(context, &data, &args.name, &args.settings)?;
    }
    if service::start::is_for_service(&data) {
        let has_files = args.packages.is_some() || context.globals.config.is_some();
        let has_settings = !(is_new || args.settings.pairs().is_empty());
        service::start::up(context, has_files || has_settings || !args.meet.is_empty()).await?;
        if args.samples {
            let setup =
                Setup { samples: true, board: None, models_program: false, log: None, page: None };
            setup.run(context).await?;
        }
        return Ok(());
    }
    let overrides = Overrides { flags: args.settings.pairs(), ..overrides(context) };
    let config = Config { meet: args.meet.clone(), ..Config::load(&data, &overrides)? };
    let is_simulated = config.settings.board.kind == BoardKind::Simulated;
    let needs_program = config.settings.ai.run_models && config.settings.ai.program.is_empty();
    // Only warn: a full disk or corrupt bundle must not prevent startup.
    if let Err(error) = plugins::renew_interpreter(&data).await {
        context.out.note(&format!("could not update the Python interpreter: {}", error.message));
    }
    let shows_progress = args.samples || (is_simulated && io::stderr().is_terminal());
    let log = if shows_progress { hide_details(context, &data) } else { None };
    let node = start(context, &mut signals, config).await?;
    let _share = match &args.share {
        Some(dir) => Some(Share::open(&data, dir).await?),
        None => None,
    };
    let life = async {
        if node.realm().observes() {
            observe::welcome(context, &data, &node)?;
            return future::pending().await;
        }
        welcome(context, &data, &node, args.packages.as_deref()).await?;
        report_refusal(context, &node).await?;
        report_clock_ahead(context, &node)?;
        let setup = Setup {
            samples: args.samples,
            board: is_simulated.then_some(Board { node: &node, data: &data }),
            models_program: args.samples && needs_program,
            log: log.as_ref().map(LogFile::path),
            page: page::for_welcome(&node, &Endpoint::discover(&data)?)?,
        };
        setup.run(context).await?;
        future::pending().await
    };
    let served = serve(context, &node, signals, life).await;
    // Under systemd, leave the restart to it, since it has already been notified that we are stopping.
    if node.realm().needs_restart() && env::var_os("NOTIFY_SOCKET").is_none() {
        drop(log);
        let error = restart();
        context.out.note(&format!("could not start again: {error}"));
    }
    served
}

/// Replaces this process with the same command. Returns only if that fails.
fn restart() -> io::Error {
    env::current_exe()
        .map_or_else(|error| error, |exe| Command::new(exe).args(env::args_os().skip(1)).exec())
}

/// Redirects build output and routine diagnostics to a log file, so that the page URL stays visible. They remain on
/// stderr if explicitly requested or if the file cannot be opened.
fn hide_details(context: &Context, data: &Path) -> Option<LogFile> {
    let are_wanted = context.globals.verbose > 0
        || context.out.json()
        || diagnostics::are_configured()
        || supervision::prints_to_log();
    if are_wanted { None } else { LogFile::capture_stderr(data.join("up.log")).ok() }
}

/// The signals that stop a node.
pub(super) struct Signals {
    interrupt: Signal,
    terminate: Signal,
}

impl Signals {
    /// Installs the signal handlers. Call this before starting anything, so that an early signal is not lost.
    pub(super) fn new() -> Result<Self> {
        let listen = |kind| {
            signal(kind).map_err(|e| Error::unavailable(format!("cannot listen for signals: {e}")))
        };
        let interrupt = listen(SignalKind::interrupt())?;
        Ok(Self { interrupt, terminate: listen(SignalKind::terminate())? })
    }

    pub(super) async fn any(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}

/// Starts a node. A stop signal aborts the start, which may replay a long log or wait for an image.
pub(super) async fn start(
    context: &Context,
    signals: &mut Signals,
    config: Config,
) -> Result<Node> {
    supervision::starting();
    let catalog = installer::catalog()?;
    tokio::select! {
        node = Node::start_with_catalog(config, catalog) => node,
        () = signals.any() => {
            let said = context.out.say("stopping before the node has started");
            // Exit without waiting for its threads, which cannot be interrupted. The data on disk is consistent at all
            // times.
            std::process::exit(if said.is_ok() { 0 } else { 1 })
        }
    }
}

/// Runs a started node until a stop signal arrives, `life` completes or the realm stops on its own.
pub(super) async fn serve(
    context: &Context,
    node: &Node,
    mut signals: Signals,
    life: impl Future<Output = Outcome>,
) -> Outcome {
    let ran = tokio::select! {
        ended = life => ended,
        () = signals.any() => context.out.say("stopping"),
        ended = end(context, node) => ended,
        never = supervision::supervise(node) => match never {},
        never = installer::run(context, node) => match never {},
        never = allocator::follow_streams() => match never {},
        never = allocator::release_unused_memory() => match never {},
    };
    supervision::stopping();
    let stopped = node.shutdown().await;
    ran?;
    Ok(stopped?)
}

/// Collects configuration overrides from the environment and `--config`.
pub(super) fn overrides(context: &Context) -> Overrides {
    Overrides { file: context.globals.config.clone(), ..Overrides::from_environment() }
}

fn elsewhere(text: &str) -> Result<Elsewhere, String> {
    let (member, address) = text.split_once('@').ok_or("expected MEMBER@HOST:PORT")?;
    Ok(Elsewhere { member: member.to_owned(), address: address.to_owned() })
}

/// Waits for the realm to stop by itself, so the supervisor can be told. Losing membership is a normal exit, since a
/// restart would not help. A diverged node keeps reporting its status until it is repaired.
async fn end(context: &Context, node: &Node) -> Outcome {
    const POLL_INTERVAL: Duration = Duration::from_secs(1);
    loop {
        node.realm().pause(POLL_INTERVAL).await;
        match node.realm().stopped() {
            None => {}
            Some(_) if node.realm().has_diverged() => {}
            Some(reason) if node.realm().has_departed() => return context.out.say(reason),
            Some(reason) => {
                return Err(Error::unavailable(format!("realm: stopped: {reason}")).into());
            }
        }
    }
}

/// Deploys the requested packages, and prints the node's address and what to try next.
async fn welcome(context: &Context, data: &Path, node: &Node, packages: Option<&Path>) -> Outcome {
    let endpoint = Endpoint::discover(data)?;
    let url = endpoint.url.clone();
    let mut deployed = Vec::new();
    if let Some(dir) = packages {
        let remote = context.own_remote().await?;
        for package in Package::read_all(dir)? {
            let name = package.program.to_string();
            match deploy::deploy_package(&remote, &package).await {
                Ok(_) => deployed.push(name),
                // The node must keep running, or the upgrade would never end.
                Err(error) if error.is(Cause::SemanticsTooOld) => {
                    eprintln!("{name} was skipped: {}", printable(&error.message));
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
    let status = node.realm().status()?;
    let peers = node.realm().peer_address();
    let page = page::for_welcome(node, &endpoint)?;
    let document = json!({
        "realm": status.realm, "name": status.name, "member": status.member, "address": url,
        "page": page, "peers": peers, "data": data, "packages": deployed, "elsewhere": node.url(),
        "s3": node.s3_url(), "push": node.push_url(),
    });
    context.out.item(&document, || {
        let mut pairs = vec![
            ("realm", status.name.clone()),
            ("id", status.realm.clone()),
            ("address", url.clone()),
            ("data", data.display().to_string()),
        ];
        if !peers.is_empty() {
            pairs.insert(3, ("peers", peers.clone()));
        }
        pairs.extend(node.url().map(|url| ("elsewhere", url)));
        pairs.extend(node.push_url().map(|url| ("push", url)));
        pairs.extend(node.s3_url().map(|url| ("s3", url)));
        if !deployed.is_empty() {
            pairs.push(("packages", deployed.join(", ")));
        }
        // Omit the interactive hints in a log.
        if supervision::prints_to_log() {
            return fields(&pairs);
        }
        let althing = command(context, data);
        let page = page.as_deref().map(invitation).unwrap_or_default();
        format!(
            "{}{page}\n\nTry, in another terminal:\n  {althing} kv put /notes/first hello\n  \
             {althing} status\n\nCtrl-C stops the node.",
            fields(&pairs)
        )
    })
}

/// Formats the paragraph with the page URL, preceded by a blank line.
fn invitation(page: &str) -> String {
    format!(
        "\n\nOpen the page of this house. The address signs you in, so keep it to yourself:\n  {page}"
    )
}

/// Warns if this machine was removed from the realm while it was offline.
async fn report_refusal(context: &Context, node: &Node) -> Outcome {
    let Some(why) = node.refusal().await else { return Ok(()) };
    context.out.say(format!(
        "\nTHIS MACHINE IS NO LONGER A MEMBER OF THE REALM. KEEP ITS DISK: it may have the only copy of \
         some files. Another machine says: {why}"
    ))
}

/// Warns if a leader with a wrong clock has moved the log's clock ahead.
fn report_clock_ahead(context: &Context, node: &Node) -> Outcome {
    let ahead = Duration::from_micros(node.realm().status()?.clock_ahead_us);
    if ahead.is_zero() {
        return Ok(());
    }
    let ahead = output::duration(ahead.as_secs());
    context.out.say(format!(
        "\nThe log's clock is {ahead} ahead of this machine's clock. Timers, grants and invitations follow \
         the log's clock. If the machine's clock is wrong, correct it."
    ))
}

/// Returns the `althing` invocation that targets this node, including `--data` if needed.
pub(super) fn command(context: &Context, data: &Path) -> String {
    match context.globals.data {
        Some(_) => format!("althing --data {}", shell_word(&data.to_string_lossy())),
        None => "althing".to_owned(),
    }
}
