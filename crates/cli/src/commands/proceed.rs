//! `althing proceed`.

use super::confirm;
use crate::prelude::*;
use althing_node::api::NODE_PROCEED;

/// Go on without the machines that a possibly old image waits for
#[derive(Debug, clap::Args)]
#[command(after_help = "\
A voter whose data was copied, or is more than a day old, may be an old image. If no running machine
can rule that out, it waits for those that are off, and `althing status` says so. It is better to
start them: the realm then goes on by itself, and loses nothing.

Otherwise run this command on any one of the running members. If there was no old image, it does no
harm. If there was, the realm goes on without the later writes, so repeat any revocations. When a
machine that has those writes returns, the realm splits, and `althing salvage` brings them over.

Example:
  althing proceed")]
pub(crate) struct Args {
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.unflushed_remote().await?;
    let question = "If a machine was started from an old image, later writes will be missing: revoked people get back \
                    in, hidden files show again, and devices follow old requests. Proceed?";
    confirm(args.yes, question)?;
    let proceeded = remote.send(NODE_PROCEED, &Nothing {}).await?;
    context.out.show(&proceeded, || {
        if proceeded.was_waiting {
            "The realm goes on without the machines that are off. If an old image was put back, repeat any later \
             revocations."
        } else {
            "Nothing has changed: no machine waits for your decision. See `althing status`."
        }
        .to_owned()
    })
}
