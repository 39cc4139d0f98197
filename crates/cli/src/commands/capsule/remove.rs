//! `althing file rm`.

use super::{
    batch::{Batch, Done, Summary},
    select::{Selected, empty, select, starting_with},
    steps, trash,
};
use crate::{
    commands::{confirm, policy},
    prelude::*,
};
use althing_capsules::{
    DeleteInput,
    api::{CAPSULE_REMOVE, EmptyInput, FOLDER_REMOVE, RemoveInput},
    path::rooted,
};
use althing_operations::text::shell_word;
use althing_protocol::is_prefix;
use clap::builder::NonEmptyStringValueParser;

/// Move a file or a folder to the trash
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The path
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) path: String,
    /// Remove all files below PATH too; asks first
    #[arg(short, long)]
    recursive: bool,
    /// Delete permanently, including all versions in the trash and in folder snapshots; owners only
    #[arg(long)]
    for_good: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only list the files
    #[arg(long, requires = "recursive")]
    dry_run: bool,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let remote = context.remote().await?;
    let path = rooted(&args.path);
    let versions = EmptyInput {
        path: path.clone(),
        exact: !args.recursive,
        snapshots: true,
        ..EmptyInput::default()
    };
    // Counting also rejects a non-owner before anything is removed.
    let has_versions = args.for_good && trash::count(&remote, &versions).await?.capsules > 0;
    match remove(&remote, &path, args).await {
        Err(Stop::Failed(error))
            if error.kind == Kind::NotFound && has_versions && !args.dry_run =>
        {
            if args.recursive {
                confirm(
                    args.yes,
                    &format!("Permanently destroy all old versions under {path:?}?"),
                )?;
            }
            context.out.show(&json!({ "capsules": 0 }), || {
                format!("{} was already removed", printable(&path))
            })?;
        }
        removed => removed?,
    }
    match args {
        Args { dry_run: true, .. } => Ok(()),
        Args { for_good: true, .. } => {
            context.out.say(trash::destroyed(&trash::destroy(&remote, &versions).await?))
        }
        _ => context.out.say(fate(&remote, &path).await),
    }
}

/// Returns a note on whether the removed files can be restored.
async fn fate(remote: &Remote, path: &str) -> String {
    let undelete = format!("`althing file undelete {}`", printable(&shell_word(path)));
    match policy::rule(remote, path).await.and_then(|rule| rule.policy.trash_time()) {
        Ok(time) if time.is_zero() => "The policy of this folder turns the trash off.".to_owned(),
        _ if path.starts_with("/zfs/") => {
            format!("{undelete} brings it back, unless a snapshot or a clone still has it.")
        }
        _ => format!("{undelete} brings it back from the trash."),
    }
}

async fn remove(remote: &Remote, path: &str, args: &Args) -> Outcome {
    if !args.recursive {
        let index = remove_one(remote, path).await?;
        let document = json!({ "capsules": 1, "index": index });
        return remote.out.show(&document, || format!("removed {}", printable(path)));
    }
    let mut items = starting_with(remote, path).await?;
    items.retain(|item| is_prefix(path.as_bytes(), item.path.as_bytes()));
    if items.is_empty() {
        return Err(empty(path).into());
    }
    let count = counted(items.len() as u64, "file");
    if args.dry_run {
        items.iter().try_for_each(|item| remote.out.say(printable(&item.path)))?;
        let document = json!({ "dry_run": true, "capsules": items.len() });
        return remote.out.show(&document, || format!("would remove {count}"));
    }
    let how = if args.for_good { " permanently" } else { "" };
    confirm(args.yes, &format!("Remove {count} under {path:?}{how}?"))?;
    let batch = Batch::new(remote.out, Some(items.iter().map(|item| item.size).sum()));
    // A file and a folder can share a name.
    let (namesake, within): (Vec<_>, Vec<_>) =
        items.iter().partition(|item| item.path == path && !path.ends_with('/'));
    let up_to_revision = within.iter().map(|item| item.revision).max();
    let step = async |after| {
        let input = DeleteInput { path: path.into(), up_to_revision, after, sign: remote.signs() };
        remote.send(FOLDER_REMOVE, &input).await
    };
    let mut summary = match up_to_revision {
        Some(_) => steps::run(remote, &batch, "the removal", step).await?,
        None => Summary::default(),
    };
    for file in namesake {
        summary.add(1, &Done { bytes: file.size, index: remove_one(remote, path).await? });
    }
    batch.finish("removed", &summary, summary.tried())
}

async fn remove_one(remote: &Remote, path: &str) -> Result<Option<u64>> {
    let input = RemoveInput { path: path.into(), ..RemoveInput::default() };
    let removed = remote.transact(CAPSULE_REMOVE, &input).await;
    if removed.as_ref().is_err_and(|error| error.kind == Kind::NotFound)
        && let Ok(Selected::Folder(..)) = select(remote, path).await
    {
        return Err(Error::invalid(format!(
            "{path}: is a folder; to remove its files, add --recursive"
        )));
    }
    removed
}
