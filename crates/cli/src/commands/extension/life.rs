//! `althing extension rollback`, `disable`, `enable`, `remove` and `discard`.

use super::{connect, find, named, status};
use crate::{commands::confirm, prelude::*};
use althing_apps::api::{HOOK_LIST, HookListInput};
use althing_extensions::{
    Extension, State, VersionShown,
    api::{EXTENSION_DISCARD, EXTENSION_REMOVE, EXTENSION_ROLLBACK, NameInput, RollbackInput},
    uploads_folder,
};
use althing_operations::Op;

/// The shortest id prefix that selects a version.
const ID_DIGITS_MIN: usize = 6;

/// Roll an extension back to an earlier version; its grants are unchanged
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Without --to, the extension goes back to the version before the current one. The current version is
kept, so the same command goes forward again. An app gets the visitors and hooks of that version,
and an application also its contract and tasks, unless the contract has migrated its data since.")]
pub(crate) struct Rollback {
    /// The extension
    name: String,
    /// An earlier version, or its id prefix
    #[arg(long, value_name = "ID|VERSION")]
    to: Option<String>,
    /// Only show the version
    #[arg(long)]
    dry_run: bool,
}

/// Delete a disabled extension with its versions and grants; its entries and sidecars stay
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command also ends the extension's subscriptions, cancels its open jobs, and deletes the
credentials that the extension has stored. The credentials that you have stored stay.")]
pub(crate) struct Remove {
    /// The extension
    name: String,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only count the versions and grants
    #[arg(long)]
    dry_run: bool,
}

pub(super) async fn rollback(context: &Context, args: &Rollback) -> Outcome {
    let remote = connect(context).await?;
    let name = &args.name;
    let before = find(&remote, name).await?;
    let to = target(&before, args.to.as_deref())?;
    let current = before.active.as_ref().and_then(|active| active.http.as_ref());
    for sentence in to.http.iter().flat_map(|http| http.news(current)) {
        context.out.note(&sentence);
    }
    if args.dry_run {
        let document = json!({ "name": name, "dry_run": true, "from": before.active, "to": to });
        return context.out.show(&document, || format!("{name}: would go back to {}", named(to)));
    }
    let input = RollbackInput { name: name.clone(), to: Some(to.id.clone()) };
    let extension = remote.send(EXTENSION_ROLLBACK, &input).await?;
    context.out.show(&extension, || status(&extension))
}

fn target<'a>(extension: &'a Extension, to: Option<&str>) -> Result<&'a VersionShown> {
    let Extension { name, earlier, .. } = extension;
    let Some(to) = to else {
        return earlier.first().ok_or_else(|| {
            Error::conflict(format!("extension {name}: has no earlier version to go back to"))
        });
    };
    let mut found = earlier.iter().filter(|kept| {
        kept.version == to || (to.len() >= ID_DIGITS_MIN && kept.id.starts_with(to))
    });
    match (found.next(), found.next()) {
        (Some(one), None) => Ok(one),
        (Some(one), Some(other)) => Err(Error::invalid(format!(
            "--to {to}: matches {} and {}; give one of these ids",
            named(one),
            named(other)
        ))),
        (None, _) => Err(Error::not_found(format!(
            "--to {to}: matches no earlier version; `althing extension list {name}` shows them"
        ))),
    }
}

pub(super) async fn switch(
    context: &Context,
    op: Op<NameInput, Extension>,
    name: String,
) -> Outcome {
    let extension = connect(context).await?.send(op, &NameInput { name }).await?;
    context.out.show(&extension, || status(&extension))
}

pub(super) async fn remove(context: &Context, args: &Remove) -> Outcome {
    let remote = connect(context).await?;
    let name = &args.name;
    let Extension { state, active, staged, earlier, grants, visitors, stored, .. } =
        find(&remote, name).await?;
    let versions = earlier.iter().chain(&active).chain(&staged).count();
    let grants = grants.len();
    let mut parts =
        format!("{} and {}", counted(versions as u64, "version"), counted(grants as u64, "grant"));
    let has_contract = active.as_ref().is_some_and(|version| version.has_contract);
    let http = active.and_then(|version| version.http);
    let has_uploads = http.as_ref().is_some_and(|http| http.uploads);
    if http.is_some() {
        parts += &ending_access(&remote, name, &visitors).await?;
    }
    let document =
        json!({ "name": name, "dry_run": args.dry_run, "versions": versions, "grants": grants });
    let is_enabled = !matches!(state, State::Disabled | State::Waiting);
    if args.dry_run {
        let when = if is_enabled { ", once it is disabled" } else { "" };
        let plan = || format!("would delete extension {name} with {parts}{when}");
        return context.out.show(&document, plan);
    }
    // Don't prompt for an enabled extension: the node rejects the removal and explains why.
    if !is_enabled && !args.yes {
        let also = "Its open jobs are cancelled, and its own credentials are deleted.";
        confirm(args.yes, &format!("{also} Delete extension {name} with {parts}?"))?;
    }
    remote.send(EXTENSION_REMOVE, &NameInput { name: name.into() }).await?;
    if let Some(stored) = stored {
        context.out.note(&format!(
            "its data ({}) stays; to delete that too, run: althing extension erase {name}",
            counted(stored.keys, "key")
        ));
    }
    if has_contract {
        context.out.note(&format!(
            "its contract stays disabled, with its data; to delete that too, run: althing program remove {name}"
        ));
    }
    if has_uploads {
        let folder = uploads_folder(name);
        context.out.note(&format!(
            "its uploads stay in {folder}; to see or delete them, first run: althing private add {folder} local"
        ));
    }
    context.out.show(&document, || format!("{name}: deleted, with {parts}"))
}

/// Names the visitors and webhooks that end with the app, as a clause. Empty if it has none.
async fn ending_access(remote: &Remote, name: &str, visitors: &[String]) -> Result<String> {
    let input = HookListInput { app: Some(name.into()) };
    // An observer knows no apps.
    let listed = none_if(&[Kind::NotFound], remote.send(HOOK_LIST, &input).await)?;
    let hooks = listed.iter().flat_map(|list| &list.hooks);
    let mut ending: Vec<_> = visitors.iter().map(|subject| format!("visitor {subject}")).collect();
    ending.extend(hooks.map(|hook| format!("webhook {}", hook.label)));
    if ending.is_empty() {
        return Ok(String::new());
    }
    Ok(format!(", ending access for {}", printable(&ending.join(", "))))
}

pub(super) async fn discard(context: &Context, name: &str) -> Outcome {
    let remote = connect(context).await?;
    let staged = find(&remote, name).await?.staged;
    if staged.is_some() {
        remote.send(EXTENSION_DISCARD, &NameInput { name: name.into() }).await?;
    }
    context.out.show(&json!({ "name": name, "discarded": staged }), || match &staged {
        Some(staged) => format!("{name}: {} is discarded", named(staged)),
        None => format!("{name}: no version is pending"),
    })
}
