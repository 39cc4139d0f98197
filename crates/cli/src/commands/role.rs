//! `althing role`.

use super::{doubts, names::Names, private::slips, rights, token::lifetime};
use crate::prelude::*;
use althing_node::{api::realm::ROLE_LIST, outputs::admin};
use althing_operations::{
    api::{ROLE_ADD, ROLE_REMOVE},
    sys::RoleInput,
};

/// Assign roles to keys; a key holds all grants of its roles
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
These roles are ready to use. Each gets its grants with its first member or its first grant.
  household  reads and changes all files and keys but the private ones, and sees the house
  guest      reads one folder; only for `althing token new NAME --role guest --prefix FOLDER`
  reader     sees all files and keys but the private ones, and programs, actors and jobs
  writer     does the same, changes keys, and sends messages to actors
  auditor    is a reader, and sees the log, which has the names and values of private folders
  operator   may do everything
  submitter  submits jobs
  worker     takes jobs
  locker     holds leases

Examples:
  althing role add household tablet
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
        Command::Add(member) => change(context, &member, true).await,
        Command::Remove(member) => change(context, &member, false).await,
        Command::List => list(context).await,
    }
}

async fn change(context: &Context, member: &Member, adds: bool) -> Outcome {
    let (op, verb) = if adds { (ROLE_ADD, "has") } else { (ROLE_REMOVE, "no longer has") };
    let remote = context.remote().await?;
    let names = Names::of(&remote).await;
    let public = names.key(&member.key)?;
    let key = public.to_string();
    let mut notes = Vec::new();
    if adds {
        if let Some(ends_us) = lifetime::of_new_right(&remote, &format!("key:{key}")).await? {
            lifetime::fix(&remote, &public, ends_us).await?;
            notes.push(format!("it ends with the token: {}", time(ends_us)));
        }
        notes.extend(rights::prepare_role(&remote, &member.role).await?);
    }
    let input = RoleInput { role: member.role.clone(), key: key.clone() };
    let mut output = remote.answer(op, &input).await?;
    notes.extend(slips::of_log_reader(&remote, &public).await);
    let note = (!notes.is_empty()).then(|| notes.join("\n"));
    output.json["note"] = json!(note);
    if adds && let Some(doubt) = doubts::of_role(&remote, &member.role).await {
        context.out.note(&doubt);
    }
    context.out.show(&output, || {
        let done = format!("{} {verb} role {}", names.or_key(&key), member.role);
        let lines = [Some(printable(&done).into_owned()), note];
        lines.into_iter().flatten().collect::<Vec<_>>().join("\n")
    })
}

async fn list(context: &Context) -> Outcome {
    let remote = context.remote().await?;
    let output = remote.answer(ROLE_LIST, &Nothing {}).await?;
    let names = Names::of(&remote).await;
    context.out.show(&output, || {
        let row = |member: &admin::Member| vec![member.role.clone(), names.or_key(&member.key)];
        table(&["ROLE", "KEY"], output.members.iter().map(row), "no roles")
    })
}
