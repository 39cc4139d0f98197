//! Argument parsing, command dispatch and exit codes.

use crate::{
    commands::{
        access, actor, address, ai, alarm, app, audit, automation, board, build, camera, capsule,
        command, completions, config, credentials, deploy, describe, dev, device, doctor, entry,
        events, explain, extension, grant, ingest, init, inspect, invite, job, join, key, keys, kv,
        leases, leave, lifecycle, lock, log, mail, man, mcp, media, members, models, mqtt, new,
        observe, ocr, open, ops, outbox, own, packages, page, password, person, placement, plugins,
        policy, private, proceed, program, programs, readings, receipts, recover, repair, role,
        salvage, search, semantics, service, share, sidecar, sign, snapshot, spokes, status, test,
        token, transform, trust, up, worker, zfs,
    },
    context::{Context, Globals},
    diagnostics::Format,
    exit::{self, Outcome, Stop},
    help,
    mistake::explained,
    synonyms,
};
use althing_protocol::{Build, Error};
use clap::{CommandFactory as _, FromArgMatches as _, Parser, Subcommand, error::ErrorKind};
use std::{process::ExitCode, sync::LazyLock};
use tracing_subscriber::EnvFilter;

const AFTER_HELP: &str = "\
Values and args are text, @FILE, or @- for stdin. Every command takes --json.

Examples:
  althing up                              create a realm here and run its node
  althing kv put /notes/first hello       write a key
  althing file put photo.jpg /photos/     store a file of any size
  althing extension install receipts      read the receipts that you put below /receipts
  althing new contract shop --lang rust   a project of your own: build, test, deploy it
  althing deploy counter.wasm             upload, stage and activate a program
  althing actor spawn bank/alice ledger   create an actor from a deployed program
  althing job submit backup --wait        have one of the realm's workers run a job
  althing invite                          let another machine join the realm
  althing ingest /usr/share/doc           put a tree's file metadata into the realm";

/// One dependable computer of the machines you own.
#[derive(Debug, Parser)]
#[command(name = "althing", version = version(), max_term_width = 100, after_help = AFTER_HELP)]
#[command(after_long_help = format!("{AFTER_HELP}\n\n{}", exit::HELP))]
#[command(propagate_version = true, subcommand_required = true, arg_required_else_help = true)]
pub(crate) struct Cli {
    #[command(flatten)]
    globals: Globals,
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Up(up::Args),
    Init(init::Args),
    Status(status::Args),
    Doctor(doctor::Args),
    Page(page::Args),
    #[command(subcommand)]
    Config(config::Command),
    #[command(subcommand)]
    Kv(kv::Command),
    #[command(subcommand)]
    File(capsule::Command),
    Zfs(zfs::Args),
    #[command(subcommand)]
    Policy(policy::Command),
    #[command(subcommand)]
    Placement(placement::Command),
    #[command(subcommand)]
    Trust(trust::Command),
    #[command(subcommand)]
    Camera(camera::Command),
    #[command(subcommand)]
    Entry(entry::Command),
    #[command(subcommand)]
    Sidecar(sidecar::Command),
    #[command(subcommand)]
    Media(media::Command),
    #[command(subcommand)]
    Extension(extension::Command),
    #[command(subcommand)]
    App(app::Command),
    #[command(subcommand)]
    Events(events::Command),
    #[command(subcommand)]
    Receipts(receipts::Command),
    #[command(subcommand)]
    Job(job::Command),
    Worker(worker::Args),
    Lock(lock::Args),
    Leases(leases::Args),
    Ocr(ocr::Args),
    #[command(subcommand)]
    Ai(ai::Command),
    Search(search::Args),
    #[command(subcommand)]
    Models(models::Command),
    #[command(subcommand)]
    Readings(readings::Command),
    #[command(subcommand)]
    Alarm(alarm::Command),
    #[command(subcommand)]
    Automation(automation::Command),
    Device(device::Args),
    Plugins(plugins::Args),
    Board(board::Args),
    #[allow(clippy::enum_variant_names, reason = "people type this name")]
    #[command(subcommand)]
    Command(command::Command),
    /// List a hub's spokes, or show a spoke's connection to its hub
    Spokes,
    Mqtt(mqtt::Args),
    Address(address::Args),
    Mail(mail::Args),
    Mcp(mcp::Args),
    #[command(subcommand)]
    Credentials(credentials::Command),
    #[command(subcommand)]
    New(new::Command),
    Build(build::Args),
    Test(test::Args),
    Dev(dev::Args),
    Inspect(inspect::Args),
    Deploy(deploy::Deploy),
    Upgrade(deploy::Upgrade),
    Rollback(lifecycle::Rollback),
    /// Block calls and queries to a program; keeps its keys
    Disable(lifecycle::Named),
    /// Re-enable a disabled program
    Enable(lifecycle::Named),
    #[command(subcommand)]
    Program(lifecycle::Command),
    Sign(sign::Sign),
    Programs(programs::Programs),
    Packages(packages::Args),
    Rules(programs::Rules),
    Describe(describe::Args),
    Call(program::Call),
    Query(program::Query),
    #[command(subcommand)]
    Actor(actor::Command),
    #[command(subcommand)]
    Log(log::Command),
    Explain(explain::Args),
    Audit(audit::Args),
    Grant(grant::Grant),
    Revoke(grant::Revoke),
    /// List the grants
    Grants,
    Access(access::Args),
    #[command(subcommand)]
    Password(password::Command),
    #[command(subcommand)]
    Person(person::Command),
    #[command(subcommand)]
    Private(private::Command),
    #[command(subcommand)]
    Share(share::Command),
    #[command(subcommand)]
    Role(role::Command),
    #[command(subcommand)]
    Token(token::Command),
    Invite(invite::Invite),
    Uninvite(invite::Uninvite),
    Join(join::Args),
    Observe(observe::Args),
    Members(members::Members),
    #[command(subcommand)]
    Member(members::Command),
    Promote(members::Promote),
    Demote(members::Demote),
    TransferLeader(leave::TransferLeader),
    Leave(leave::Leave),
    Own(own::Args),
    Semantics(semantics::Args),
    Backup(crate::commands::backup::Args),
    Restore(crate::commands::restore::Args),
    #[command(subcommand)]
    Snapshot(snapshot::Command),
    Repair(repair::Args),
    Proceed(proceed::Args),
    Recover(recover::Args),
    Open(open::Args),
    Salvage(salvage::Args),
    #[command(subcommand)]
    Key(key::Command),
    #[command(subcommand)]
    Outbox(outbox::Command),
    #[command(subcommand)]
    RealmKeys(keys::Command),
    #[command(subcommand)]
    Ops(ops::Command),
    Ingest(ingest::Args),
    Transform(transform::Args),
    #[command(subcommand)]
    Service(service::Command),
    Man(man::Args),
    Completions(completions::Args),
}

