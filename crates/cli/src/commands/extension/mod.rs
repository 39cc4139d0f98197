//! `althing extension`: guests that act on the realm with a key and grants of their own.

pub(super) mod application;
mod bare;
mod consent;
mod data;
mod grants;
pub(super) mod install;
mod journal;
mod life;
mod list;
mod reload;
mod source;
mod web;

pub(super) use journal::Tail;
pub(super) use source::Files;
pub(super) use web::served;

use super::{deploy, new, word};
use crate::{output::printable_lines, prelude::*};
use althing_extensions::{
    Extension, State, VersionShown,
    api::{EXTENSION_DISABLE, EXTENSION_ENABLE, EXTENSION_LIST, ListInput},
};

/// Install and manage extensions, which react to files and call operations
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
An extension runs in a sandbox, by default on the leader. It can do only what its grants allow.

Examples:
  althing extension install receipts
  althing extension list receipts
  althing extension new notes
  althing extension install notes
  althing extension reload notes --watch")]
pub(crate) enum Command {
    New(new::Extension),
    #[command(visible_alias = "upgrade")]
    Install(install::Args),
    /// List the extensions, or show one with its grants, settings and versions
    #[command(visible_alias = "ls")]
    List {
        /// The extension
        name: Option<String>,
    },
    Reload(reload::Args),
    Rollback(life::Rollback),
    /// Stop an extension; keeps its grants and queues events
    Disable(Named),
    /// Re-enable a disabled extension
    Enable(Named),
    Remove(life::Remove),
    /// List what an app has stored through wasi:keyvalue, even after its removal
    Data(Named),
    Erase(data::Erase),
    /// Delete the version awaiting your approval
    Discard(Named),
    Grant(grants::Grant),
    Revoke(grants::Revoke),
    /// Show the last calls of an extension, including denied ones
    #[command(after_help = "\
The node that runs the extension keeps this journal in memory. The extension's changes are in the
realm's log too, at the index in the column ENTRY.")]
    Audit(journal::Journal),
    Logs(journal::LogsArgs),
    /// Move all grants to the extensions' new keys, if a realm key rotation failed to
    Rekey,
}

#[derive(Debug, clap::Args)]
pub(crate) struct Named {
    /// The extension
    name: String,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let mut outcome = match command {
        Command::New(args) => new::extension(context, args),
        Command::Install(args) => install::run(context, &args).await,
        Command::List { name: None } => list::all(context).await,
        Command::List { name: Some(name) } => list::one(context, &name).await,
        Command::Reload(args) => reload::run(context, &args).await,
        Command::Rollback(args) => life::rollback(context, &args).await,
        Command::Disable(it) => life::switch(context, EXTENSION_DISABLE, it.name).await,
        Command::Enable(it) => life::switch(context, EXTENSION_ENABLE, it.name).await,
        Command::Remove(args) => life::remove(context, &args).await,
        Command::Data(it) => data::list(context, &it.name).await,
        Command::Erase(args) => data::erase(context, &args).await,
        Command::Discard(it) => life::discard(context, &it.name).await,
        Command::Grant(args) => grants::grant(context, &args).await,
        Command::Revoke(args) => grants::revoke(context, &args).await,
        Command::Audit(args) => journal::audit(context, &args).await,
        Command::Logs(args) => journal::logs(context, &args).await,
        Command::Rekey => grants::rekey(context).await,
    };
    // Sanitise the error, which may contain text from a guest.
    if let Err(Stop::Failed(error)) = &mut outcome {
        error.message = printable_lines(&error.message);
    }
    outcome
}

/// Connects with a long timeout, because compiling can take minutes on a slow node.
async fn connect(context: &Context) -> Result<Remote> {
    context.refuse_key("changes of extensions")?;
    context.patient_remote().await
}

async fn find(remote: &Remote, name: &str) -> Result<Extension> {
    let mut list = remote.send(EXTENSION_LIST, &ListInput { name: Some(name.into()) }).await?;
    list.extensions.pop().ok_or_else(|| Error::internal("list of extensions: is empty"))
}

/// Formats a version and its id.
fn named(version: &VersionShown) -> String {
    deploy::named(&printable(&version.version), &version.id)
}

/// Formats an extension's active version, state and problems.
fn status(extension: &Extension) -> String {
    let Extension { name, active, .. } = extension;
    let remedy = match extension.state {
        State::Disabled => format!("; to start it, run: althing extension enable {name}"),
        _ => String::new(),
    };
    let line = |active| format!("{name}: {} is {}{remedy}", named(active), word(extension.state));
    active.iter().map(line).chain(problems(extension)).collect::<Vec<_>>().join("\n")
}

/// Returns one line per problem that needs attention.
fn problems(extension: &Extension) -> impl Iterator<Item = String> {
    let Extension { name, trouble, staged, needs_rekey, .. } = extension;
    let waits = |staged| {
        format!("{} is waiting for your answer; run: althing extension grant {name}", named(staged))
    };
    let lines = [
        trouble.as_deref().map(|trouble| printable(trouble).into_owned()),
        staged.as_ref().map(waits),
        needs_rekey.then(|| "an old key still has its grants; run: althing extension rekey".into()),
        extension.lacks_contract.then(|| {
            format!("its contract is disabled, or has another version; run: althing extension reload {name}")
        }),
    ];
    let missing = extension.missing.iter().map(|line| printable(line).into_owned());
    lines.into_iter().flatten().chain(missing).map(move |line| format!("{name}: {line}"))
}
