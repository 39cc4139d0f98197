//! `althing capsule rm`.

use super::{
    batch::{Batch, Done},
    select::{Selected, empty, select, starting_with},
};
use crate::{
    commands::confirm,
    context::{Context, Remote},
    exit::Outcome,
    output::{counted, printable},
};
use althing_capsules::path::rooted;
use althing_protocol::{Error, Kind, Result, is_prefix};
use clap::builder::NonEmptyStringValueParser;
use serde_json::json;

const REMOVE: &str = "action:capsule.remove.v1";

/// Remove a path of a capsule, or a folder; `gc` frees the disk space
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The path
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    pub(crate) path: String,
    /// Remove all capsules below PATH too; asks first
    #[arg(short, long)]
    recursive: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
    /// Only name the capsules
    #[arg(long, requires = "recursive")]
    dry_run: bool,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    let (remote, path) = (context.remote().await?, rooted(&args.path));
    if !args.recursive {
        let index = remove_one(&remote, &path).await?;
        let document = json!({ "capsules": 1, "index": index });
        return context.out.show(&document, || format!("removed {}", printable(&path)));
    }
    let mut items = starting_with(&remote, &path).await?;
    items.retain(|item| is_prefix(path.as_bytes(), item.path.as_bytes()));
    if items.is_empty() {
        return Err(empty(&path).into());
    }
    let count = counted(items.len() as u64, "capsule");
    if args.dry_run {
        items.iter().try_for_each(|item| context.out.say(printable(&item.path)))?;
        let document = json!({ "dry_run": true, "capsules": items.len() });
        return context.out.show(&document, || format!("would remove {count}"));
    }
    if !args.yes {
        confirm(&format!("Remove {count} under {path:?}?"), "--yes")?;
    }
    let batch = Batch::new(context.out, Some(items.iter().map(|item| item.size).sum()));
    let all = batch.run("removed", items, async |item, _| {
        let index = remote.change(REMOVE, json!({ "path": item.path })).await?;
        Ok(Done { bytes: item.size, index })
    });
    all.await
}

async fn remove_one(remote: &Remote, path: &str) -> Result<Option<u64>> {
    let removed = remote.change(REMOVE, json!({ "path": path })).await;
    if removed.as_ref().is_err_and(|error| error.kind == Kind::NotFound)
        && let Ok(Selected::Folder(..)) = select(remote, path).await
    {
        return Err(Error::invalid(format!(
            "{path}: is a folder; to remove its capsules, add --recursive"
        )));
    }
    removed
}