/// Parses the arguments, runs the command and reports any error.
pub(crate) fn main() -> ExitCode {
    let cli = match command().try_get_matches().and_then(|it| Cli::from_arg_matches(&it)) {
        Ok(cli) => cli,
        Err(e) => return refuse(e),
    };
    let format = match Format::from_environment() {
        Ok(format) => format,
        Err(e) => return exit::finish(Err(e.into()), cli.globals.json),
    };
    // A fatal error shares stderr with the log, so it must be JSON if the log is.
    let json = cli.globals.json || format == Format::Json;
    trace(&cli, format);
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build();
    let outcome = match runtime {
        Ok(runtime) => {
            let outcome = runtime.block_on(run(cli));
            // Don't wait for threads that may still be blocked on stdin or a slow disk.
            runtime.shutdown_background();
            outcome
        }
        Err(e) => Err(Stop::Failed(Error::unavailable(format!("threads of the runtime: {e}")))),
    };
    exit::finish(outcome, json)
}

async fn run(cli: Cli) -> Outcome {
    let context = Context::new(cli.globals);
    outbox::later::check(&context)?;
    let outcome = match cli.command {
        Command::Up(args) => up::run(&context, args).await,
        Command::Init(args) => init::run(&context, &args),
        Command::Status(args) => status::run(&context, args).await,
        Command::Doctor(args) => doctor::run(&context, args).await,
        Command::Page(args) => page::run(&context, &args).await,
        Command::Config(command) => config::run(&context, command).await,
        Command::Kv(command) => kv::run(&context, command).await,
        Command::File(command) => capsule::run(&context, command).await,
        Command::Policy(command) => policy::run(&context, command).await,
        Command::Placement(command) => placement::run(&context, command).await,
        Command::Camera(command) => camera::run(&context, command).await,
        Command::Trust(command) => trust::run(&context, command).await,
        Command::Entry(command) => entry::run(&context, command).await,
        Command::Media(command) => media::run(&context, command).await,
        Command::Sidecar(command) => sidecar::run(&context, command).await,
        Command::Extension(command) => extension::run(&context, command).await,
        Command::App(command) => app::run(&context, command).await,
        Command::Events(command) => events::run(&context, command).await,
        Command::Receipts(command) => receipts::run(&context, command).await,
        Command::Job(command) => job::run(&context, command).await,
        Command::Worker(args) => worker::run(&context, args).await,
        Command::Lock(args) => lock::run(&context, args).await,
        Command::Leases(args) => leases::run(&context, args).await,
        Command::Ai(command) => ai::run(&context, command).await,
        Command::Search(args) => search::run(&context, args).await,
        Command::Ocr(args) => ocr::run(&context, args).await,
        Command::Models(command) => models::run(&context, command).await,
        Command::Zfs(args) => zfs::run(&context, args).await,
        Command::Alarm(command) => alarm::run(&context, command).await,
        Command::Automation(command) => automation::run(&context, command).await,
        Command::Device(args) => device::run(&context, args).await,
        Command::Readings(command) => readings::run(&context, command).await,
        Command::Plugins(args) => plugins::run(&context, args).await,
        Command::Command(command) => command::run(&context, command).await,
        Command::Spokes => spokes::run(&context).await,
        Command::Board(args) => board::run(&context, args).await,
        Command::Mail(args) => mail::run(&context, args).await,
        Command::Address(args) => address::run(&context, args).await,
        Command::Mqtt(args) => mqtt::run(&context, args).await,
        Command::Mcp(args) => mcp::run(&context, args).await,
        Command::Credentials(command) => credentials::run(&context, command).await,
        Command::New(command) => new::run(&context, command),
        Command::Build(args) => build::run(&context, args).await,
        Command::Dev(args) => dev::run(&context, args).await,
        Command::Test(args) => test::run(&context, args).await,
        Command::Inspect(args) => inspect::run(&context, &args),
        Command::Deploy(args) => deploy::deploy(&context, args).await,
        Command::Upgrade(args) => deploy::upgrade(&context, args).await,
        Command::Rollback(args) => lifecycle::rollback(&context, args).await,
        Command::Disable(args) => lifecycle::disable(&context, args).await,
        Command::Enable(args) => lifecycle::enable(&context, args).await,
        Command::Program(command) => lifecycle::run(&context, command).await,
        Command::Sign(args) => sign::run(&context, &args),
        Command::Programs(args) => programs::programs(&context, args).await,
        Command::Packages(args) => packages::run(&context, args).await,
        Command::Rules(args) => programs::rules(&context, args).await,
        Command::Describe(args) => describe::run(&context, args).await,
        Command::Call(args) => program::call(&context, args).await,
        Command::Query(args) => program::query(&context, args).await,
        Command::Actor(command) => actor::run(&context, command).await,
        Command::Log(command) => log::run(&context, command).await,
        Command::Explain(args) => explain::run(&context, args).await,
        Command::Audit(args) => audit::run(&context, args).await,
        Command::Grant(args) => grant::grant(&context, args).await,
        Command::Revoke(args) => grant::revoke(&context, args).await,
        Command::Access(args) => access::run(&context, args).await,
        Command::Person(command) => person::run(&context, command).await,
        Command::Password(command) => password::run(&context, command).await,
        Command::Share(command) => share::run(&context, command).await,
        Command::Private(command) => private::run(&context, command).await,
        Command::Grants => grant::grants(&context).await,
        Command::Role(command) => role::run(&context, command).await,
        Command::Token(command) => token::run(&context, command).await,
        Command::Invite(args) => invite::invite(&context, args).await,
        Command::Uninvite(args) => invite::uninvite(&context, args).await,
        Command::Join(args) => join::run(&context, args).await,
        Command::Observe(args) => observe::run(&context, args).await,
        Command::Members(args) => members::members(&context, args).await,
        Command::Member(members::Command::Remove(args)) => members::remove(&context, &args).await,
        Command::Promote(args) => members::promote(&context, args).await,
        Command::Demote(args) => members::demote(&context, args).await,
        Command::TransferLeader(args) => leave::transfer_leader(&context, args).await,
        Command::Own(args) => own::run(&context, args).await,
        Command::Leave(args) => leave::leave(&context, args).await,
        Command::Semantics(args) => semantics::run(&context, args).await,
        Command::Backup(args) => crate::commands::backup::run(&context, args).await,
        Command::Restore(args) => crate::commands::restore::run(&context, args).await,
        Command::Snapshot(command) => snapshot::run(&context, command).await,
        Command::Repair(args) => repair::run(&context, args).await,
        Command::Salvage(args) => salvage::run(&context, args).await,
        Command::Open(args) => open::run(&context, args).await,
        Command::Proceed(args) => proceed::run(&context, args).await,
        Command::Recover(args) => recover::run(&context, args).await,
        Command::Key(command) => key::run(&context, command).await,
        Command::Outbox(command) => outbox::run(&context, command).await,
        Command::RealmKeys(command) => keys::run(&context, command).await,
        Command::Ops(command) => ops::run(&context, command).await,
        Command::Transform(args) => transform::run(&context, &args).await,
        Command::Ingest(args) => ingest::run(&context, args).await,
        Command::Completions(args) => completions::run(&context, &args),
        Command::Man(args) => man::run(&context, &args),
        Command::Service(command) => service::run(&context, command).await,
    };
    context.conclude(outcome)
}

