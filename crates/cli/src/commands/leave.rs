//! `althing leave` and `transfer-leader`: change this node's own role.

use super::{
    capsule::hand_over,
    confirm,
    members::{consequence, warning},
    status::without::lasting_effects,
};
use crate::prelude::*;
use althing_node::{
    api::{
        NODE_LEAVE,
        realm::{LEADER_TRANSFER, REALM_STATUS, TransferInput},
    },
    outputs::node::Left,
};

/// End this node's membership in its realm
#[derive(Debug, clap::Args)]
#[command(after_help = "\
First the other members take over the files that this node stores. If a file would be lost
without this node, the node does not leave.

Then the node stops, and its data directory can no longer be used. The machine can come back as a
new member: it needs a new invitation and an empty data directory. If a machine is lost, run
`althing member remove MEMBER` on another one.

The remaining members rotate the realm keys, so that this machine cannot decrypt later files.

Examples:
  althing leave --dry-run
  althing leave")]
pub(crate) struct Leave {
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only say what would happen
    #[arg(long)]
    dry_run: bool,
}

/// Make another voter the leader
#[derive(Debug, clap::Args)]
#[command(after_help = "\
You can run this on any node. After a while, the healthy voter with the highest priority becomes the
leader again. To change the leader permanently, use `althing promote MEMBER --priority N`.

Examples:
  althing transfer-leader
  althing transfer-leader 2")]
pub(crate) struct TransferLeader {
    /// Number of the voter, as `althing members` shows it [default: the fittest voter]
    member: Option<u64>,
}

pub(crate) async fn leave(context: &Context, args: Leave) -> Outcome {
    let remote = context.remote().await?;
    let status = remote.send(REALM_STATUS, &Nothing {}).await?;
    let id = status.member;
    let role = &status.role;
    let voters = status.voters - u64::from(role == "voter");
    let then = consequence(usize::try_from(voters).unwrap_or(usize::MAX));
    let effects = lasting_effects(&remote, id).await?.unwrap_or_default();
    let warning = warning(&effects, false);
    if args.dry_run {
        let document = json!({
            "member": id, "role": role, "realm": status.realm, "voters_left": voters,
            "dry_run": true, "effects": effects,
        });
        return context.out.show(&document, || {
            let pairs = [
                ("would leave", status.name.clone()),
                ("member", format!("{id}, {role}")),
                ("then", then),
            ];
            format!("{}\n{warning}", fields(&pairs)).trim_end().to_owned()
        });
    }
    let leave = async || remote.send(NODE_LEAVE, &Nothing {}).await;
    // No confirmation for the last voter: the realm refuses, and explains what to do.
    let Left { index } = if voters > 0 {
        let realm = &status.name;
        let question = format!(
            "{warning}Permanently leave realm {realm} as member {id}, {role}? Then {then}."
        );
        confirm(args.yes, &question)?;
        hand_over(&remote, leave).await?
    } else {
        leave().await?
    };
    let document = json!({ "member": id, "index": index });
    let by = or_blank(index.map(|index| format!(", by entry {index}")));
    context.out.show(&document, || format!("member {id}: left{by}; the node is shutting down"))?;
    context.out.say(super::keys::rotation_by_others())
}

pub(crate) async fn transfer_leader(context: &Context, args: TransferLeader) -> Outcome {
    let input = TransferInput { to: args.member };
    let output = context.remote().await?.answer(LEADER_TRANSFER, &input).await?;
    context.out.show(&output, || {
        let leads = format!("member {} leads", output.leader);
        match output.returns_to {
            None => leads,
            Some(id) => format!(
                "{leads}; member {id} has a higher priority, so it becomes the leader again once \
                 it has been healthy for a while"
            ),
        }
    })
}
