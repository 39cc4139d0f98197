//! `althing open`.

use super::{confirm, restore::access};
use crate::prelude::*;
use althing_node::api::{NODE_ENTRANCE, NODE_OPEN};

/// Open a realm that was restored or recovered
#[derive(Debug, clap::Args)]
#[command(after_help = "\
An earlier state knows nothing of what you revoked or hid later. So its realm starts closed: only
the commands of its own machine get in, and no rule, alarm, mailbox or schedule runs.

The command lists who would get in, and asks. Revoke and hide again first. A drill never opens.

Examples:
  althing open --dry-run
  althing open")]
pub(crate) struct Args {
    /// Only list who would get in
    #[arg(long)]
    dry_run: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let remote = context.remote().await?;
    let entrance = remote.send(NODE_ENTRANCE, &Nothing {}).await?;
    if entrance.closed_by.is_none() {
        return context.out.show(&entrance, || "The realm is open already.".to_owned());
    }
    let who = access::who(&entrance.access);
    if args.dry_run {
        return context.out.show(&entrance, || format!("{who}\n\nThe realm is still closed."));
    }
    context.out.say(who + "\n")?;
    confirm(args.yes, "Open the realm? Its rules then switch devices again.")?;
    let entrance = remote.send(NODE_OPEN, &Nothing {}).await?;
    context.out.show(&entrance, || "The realm is open.".to_owned())
}
