//! `althing file list --deleted`, `versions`, `undelete` and `empty-trash`.

use super::{list, select};
use crate::{commands::confirm, prelude::*, values};
use althing_capsules::{
    api::{
        EmptyInput, TRASH_EMPTY, TRASH_LIST, TRASH_UNDELETE, TrashListInput, TrashPage, TrashStep,
        UndeleteInput,
    },
    limits::PAGE_ITEMS_MAX,
    path::rooted,
};
use althing_operations::{Op, text::shell_word};
use althing_protocol::Cause;
use clap::builder::NonEmptyStringValueParser;
use schemars::JsonSchema;
use serde::Serialize;
use std::time::{Duration, UNIX_EPOCH};

/// Maximum paths listed after an undelete.
const NAMED_MAX: usize = 20;

/// Restore a file or folder from the trash or a snapshot
#[derive(Debug, clap::Args)]
#[command(after_help = "\
A folder gets back what it held when it was deleted. Files that were added meanwhile stay.

Examples:
  althing file undelete /photos/2026
  althing file undelete /docs/letter.txt --replace
  althing file undelete /docs --since 2h --replace
  althing file undelete /photos --snapshot monday")]
pub(crate) struct Undelete {
    /// The file or the folder
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    path: String,
    /// Also undo overwrites; the current versions go to the trash
    #[arg(long)]
    replace: bool,
    /// Also bring back the files that have become private; others then see them again
    #[arg(long)]
    widen: bool,
    /// For a folder, also bring back what it had lost before it was deleted
    #[arg(long, group = "choice")]
    all: bool,
    /// This version of a file, as `althing file versions` shows it
    #[arg(long, group = "choice", value_parser = NonEmptyStringValueParser::new())]
    id: Option<String>,
    /// Undo only the changes made within this time, like 2h
    #[arg(long, value_name = "TIME", group = "choice", value_parser = values::duration)]
    since: Option<Duration>,
    /// Restore from this snapshot
    #[arg(long, value_name = "NAME", group = "choice")]
    snapshot: Option<String>,
}

