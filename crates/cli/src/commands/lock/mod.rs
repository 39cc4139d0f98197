//! `althing lock`: runs a command while holding a named lease.
//!
//! ```text
//! althing lock ── orders ──> guard ──> COMMAND ──> its children
//! ```
//!
//! `althing lock` renews the lease, and each renewal extends the guard's deadline. The guard does not depend on a node,
//! so COMMAND is terminated in time even if `althing lock` hangs, is suspended or is killed.

mod guard;
mod holder;
mod lock_folder;
mod signals;

pub(crate) use guard::serve_if_guard;

use crate::{prelude::*, values};
use althing_operations::text::on_one_line;
use althing_protocol::limits;
use data_encoding::HEXUPPER;
use futures::StreamExt as _;
use guard::{Guard, Order, Orders};
use holder::Holder;
use std::{
    ffi::OsString,
    fs,
    hash::{BuildHasher as _, RandomState},
    io, process,
    time::Duration,
};

/// Environment variable that passes the lease name to COMMAND.
pub(super) const LEASE_VARIABLE: &str = "ALTHING_LEASE";
/// Environment variable that passes the fence to COMMAND.
pub(super) const FENCE_VARIABLE: &str = "ALTHING_FENCE";

/// Returns the per-lease fence variable for `name`, which nested locks on other names do not overwrite.
pub(super) fn fence_variable_of(name: &str) -> String {
    format!("{FENCE_VARIABLE}_{}", HEXUPPER.encode(name.as_bytes()))
}

/// Run a command while holding a realm-wide lock
#[derive(Debug, clap::Args)]
#[command(after_help = "\
COMMAND gets the name in ALTHING_LEASE and the fence in ALTHING_FENCE. If the lease cannot be
renewed, COMMAND and its children get SIGTERM and then SIGKILL, before the lease ends.

The exit code is COMMAND's. If the name stays held by others, or the lease is lost, the code is 5.

Examples:
  althing lock backup -- rsync -a /home/ /mnt/backup/
  althing lock backup --no-wait --ttl 2m -- ./backup.sh
  althing lock printer -- sh -c 'althing kv put /printer desktop --lease printer && ./serve'")]
pub(crate) struct Args {
    /// The lock's name
    name: String,
    /// If this machine stops responding, the lock expires after this time: 1s to 24h
    #[arg(long, default_value = "30s", value_name = "DURATION", value_parser = values::duration)]
    ttl: Duration,
    /// If the lock is held, give up at once
    #[arg(long, conflicts_with = "wait")]
    no_wait: bool,
    /// If the lock is held, give up after this time [default: never]
    #[arg(long, value_name = "DURATION", value_parser = values::duration)]
    wait: Option<Duration>,
    /// A note to show in `althing leases` [default: process, machine and program]
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    /// The program and its arguments; they are not passed to a shell
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

impl Args {
    /// Builds the lease note, with a random suffix so that this process can recognise its own lease.
    fn note(&self) -> Result<String> {
        let mark = format!(" #{:016x}", RandomState::new().hash_one(process::id()));
        let room = limits::NAME_BYTES_MAX - mark.len();
        // Don't log the program's arguments, which may contain secrets.
        let words = self.note.clone().unwrap_or_else(|| {
            let machine = fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
            let id = process::id();
            let program = self.command[0].display();
            let note = format!("process {id} on {}: {program}", machine.trim());
            on_one_line(&note, room / char::MAX.len_utf8())
        });
        if words.len() > room {
            let bytes = words.len();
            return Err(Error::invalid(format!("--note: {bytes} bytes; use at most {room}")));
        }
        Ok(words + &mark)
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let mut holder = Holder::acquire(context, &args).await?;
    let outcome = supervise(&mut holder, &args).await.unwrap_or_else(|error| {
        Err(Error::unavailable(format!("guard of the command: {error}")).into())
    });
    // All of the command's processes have exited by now.
    if let (Err(error), Ok(()) | Err(Stop::Code(_))) = (holder.release().await, &outcome) {
        let note = format!("the command has ended, but the release failed: {}", error.message);
        context.out.note(&note);
    }
    outcome
}

/// Runs the command under a guard until all of its processes have exited.
async fn supervise(holder: &mut Holder<'_>, args: &Args) -> io::Result<Outcome> {
    let mut signals = signals::catch()?;
    let fence = holder.fence.to_string();
    let of_name = fence_variable_of(&args.name);
    let variables = [
        (LEASE_VARIABLE, args.name.clone()),
        (FENCE_VARIABLE, fence.clone()),
        (of_name.as_str(), fence),
    ];
    let (mut guard, orders) = Guard::start(&args.command, variables, holder.deadline())?;
    let pass_on = async {
        while let Some(signal) = signals.next().await {
            if !signals::is_from_terminal(signal) {
                orders.send(Order::Signal(signal.as_raw()));
            }
        }
    };
    let code = tokio::select! {
        code = guard.wait() => code?,
        _ = futures::future::join(keep(holder, &orders), pass_on) => guard.wait().await?,
    };
    let Some(reason) = holder.loss() else {
        return Ok(if code == 0 { Ok(()) } else { Err(Stop::Code(code)) });
    };
    let message = format!("lease {}: was lost, and the command has ended: {reason}", args.name);
    Ok(Err(Error::conflict(printable(&message)).into()))
}

/// Keeps renewing the lease until it is lost.
async fn keep(holder: &mut Holder<'_>, orders: &Orders) {
    while holder.loss().is_none() {
        holder.renew().await;
        orders.send(Order::Until(holder.deadline()));
    }
}
