//! `althing file cp` and `mv`.

use super::{
    batch::{Batch, Done, naming},
    select::{Item, Selected, check_is_no_folder, folder, placed, select, starting_with, stat},
    users::left_behind,
};
use crate::{commands::private::slips, prelude::*};
use althing_capsules::{
    api::{CAPSULE_COPY, CAPSULE_MOVE, CopyInput},
    path::rooted,
};
use althing_node::api::realm::{KV_GET, KvGetInput};

/// Maximum paths listed in an error.
const NAMED_MAX: usize = 5;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A file or a folder
    from: String,
    /// The new path; with a trailing slash, the folder to put FROM in
    to: String,
}

#[derive(Debug, clap::Args)]
pub(crate) struct MoveArgs {
    #[command(flatten)]
    paths: Args,
    /// Replace files that already exist at the new paths
    #[arg(long)]
    replace: bool,
}

pub(super) async fn copy(context: &Context, args: &Args) -> Outcome {
    run(context, args, false, true).await
}

pub(super) async fn rename(context: &Context, args: &MoveArgs) -> Outcome {
    run(context, &args.paths, true, args.replace).await
}

async fn run(context: &Context, args: &Args, is_move: bool, replaces: bool) -> Outcome {
    // Use a long timeout: the node may rewrite the content if the destination has a different policy.
    let remote = context.patient_remote().await?;
    let selected = select(&remote, &args.from).await?;
    let (operation, verb) =
        if is_move { (CAPSULE_MOVE, "moved") } else { (CAPSULE_COPY, "copied") };
    let (jobs, notes) = match &selected {
        Selected::One(item) => {
            let to = placed(&item.path, &args.to);
            check_is_no_folder(&remote, &to).await?;
            if !replaces && stat(&remote, &to).await.is_ok_and(|it| it.capsule.path != item.path) {
                return Err(destination_exists(&[&to]).into());
            }
            let notes = slips::of_transfer(&remote, &item.path, &to, is_move).await?;
            (vec![(item, to)], notes)
        }
        Selected::Folder(from, items) => {
            let to = folder(&placed(&args.from, &args.to));
            let jobs = plan(items, from, &to)?;
            let notes = slips::of_transfer(&remote, from, &to, is_move).await?;
            if !replaces {
                check_are_free(&remote, &to, &jobs).await?;
            }
            // No confirmation: scripts move folders without a terminal, and a move can be undone by moving back.
            if is_move {
                note_users(&remote, from, &to).await;
            }
            (jobs, notes)
        }
    };
    notes.iter().for_each(|note| context.out.note(note));
    let batch = Batch::new(context.out, Some(jobs.iter().map(|(item, _)| item.size).sum()));
    let all = batch.run(verb, jobs, async |(item, to), _| {
        // The precondition also protects plain values, capsules hidden from the caller, and concurrent writes.
        let if_revision = (!replaces && !is_folder_marker(&to)).then_some(0);
        let input = CopyInput { from: item.path.clone(), to, if_revision, sign: false };
        let index = remote.transact(operation, &input).await;
        let is_conflict = index.as_ref().is_err_and(|error| error.kind == Kind::Conflict);
        if is_conflict && if_revision.is_some() {
            check_has_no_value(&remote, &input).await?;
        }
        Ok(Done { bytes: item.size, index: index.map_err(|error| naming(&item.path, error))? })
    });
    all.await
}

async fn note_users(remote: &Remote, from: &str, to: &str) {
    match left_behind(remote, from, to).await {
        Ok(users) => {
            for user in users {
                remote.out.note(&format!("still uses the old path: {}", user.trim_start()));
            }
        }
        // The caller may lack permission to list grants.
        Err(_) => remote.out.note("if this folder is shared, its links stay at the old path"),
    }
}

/// Pairs each capsule in the folder `from` with its destination path in `to`.
fn plan<'a>(items: &'a [Item], from: &str, to: &str) -> Result<Vec<(&'a Item, String)>> {
    let mut jobs = Vec::new();
    for item in items {
        let new = item.path.replacen(from, to, 1);
        if has(items, &new) {
            return Err(Error::invalid(format!(
                "file {new:?}: is one of the sources, and would be replaced; choose a folder other than {to}"
            )));
        }
        // The root has no folder marker.
        if new != "/" {
            jobs.push((item, new));
        }
    }
    Ok(jobs)
}

async fn check_are_free(remote: &Remote, folder: &str, jobs: &[(&Item, String)]) -> Result<()> {
    let present = none_if(&[Kind::Denied, Kind::NotFound], starting_with(remote, folder).await)?;
    let Some(present) = present else { return Ok(()) };
    let targets = jobs.iter().map(|(_, to)| to.as_str());
    let taken = Vec::from_iter(targets.filter(|to| !is_folder_marker(to) && has(&present, to)));
    if taken.is_empty() { Ok(()) } else { Err(destination_exists(&taken)) }
}

/// Checks whether a move failed because a plain value is at the destination. File listings do not show those.
async fn check_has_no_value(remote: &Remote, input: &CopyInput) -> Result<()> {
    let key = KvGetInput { key: Some(rooted(&input.to)), key_base64: None };
    if remote.send(KV_GET, &key).await.is_err() {
        return Ok(());
    }
    Err(Error::conflict(format!(
        "{}: holds a value that would be replaced, so {} was not moved; choose another target, or add --replace",
        printable(&input.to),
        printable(&input.from)
    )))
}

fn destination_exists(taken: &[&str]) -> Error {
    let mut named: Vec<_> = taken.iter().take(NAMED_MAX).map(|path| printable(path)).collect();
    if taken.len() > NAMED_MAX {
        named.push(format!("and {} more", taken.len() - NAMED_MAX).into());
    }
    Error::conflict(format!(
        "{}: would be replaced, so nothing was moved; choose another target, or add --replace",
        named.join(", ")
    ))
}

fn has(sorted: &[Item], path: &str) -> bool {
    sorted.binary_search_by(|item| item.path.as_str().cmp(path)).is_ok()
}

/// Whether `path` is a folder marker, which is empty and therefore safe to overwrite.
fn is_folder_marker(path: &str) -> bool {
    path.ends_with('/')
}
