//! `althing actor rollback`.

use super::{
    history::{differs, run},
    list::find,
    shown,
};
use crate::prelude::*;
use althing_operations::{actor::RollbackInput, api::ACTOR_ROLLBACK};

/// Restore the state that an actor had after an earlier step
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The rollback is a new step, so the history keeps both branches. Messages that the actor sent since
then stay sent. If the realm no longer keeps the state, the node computes it from the history. For
that, the realm must still have the component that ran.

Examples:
  althing actor history bank/alice
  althing actor rollback bank/alice --to 3 --dry-run
  althing actor rollback bank/alice --to 3")]
pub(crate) struct Rollback {
    /// The actor's id
    actor: String,
    /// The step whose state to restore
    #[arg(long, value_name = "STEP")]
    to: u64,
    /// Only show both states; does not check that the program's current version accepts the old one
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn rollback(context: &Context, args: Rollback) -> Outcome {
    let remote = context.remote().await?;
    let then = find(&remote, &args.actor, Some(args.to)).await?;
    let kept = then.state.as_ref();
    let given = match kept {
        Some(_) => None,
        None => Some(computed(&remote, &args, then.replay_from).await?),
    };
    if args.dry_run {
        let now = find(&remote, &args.actor, None).await?;
        let step = now.step;
        let state = now.state.as_ref();
        let restored = kept.or(given.as_ref());
        let undone = step.saturating_sub(args.to);
        let document = json!({
            "actor": args.actor, "dry_run": true, "step": step, "to": args.to,
            "undone": undone, "now": state, "then": restored,
        });
        return context.out.show(&document, || {
            let (Rollback { actor, to, .. }, undone) = (&args, counted(undone, "step"));
            let [now, then] = [state, restored].map(|state| shown(state.unwrap_or(&Value::Null)));
            format!(
                "{actor}: would go back from step {step} to step {to}, undoing {undone}\n\n\
                 now\n{now}\n\nthen\n{then}"
            )
        });
    }
    let input = RollbackInput { actor: args.actor.clone(), to: args.to, state: given };
    let output = remote.answer(ACTOR_ROLLBACK, &input).await?;
    context.out.show(&output, || {
        format!(
            "{}: restored the state of step {} as step {}, entry {}",
            args.actor, args.to, output.actor.step, output.index
        )
    })
}

/// Computes a state that is no longer stored, by replaying the history from the last stored state before it.
async fn computed(remote: &Remote, args: &Rollback, from: Option<u64>) -> Result<Value> {
    let replayed = run(remote, &args.actor, (from, Some(args.to)), None).await?;
    if let Some(difference) = &replayed.first_difference {
        return Err(Error::new(Kind::Conflict, differs(&args.actor, difference)));
    }
    Ok(replayed.state)
}