fn version() -> &'static str {
    static TEXT: LazyLock<String> = LazyLock::new(|| Build::current().to_string());
    &TEXT
}

/// Builds the clap command, including synonyms.
pub(crate) fn command() -> clap::Command {
    synonyms::added(Cli::command())
}

/// Prints help and version to stdout, and usage errors to stderr (as JSON if requested).
fn refuse(error: clap::Error) -> ExitCode {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let error = match error.kind() {
        // Group the commands only when help is requested.
        ErrorKind::DisplayHelp | ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand => {
            help::grouped(command()).try_get_matches().err().unwrap_or(error)
        }
        _ => error,
    };
    let error = &explained(error, command(), &arguments);
    let json = std::env::args_os().any(|argument| argument == "--json");
    let is_help = matches!(error.kind(), ErrorKind::DisplayHelp | ErrorKind::DisplayVersion);
    if is_help || !json {
        // If the output is closed, there is nowhere to report that.
        let _ = error.print();
        return ExitCode::from(if is_help { 0 } else { 2 });
    }
    let message = error.render().to_string();
    let message = message.trim().trim_start_matches("error: ");
    exit::finish(Err(Stop::Failed(Error::invalid(message))), true)
}

/// Logs to stderr. The filter comes from `ALTHING_LOG`, or else from `-v` and the command.
fn trace(cli: &Cli, format: Format) {
    let level = match (cli.globals.verbose, &cli.command) {
        (0, Command::Up(_) | Command::Observe(_) | Command::Worker(_)) | (1, _) => "info",
        (0, _) => "warn",
        (2, _) => "debug",
        _ => "trace",
    };
    let wish = std::env::var("ALTHING_LOG").ok();
    let filter = wish.and_then(|wish| EnvFilter::try_new(wish).ok()).unwrap_or_else(|| {
        // Dependencies need more -v flags, and openraft warns about things that are normal with one voter.
        let below = if cli.globals.verbose > 2 { "debug" } else { "warn,openraft=error" };
        // s3s and rmcp log rejected requests as errors, and signatures and inputs at debug level. A WASI command could
        // flood the log with wasmtime_wasi warnings.
        EnvFilter::new(format!("{below},s3s=off,rmcp=off,wasmtime_wasi=off,althing={level}"))
    });
    format.start(filter);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_command_line_is_well_formed() {
        command().debug_assert();
    }

    #[test]
    fn every_command_has_help_text() {
        /// The maximum width of help text.
        const WIDTH: usize = 100;
        fn check(command: &clap::Command) {
            assert!(command.get_about().is_some(), "{} has no help", command.get_name());
            let behind = command.get_after_help().map(ToString::to_string).unwrap_or_default();
            for line in behind.lines() {
                assert!(line.chars().count() <= WIDTH, "would be broken: {line}");
            }
            for argument in command.get_arguments() {
                let name = argument.get_id();
                assert!(argument.get_help().is_some(), "{} {name} has no help", command.get_name());
            }
            command.get_subcommands().for_each(check);
        }
        check(&Cli::command());
    }

    #[test]
    fn no_command_redefines_a_global_flag() {
        fn check(command: &clap::Command, globals: &[&clap::Id]) {
            for argument in command.get_arguments() {
                assert!(
                    !globals.contains(&argument.get_id()),
                    "{} {}",
                    command.get_name(),
                    argument.get_id()
                );
            }
            command.get_subcommands().for_each(|below| check(below, globals));
        }
        let cli = Cli::command();
        let globals: Vec<_> = cli.get_arguments().map(clap::Arg::get_id).collect();
        assert!(globals.len() >= 8);
        cli.get_subcommands().for_each(|command| check(command, &globals));
    }
}
