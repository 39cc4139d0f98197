//! `althing actor spawn`, `stop`, `remove`.

use super::{super::confirm, list};
use crate::prelude::*;
use althing_operations::{
    actor::{ActorInput, SpawnInput},
    api::{ACTOR_REMOVE, ACTOR_SPAWN, ACTOR_STOP},
};

/// Make an actor of a program
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The program's `init` returns the first state. The program's state contract must accept it.

Examples:
  althing actor spawn bank/alice ledger")]
pub(crate) struct Spawn {
    /// The actor's id: 1 to 128 characters of a-z A-Z 0-9 . - _, in segments separated by /
    actor: String,
    /// The program that handles the actor's messages
    program: String,
}

/// Stop an actor: it takes no more messages
///
/// Its state and its history stay until `althing actor remove` deletes them. Messages that wait for the
/// actor become dead letters.
#[derive(Debug, clap::Args)]
pub(crate) struct Stop {
    /// The actor's id
    actor: String,
}

/// Delete a stopped actor with its state and its history
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Only a snapshot brings the actor back. Its dead letters stay.

Examples:
  althing actor stop bank/alice
  althing actor remove bank/alice --dry-run
  althing actor remove bank/alice --yes")]
pub(crate) struct Remove {
    /// The actor's id
    actor: String,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only say what would be deleted
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn spawn(context: &Context, args: Spawn) -> Outcome {
    let input = SpawnInput { actor: args.actor, program: args.program };
    let output = context.perform(ACTOR_SPAWN, &input).await?;
    context.out.show(&output, || {
        let entry = output.index;
        format!("{}: an actor of {}, from entry {entry}", input.actor, input.program)
    })
}

pub(super) async fn stop(context: &Context, args: Stop) -> Outcome {
    let output = context.perform(ACTOR_STOP, &ActorInput { actor: args.actor.clone() }).await?;
    context.out.show(&output, || {
        format!("{}: takes no more messages, from entry {}", args.actor, output.index)
    })
}

pub(super) async fn remove(context: &Context, args: Remove) -> Outcome {
    let remote = context.remote().await?;
    let info = &list::info(&remote, &args.actor).await?;
    let may = info.status != "running";
    let what = format!(
        "actor {} of {} with its state of {} and {} of history",
        args.actor,
        info.program,
        output::size(info.state_bytes),
        output::counted(info.step, "step"),
    );
    if args.dry_run {
        let document = json!({ "dry_run": true, "info": info });
        return context.out.show(&document, || match may {
            true => format!("would delete {what}"),
            false => format!(
                "would delete {what}, once it is stopped: althing actor stop {}",
                args.actor
            ),
        });
    }
    // One that runs is refused by the realm, which says what to do: nobody need be asked.
    if may {
        confirm(args.yes, &format!("Delete {what}?"))?;
    }
    let mut keys = 0;
    // An instruction deletes some of the keys. When this ends early, removing again goes on.
    loop {
        let removed = remote.send(ACTOR_REMOVE, &ActorInput { actor: args.actor.clone() }).await?;
        keys += removed.keys;
        if !removed.more {
            break;
        }
    }
    let document = json!({ "actor": args.actor, "keys": keys });
    context.out.show(&document, || format!("{}: deleted", args.actor))
}