/// Destroy the versions in the trash; only for owners, and asks first
#[derive(Debug, clap::Args)]
pub(crate) struct Empty {
    /// Only the versions of this file or folder; other people's private folders below it are spared
    #[arg(default_value = "/", value_parser = NonEmptyStringValueParser::new())]
    path: String,
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

pub(super) async fn list(context: &Context, args: &list::Args) -> Outcome {
    let path = args.folder.clone();
    let snapshot = args.snapshot.clone();
    let input = TrashListInput { path, snapshot, ..TrashListInput::default() };
    let all = pages(&context.remote().await?, input, args.limit).await?;
    context.out.show(&all, || {
        let is_snapshot = args.snapshot.is_some();
        let until = |us| if is_snapshot { "the snapshot is removed".into() } else { time(us) };
        let none = format!("no deleted or replaced files in {}", printable(&args.folder));
        let more = if all.next.is_some() { "\n(there are more: --limit)" } else { "" };
        let table = Columns::of(all.versions.iter())
            .column("PATH", |it| &it.path)
            .column("ID", |it| name(&it.id))
            .column("SIZE", |it| size(it.size))
            .column("WAS", |it| if it.replaced { "replaced" } else { "deleted" })
            .column("AT", |it| time(it.deleted_us))
            .column("KEPT UNTIL", |it| until(it.until_us));
        table.or(&none) + more
    })
}

pub(super) async fn versions(context: &Context, path: &str) -> Outcome {
    let remote = context.remote().await?;
    let input = TrashListInput { path: path.into(), exact: true, ..TrashListInput::default() };
    let old = pages(&remote, input, usize::MAX).await?.versions;
    let present = match select::stat(&remote, path).await {
        Err(error) if error.kind == Kind::NotFound || path.ends_with('/') => None,
        stat => Some(stat?.capsule),
    };
    if present.is_none() && old.is_empty() {
        let remedy = "for a folder, run `althing file list --deleted`";
        return Err(Error::not_found(format!("file {path}: has no version; {remedy}")).into());
    }
    context.out.show(&json!({ "present": present, "versions": old }), || {
        let row = |id: &str, bytes, us, until| vec![name(id), size(bytes), time(us), until];
        let present =
            present.iter().map(|it| row(&it.id, it.size, it.modified_us, "(present)".into()));
        let old = old.iter().map(|it| row(&it.id, it.size, it.modified_us, time(it.until_us)));
        table(&["ID", "SIZE", "MODIFIED", "KEPT UNTIL"], present.chain(old), "")
    })
}

/// Shortens a UUID to its first group.
fn name(id: &str) -> String {
    id.chars().take_while(|c| *c != '-').collect()
}

/// Fetches and merges pages up to `limit`.
pub(crate) async fn pages(
    remote: &Remote,
    mut input: TrashListInput,
    limit: usize,
) -> Result<TrashPage> {
    let mut versions = Vec::new();
    loop {
        input.limit = Some((limit - versions.len()).min(PAGE_ITEMS_MAX));
        let page = remote.send(TRASH_LIST, &input).await?;
        versions.extend(page.versions.into_cleared());
        if page.next.is_none() || versions.len() >= limit {
            return Ok(TrashPage { versions: versions.into_iter().collect(), ..page });
        }
        input.after = page.next;
    }
}

pub(super) async fn undelete(context: &Context, args: &Undelete) -> Outcome {
    let path = rooted(&args.path);
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    let remote = context.patient_remote().await?;
    let step = |after| UndeleteInput {
        path: path.clone(),
        replace: args.replace,
        widen: args.widen,
        all: args.all,
        version: args.id.clone(),
        since_us: args.since.map(|span| now.saturating_sub(span).as_micros() as u64),
        snapshot: args.snapshot.clone(),
        after,
        sign: remote.signs(),
    };
    let done = steps(&remote, TRASH_UNDELETE, step).await?;
    let left_out = left_out(&done);
    if done.capsules > 0 {
        return context.out.show(&done, || {
            Vec::from_iter([restored(&done)].into_iter().chain(left_out)).join("\n")
        });
    }
    if !left_out.is_empty() {
        return Err(Error::conflict(format!("{path}: {}", left_out.join("\n"))).into());
    }
    Err(Error::not_found(format!(
        "{path}: there is nothing here to bring back; see `althing file list --deleted`. An older file may be \
         in a snapshot (--snapshot) or in a backup (`althing restore --path`). If it was deleted before \
         you got access, only an owner can see it. If it is in a private folder now, only the holders can. If \
         the file that replaced it was hidden, an owner can bring it back by its full path, with --widen"
    ))
    .into())
}

/// Describes the files that an undelete has brought back.
fn restored(done: &TrashStep) -> String {
    let count = counted(done.capsules, "file");
    format!("brought back {count}, {}{}", size(done.bytes), named(&done.paths, done.capsules))
}

/// Describes the files that an undelete has left out, by reason.
fn left_out(done: &TrashStep) -> Vec<String> {
    let mut lines = Vec::new();
    if done.skipped > 0 {
        lines.push(format!(
            "skipped {} with newer content; to undo overwrites too, add --replace{}",
            counted(done.skipped, "path"),
            named(&done.taken, done.skipped)
        ));
    }
    if done.hidden > 0 {
        lines.push(format!(
            "left {} in the trash, because others would see something that has been hidden since; to restore such \
             files anyway, add --widen{}",
            counted(done.hidden, "file"),
            named(&done.hidden_paths, done.hidden)
        ));
    }
    if done.earlier > 0 {
        lines.push(format!(
            "left {} in the trash that had been deleted or renamed earlier; to restore those too, add --all",
            counted(done.earlier, "file")
        ));
    }
    lines
}

/// Lists the first few of `count` paths, one per line.
pub(super) fn named(paths: &[String], count: u64) -> String {
    let lines = paths.iter().take(NAMED_MAX).map(|path| format!("\n  {}", printable(path)));
    let more = count.saturating_sub(NAMED_MAX as u64);
    lines.chain((more > 0).then(|| format!("\n  and {} more", number(more)))).collect()
}

pub(super) async fn empty(context: &Context, args: &Empty) -> Outcome {
    let remote = context.patient_remote().await?;
    let input = EmptyInput { path: args.path.clone(), ..EmptyInput::default() };
    let mut done = count(&remote, &input).await?;
    if done.capsules > 0 || done.bytes > 0 {
        let count = counted(done.capsules, "version");
        let size = size(done.bytes);
        confirm(args.yes, &format!("Destroy {count} ({size}) under {:?} permanently?", args.path))?;
        done = destroy(&remote, &input).await?;
    }
    context.out.show(&done, || destroyed(&done))
}

/// Counts the versions that [`destroy`] would delete.
pub(crate) async fn count(remote: &Remote, input: &EmptyInput) -> Result<TrashStep> {
    destroy(remote, &EmptyInput { dry_run: true, ..input.clone() }).await
}

pub(crate) async fn destroy(remote: &Remote, input: &EmptyInput) -> Result<TrashStep> {
    let step = |after| EmptyInput { after, sign: remote.signs(), ..input.clone() };
    steps(remote, TRASH_EMPTY, step).await.map_err(|error| match error.cause {
        // Replace the node's error, which suggests a grant that would make the caller an owner.
        Some(Cause::OwnersOnly) => Error::denied(
            "trash: only an owner of the realm can destroy files permanently; ask an owner",
        ),
        _ => error,
    })
}

pub(super) fn destroyed(done: &TrashStep) -> String {
    let mut text = format!("destroyed {}", counted(done.capsules, "version"));
    if done.capsules > 0 {
        text += &format!(
            ", {}; `althing file gc` frees the disk space. Backups keep their copies",
            size(done.bytes)
        );
    }
    if done.skipped > 0 {
        let versions = counted(done.skipped, "version");
        text += &format!("\nsnapshots keep {versions}; see `althing file snapshot list`");
    }
    for folder in &done.spared {
        text += &format!(
            "\nspared the private folder {}; to empty its trash too: althing file empty-trash {}",
            printable(folder),
            printable(&shell_word(folder))
        );
    }
    for path in &done.earlier_paths {
        text += &format!(
            "\nearlier versions remain under the older name {}, where other files may have been too; see: \
             althing file versions {}",
            printable(path),
            printable(&shell_word(path))
        );
    }
    text
}

/// Calls `action` repeatedly until it is done, and sums the results.
async fn steps<I: Serialize + JsonSchema>(
    remote: &Remote,
    action: Op<I, TrashStep>,
    input_after: impl Fn(Option<String>) -> I,
) -> Result<TrashStep> {
    let mut sum = TrashStep::default();
    let mut input = input_after(None);
    loop {
        let partly = |error: Error| match sum.capsules {
            0 => error,
            done => error.at(format_args!("after {}", counted(done, "file"))),
        };
        let step = remote.send(action, &input).await.map_err(partly)?;
        let index = remote.conclude(step.change).await.map_err(partly)?;
        sum.change.index = index.or(sum.change.index);
        sum.capsules += step.capsules;
        sum.bytes += step.bytes;
        sum.skipped += step.skipped;
        sum.paths.extend(step.paths);
        sum.taken.extend(step.taken);
        sum.hidden += step.hidden;
        sum.earlier += step.earlier;
        sum.hidden_paths.extend(step.hidden_paths);
        sum.spared.extend(step.spared);
        sum.earlier_paths.extend(step.earlier_paths);
        let Some(next) = step.next else { return Ok(sum) };
        input = input_after(Some(next));
    }
}
