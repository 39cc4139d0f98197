//! `althing actor spawn`, `stop`, `remove`.

use super::{super::confirm, list};
use crate::prelude::*;
use althing_operations::{
    actor::{ActorInput, SpawnInput},
    api::{ACTOR_REMOVE, ACTOR_SPAWN, ACTOR_STOP},
};

/// Delete a stopped actor with its state and its history
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Only a snapshot can bring the actor back. Its dead letters stay.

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
    /// Only show what would be deleted
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn spawn(context: &Context, actor: String, program: String) -> Outcome {
    let input = SpawnInput { actor, program };
    let output = context.perform(ACTOR_SPAWN, &input).await?;
    context.out.show(&output, || {
        format!("{}: an actor of {}, from entry {}", input.actor, input.program, output.index)
    })
}

pub(super) async fn stop(context: &Context, actor: String) -> Outcome {
    let output = context.perform(ACTOR_STOP, &ActorInput { actor: actor.clone() }).await?;
    let index = output.index;
    context.out.show(&output, || format!("{actor}: accepts no more messages as of entry {index}"))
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
        let when = format!(", once it is stopped: althing actor stop {}", args.actor);
        let when = if may { "" } else { &when };
        return context.out.show(&document, || format!("would delete {what}{when}"));
    }
    // No confirmation for a running actor: the realm refuses to remove it, and explains what to do.
    if may {
        confirm(args.yes, &format!("Delete {what}?"))?;
    }
    let mut keys = 0;
    // Each instruction deletes some of the keys. If interrupted, running the command again resumes.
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
