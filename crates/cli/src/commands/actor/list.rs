//! `althing actor list`, `state` and `describe`.

use super::{shown, with_more};
use crate::prelude::*;
use althing_node::api::realm::{
    ACTOR_DESCRIBE, ACTOR_LIST, ACTOR_STATE, ActorListInput, ActorProgramInput, StateInput,
    StateOutput,
};
use althing_operations::actor::ShownActor;

/// List actors, by id
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  althing actor list
  althing actor list ledger
  althing actor list --under bank")]
pub(crate) struct List {
    /// Only actors of this program
    program: Option<String>,
    /// Only this actor and actors below it: `bank` includes bank/alice, but not bankrupt
    #[arg(long, value_name = "ID")]
    under: Option<String>,
    /// Only actors after this id
    #[arg(long, value_name = "ID")]
    after: Option<String>,
    /// Maximum number of actors to list, up to 1,000
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=1_000))]
    limit: u64,
}

/// Print an actor's state
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The realm keeps the last 32 states of an actor, and every state that a migration made. To compute
another one from the history, run `althing actor replay ID --to STEP`.

Examples:
  althing actor state bank/alice
  althing actor state bank/alice --step 3
  althing actor state bank/alice -v")]
pub(crate) struct State {
    /// The actor's id
    actor: String,
    /// The state after this step [default: the newest]
    #[arg(long, value_name = "STEP")]
    step: Option<u64>,
}

/// Returns the actor and its state after `step`, if that state is still stored.
pub(super) async fn find(
    remote: &Remote,
    actor: &str,
    step: Option<u64>,
) -> Result<Answer<StateOutput>> {
    remote.answer(ACTOR_STATE, &StateInput { actor: actor.into(), step }).await
}

/// Looks up an actor, even a partly removed one.
pub(super) async fn info(remote: &Remote, actor: &str) -> Result<ShownActor> {
    let input = ActorListInput { under: Some(actor.into()), limit: Some(1), ..Default::default() };
    let page = remote.send(ACTOR_LIST, &input).await?;
    page.actors.into_iter().find(|info| info.actor == actor).ok_or_else(|| {
        Error::not_found(format!("actor {actor}: does not exist; `althing actor list` shows them"))
    })
}

pub(super) async fn state(context: &Context, args: State) -> Outcome {
    let found = find(&context.remote().await?, &args.actor, args.step).await?;
    let Some(state) = &found.state else {
        return Err(not_kept(&args.actor, &found).into());
    };
    context.out.show(&found, || shown(state))?;
    if context.verbose() {
        let info = &found.info;
        let pairs = [
            ("program", info.program.clone()),
            ("status", info.status.clone()),
            ("step", format!("{} of {}", found.step, info.step)),
            ("hash", found.hash.clone()),
            ("chain", info.chain.clone()),
            ("waiting", info.waiting.to_string()),
        ];
        context.out.say(fields(&pairs))?;
    }
    Ok(())
}

fn not_kept(actor: &str, found: &StateOutput) -> Error {
    let step = found.step;
    let from = found.replay_from.unwrap_or_default();
    Error::not_found(format!(
        "state of actor {actor} after step {step}: is no longer kept; `althing actor replay {actor} \
         --from {from} --to {step}` computes it from the history"
    ))
}

pub(super) async fn describe(context: &Context, program: String) -> Outcome {
    let input = ActorProgramInput { program };
    let output = context.remote().await?.answer(ACTOR_DESCRIBE, &input).await?;
    context.out.show(&output, || match &output.description {
        Some(description) => shown(description),
        None => format!("{}: does not describe its messages and states", input.program),
    })
}

pub(super) async fn list(context: &Context, args: List) -> Outcome {
    let List { program, under, after, limit } = args;
    let input = ActorListInput { program, under, after, limit: Some(limit) };
    let output = context.remote().await?.answer(ACTOR_LIST, &input).await?;
    context.out.show(&output, || {
        let table = Columns::of(output.actors.iter())
            .column("ACTOR", |it| &it.actor)
            .column("PROGRAM", |it| &it.program)
            .column("STATUS", |it| &it.status)
            .column("STEP", |it| number(it.step))
            .column("WAITING", |it| number(it.waiting))
            .column("STATE", |it| size(it.state_bytes));
        with_more(table.or("no actors; `althing actor spawn ID PROGRAM` creates one"), output.more)
    })
}
