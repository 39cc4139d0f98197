//! `althing actor history` and `replay`.

use super::{
    letters::{sender, why},
    line,
    list::find,
    shown, with_more,
};
use crate::prelude::*;
use althing_node::{
    api::realm::{ACTOR_HISTORY, ACTOR_REPLAY, HistoryInput, ReplayInput},
    outputs::actors::{Difference, Replayed},
};
use althing_operations::actor::{ShownStep, ShownStepKind};

/// Maximum characters shown of a message.
const WIDTH: usize = 48;

/// Show the steps of an actor: each message, and its result
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Each step records the hashes of the state before and after it, the component that ran, and the log
entry. A hash chain links each step to the one before.

Examples:
  althing actor history bank/alice
  althing actor history bank/alice --after 100 --limit 50 --json")]
pub(crate) struct History {
    /// The actor's id
    actor: String,
    /// Only steps after this one [default: the last steps]
    #[arg(long, value_name = "STEP")]
    after: Option<u64>,
    /// Maximum number of steps to show, up to 1,000
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    limit: u64,
}

/// Run an actor's history again, and compare every hash with the recorded one
///
/// With --to, the command prints the state after that step. The command stops at the first step that
/// differs, with exit code 1.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The realm does not change. Each step runs with the same component as the first time. A node keeps
the current component of a program, and the eight versions before it. If an older one is gone, use
--from to begin after its steps.

Examples:
  althing actor replay bank/alice
  althing actor replay bank/alice --to 12
  althing actor replay bank/alice --from 900")]
pub(crate) struct Replay {
    /// The actor's id
    actor: String,
    /// The first step; if the state before it is not kept, the node computes it first [default: 1]
    #[arg(long, value_name = "STEP")]
    from: Option<u64>,
    /// The last step [default: the newest]
    #[arg(long, value_name = "STEP")]
    to: Option<u64>,
}

pub(super) async fn history(context: &Context, args: History) -> Outcome {
    let History { actor, after, limit } = args;
    let input = HistoryInput { actor, after, limit: Some(limit), descending: after.is_none() };
    let mut output = context.remote().await?.send(ACTOR_HISTORY, &input).await?;
    if input.descending {
        output.steps.reverse();
    }
    context.out.show(&json!(output), || {
        let table = Columns::of(output.steps.iter())
            .column("STEP", |step| number(step.step))
            .column("ENTRY", |step| step.index)
            .column("TIME", |step| time(step.timestamp_us))
            .column("WHAT", what)
            .column("STATE", |step| short(&step.after))
            .column("RESULT", result);
        with_more(table.or("no steps"), output.more)
    })
}

fn what(step: &ShownStep) -> String {
    match &step.kind {
        ShownStepKind::Begun => "begun".to_owned(),
        ShownStepKind::Message(mail) => {
            format!("{}  {}", sender(&mail.from), line(&mail.message, WIDTH))
        }
        ShownStepKind::Rollback { to, .. } => format!("back to step {to}"),
        ShownStepKind::Migrated { from_version, .. } => {
            format!("migrated from version {from_version}")
        }
        ShownStepKind::Unknown => "unknown".to_owned(),
    }
}

fn result(step: &ShownStep) -> String {
    match (&step.failure, step.sends.len()) {
        (Some(failure), _) => why(failure),
        (None, 0) => "ok".to_owned(),
        (None, sent) => format!("ok, sent {sent}"),
    }
}

/// Replays a range of steps, one page at a time. Each page starts from the final state of the previous one. `state` is
/// the state before the first step, if the realm no longer stores it.
pub(super) async fn run(
    remote: &Remote,
    actor: &str,
    (from, to): (Option<u64>, Option<u64>),
    state: Option<Value>,
) -> Result<Replayed> {
    let bar = remote.out.bar("{msg} {bar:30} {human_pos}/{human_len} steps");
    bar.set_message(format!("replaying {actor}"));
    let mut input = ReplayInput { actor: actor.into(), from, to, state };
    let mut steps = 0;
    loop {
        let page = remote.send(ACTOR_REPLAY, &input).await?;
        steps += page.steps;
        bar.set_length(page.to.saturating_sub(from.unwrap_or(1)) + 1);
        bar.set_position(steps);
        match page.next {
            Some(next) if page.first_difference.is_none() => {
                (input.from, input.state) = (Some(next), Some(page.state));
            }
            _ => return Ok(Replayed { steps, ..page }),
        }
    }
}

pub(super) async fn replay(context: &Context, args: Replay) -> Outcome {
    let remote = context.remote().await?;
    let steps = (args.from, args.to);
    let replayed = match run(&remote, &args.actor, steps, None).await {
        Err(error) if error.kind == Kind::NotFound => {
            let Some(from) = computed_from(&remote, &args).await else { return Err(error.into()) };
            let before = (Some(from), args.from.map(|from| from - 1));
            let first = run(&remote, &args.actor, before, None).await?;
            match first.first_difference {
                None => run(&remote, &args.actor, steps, Some(first.state)).await?,
                Some(_) => first,
            }
        }
        done => done?,
    };
    let agrees = replayed.first_difference.is_none();
    let mut document = json!({
        "actor": args.actor, "agrees": agrees, "steps": replayed.steps, "last": replayed.last,
        "first_difference": replayed.first_difference, "state": replayed.state,
    });
    if let Some(chain) = &replayed.chain {
        document["chain"] = chain.as_str().into();
    }
    context.out.show(&document, || match &replayed.first_difference {
        Some(difference) => differs(&args.actor, difference),
        None => {
            let steps = output::counted(replayed.steps, "step");
            let mut verdict = format!("{}: {steps} replayed, all hashes match", args.actor);
            if let Some(chain) = &replayed.chain {
                verdict += &format!("; the chain is {chain}");
            }
            match args.to {
                Some(_) => format!("{verdict}\n{}", shown(&replayed.state)),
                None => verdict,
            }
        }
    })?;
    verdict(agrees)
}

/// If the state before the first requested step is missing, returns the step from which a replay can compute it.
async fn computed_from(remote: &Remote, args: &Replay) -> Option<u64> {
    let before = args.from?.checked_sub(1)?;
    find(remote, &args.actor, Some(before)).await.ok()?.replay_from
}

/// Describes the first step that differs from the recorded history.
pub(super) fn differs(actor: &str, difference: &Difference) -> String {
    format!(
        "{actor}: step {} differs: {} is {} in the history, but {} in the replay",
        difference.step, difference.what, difference.recorded, difference.replayed,
    )
}
