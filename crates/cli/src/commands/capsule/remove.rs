//! `althing file rm`.

use super::{
    batch::{Batch, Done},
    select::{Selected, empty, select, starting_with},
    trash,
};
use crate::{
    commands::{confirm, policy},
    prelude::*,
};
use althing_capsules::{
    api::{CAPSULE_REMOVE, EmptyInput, RemoveInput},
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
        _ => context.out.say(fate(&remote, &path, args.recursive).await),
    }
}

/// Returns a note on whether the removed files can be restored.
async fn fate(remote: &Remote, path: &str, is_folder: bool) -> String {
    let undelete = format!("`althing file undelete {}`", printable(&shell_word(path)));
    match policy::rule(remote, path).await.and_then(|rule| rule.policy.trash_time()) {
        Ok(time) if time.is_zero() => "The policy of this folder turns the trash off.".to_owned(),
        _ if path.starts_with("/zfs/") => {
            format!("{undelete} brings it back, unless a snapshot or a clone still has it.")
        }
        _ if is_folder => format!(
            "{undelete} brings it back from the trash. To leave out files that were deleted earlier, add --since."
        ),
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
    let all = batch.run("removed", items, async |item, _| {
        let input = RemoveInput { path: item.path, ..RemoveInput::default() };
        let index = match remote.transact(CAPSULE_REMOVE, &input).await {
            // It may have followed its photo into a private folder since the listing.
            Err(error) if error.kind == Kind::NotFound => None,
            removed => removed?,
        };
        Ok(Done { bytes: item.size, index })
    });
    all.await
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
