//! `althing ingest`.

use super::up::Signals;
use crate::{
    context::{Context, Remote},
    exit::{Outcome, Stop},
    ingest::{Contents, Ingest, Options, Prefix, Summary, TAGGER, Touched, Watch},
    values::file_error,
};
use althing_node::outputs::programs::Programs;
use althing_protocol::{Error, Kind, Result};
use serde_json::json;
use std::{path::PathBuf, sync::Arc, time::Duration};

/// How long a node that does not answer is left alone.
const PAUSE: Duration = Duration::from_secs(5);

/// Put the metadata of all files in a directory tree into the realm, or their contents
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Records path, kind, size, time and mode of every file, but no contents. Does not follow symlinks. A
second run writes only what changed, and deletes the records of files that are gone. If the program
tagger is deployed, it gets the files too. Then you can query files by tag.

With --contents, each file becomes a capsule at the prefix plus its path below the directory. The
command replaces and deletes only the capsules that it has put from this directory. If it skips a
file, the exit code is 1.

Examples:
  althing ingest /usr/share/doc
  althing ingest ~/photos --prefix /desktop/files --watch
  althing ingest ~/Scans --contents --prefix /receipts --watch
  althing ingest . --dry-run -v")]
#[command(after_long_help = "\
Records path, kind, size, time and mode of every file, but no contents. Does not follow symlinks. A
second run writes only what changed, and deletes the records of files that are gone. If the program
tagger is deployed, it gets the files too. Then you can query files by tag.

With --contents, each file becomes a capsule at the prefix plus its path below the directory. The
command replaces and deletes only the capsules that it has put from this directory. If it skips a
file, the exit code is 1.

The key of a record is the prefix plus the absolute path. The key of a directory ends with a slash.
In names, a backslash becomes \\\\. A control character, or a byte that is not UTF-8, becomes \\xNN.

Without --key, the node signs the records for the caller of your token. With --key, this command
signs the records and streams them to the node.

Examples:
  althing ingest /usr/share/doc
  althing ingest ~/photos --prefix /desktop/files --watch
  althing ingest ~/Scans --contents --prefix /receipts --watch
  althing ingest . --dry-run -v
  althing query tagger by_tag '{\"tag\": \"image\"}'")]
pub(crate) struct Args {
    /// The directory
    dir: PathBuf,
    /// Path in the realm under which the records go
    #[arg(long, default_value = "/files", value_name = "PATH")]
    prefix: String,
    /// Keep the records up to date until Ctrl-C
    #[arg(long, conflicts_with = "dry_run")]
    watch: bool,
    /// Only list the changes; -v names every file
    #[arg(long)]
    dry_run: bool,
    /// Do not send the files to tagger
    #[arg(long, conflicts_with = "retag")]
    no_tag: bool,
    /// Send tagger all files, also unchanged ones; needed after a deployment or new rules of tagger
    #[arg(long)]
    retag: bool,
    /// Put the files themselves, as capsules; a file that is gone stays in the realm
    #[arg(long, conflicts_with = "retag")]
    contents: bool,
    /// With --contents: if a file is gone, delete its capsule with the sidecars
    #[arg(long, requires = "contents")]
    delete: bool,
    /// With --contents: let a file replace a capsule that came from elsewhere
    #[arg(long, requires = "contents")]
    replace: bool,
    /// Delete and replace even if most files are gone, or another folder has taken the place of theirs
    #[arg(long)]
    allow_mass_delete: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let root = args.dir.canonicalize().map_err(|e| file_error(&args.dir, &e))?;
    if !root.is_dir() {
        return Err(Error::invalid(format!("{}: is not a directory", args.dir.display())).into());
    }
    let remote = Arc::new(context.remote().await?);
    let tags = tags(context, &args, &remote).await?;
    let options = Options {
        prefix: Prefix::new(&args.prefix)?,
        without: context.find_data()?.canonicalize().ok(),
        tags,
        retag: args.retag,
        dry_run: args.dry_run,
        list: context.verbose(),
        delete: args.delete,
        replace: args.replace,
        allows_mass_delete: args.allow_mass_delete,
        root,
    };
    // The watch begins before the walk, so that nothing is missed in between.
    let watch =
        args.watch.then(|| Watch::start(&options.root, options.without.clone())).transpose()?;
    if args.contents {
        let contents = Contents::new(&options, &remote, context.out);
        return drive(context, &args, watch, async |touched| contents.touched(touched).await).await;
    }
    let mut ingest = Ingest::new(options, remote, context.out);
    drive(context, &args, watch, async |touched| ingest.touched(touched).await).await
}

/// Whether tagger gets its batches: it does where it runs, and what it misses is said.
async fn tags(context: &Context, args: &Args, remote: &Remote) -> Result<bool> {
    if args.no_tag || args.contents {
        return Ok(false);
    }
    let output: Programs = remote.ask("query:program.list.v1", json!({})).await?;
    let runs =
        output.programs.iter().any(|program| program.program == TAGGER && program.active.is_some());
    if !runs && args.retag {
        return Err(Error::not_found(
            "program tagger: is not active; deploy it first, or leave --retag out",
        ));
    }
    if !runs && !context.out.json() {
        let note = "note: the program tagger is not deployed, so the files get no tags; deploy it, then add --retag";
        eprintln!("{note}");
    }
    Ok(runs)
}

/// Runs `pass` over the whole tree. With a watch, also over each later change.
async fn drive(
    context: &Context,
    args: &Args,
    watch: Option<Watch>,
    mut pass: impl AsyncFnMut(Touched) -> Result<Summary>,
) -> Outcome {
    let first = pass(Touched::Everything).await?;
    let Some(mut watch) = watch else {
        context.out.show(&first, || first.text())?;
        // After a success, a script may delete the files.
        return if args.contents && first.errors > 0 { Err(Stop::Refuted) } else { Ok(()) };
    };
    let mut signals = Signals::new()?;
    context
        .out
        .item(&first, || format!("{}\n\nwatching {}; Ctrl-C stops", first.text(), first.root))?;
    let follow = async {
        let mut missed = false;
        loop {
            let touched = if missed { Touched::Everything } else { watch.next().await? };
            match pass(touched).await {
                Ok(summary) => {
                    missed = false;
                    say(context, &summary)?;
                }
                Err(e) if matches!(e.kind, Kind::Unavailable | Kind::Exhausted) => {
                    tracing::warn!("{e}; trying again in {} s", PAUSE.as_secs());
                    missed = true;
                    tokio::time::sleep(PAUSE).await;
                }
                Err(e) => return Err(e.into()),
            }
        }
    };
    tokio::select! {
        ended = follow => ended,
        () = signals.any() => Ok(()),
    }
}

fn say(context: &Context, summary: &Summary) -> Outcome {
    if summary.is_idle() {
        return Ok(());
    }
    context.out.item(summary, || summary.line())
}
