//! `althing role`.

use super::{names::Names, presets};
use crate::{
    answer::Answer,
    context::Context,
    exit::Outcome,
    output::{printable, table},
};
use althing_node::outputs::admin;
use serde_json::json;

const ADD: &str = "action:role.add.v1";

/// Give roles to keys: each key of a role holds the grants of the role
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Six roles are ready to use: the realm gets their grants when somebody first has the role. A reader
sees everything. A writer changes keys and sends messages to actors as well. An operator may do
everything. A submitter asks for jobs, a worker takes jobs, and a locker holds leases.
`althing grants` shows the details.

Examples:
  althing role add reader guest
  althing role add photographer camera
  althing grant role:photographer sys/put --prefix /photos")]
pub(crate) enum Command {
    /// Give a key a role
    Add(Member),
    /// Take a role from a key
    Remove(Member),
    /// List who has which role
    List,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Member {
    /// The role
    role: String,
    /// Name of a key, token or machine, or a public key in hexadecimal
    key: String,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Add(member) => change(context, &member, ADD, "has").await,
        Command::Remove(member) => {
            change(context, &member, "action:role.remove.v1", "no longer has").await
        }
        Command::List => list(context).await,
    }
}

async fn change(context: &Context, member: &Member, operation: &str, verb: &str) -> Outcome {
    let remote = context.remote().await?;
    let names = Names::of(context, &remote).await;
    let key = names.key(&member.key)?.to_string();
    let prepared = match operation {
        ADD => presets::prepare(&remote, &member.role).await?,
        _ => None,
    };
    let mut output = remote.call(operation, json!({ "role": member.role, "key": key })).await?;
    output["note"] = json!(prepared);
    // The caller may lack the grant to list grants.
    if operation == ADD && matches!(presets::grants_of(&remote, &member.role).await, Ok((_, false)))
    {
        context.out.note(&format!(
            "role {} has no grants yet; `althing role --help` names the roles that are ready to use",
            member.role
        ));
    }
    context.out.show(&output, || {
        let done = format!("{} {verb} role {}", names.or_key(&key), member.role);
        let lines = [Some(printable(&done).into_owned()), prepared];
        lines.into_iter().flatten().collect::<Vec<_>>().join("\n")
    })
}

async fn list(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let output: Answer<admin::Roles> = remote.ask("query:role.list.v1", json!({})).await?;
    let names = Names::of(context, &remote).await;
    context.out.show(&output, || {
        let row = |member: &admin::Member| vec![member.role.clone(), names.or_key(&member.key)];
        table(&["ROLE", "KEY"], output.members.iter().map(row), "no roles")
    })
}
