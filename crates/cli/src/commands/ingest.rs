//! `althing ingest`.

use super::{camera, capsule::send_file, up::Signals};
use crate::{prelude::*, values::file_error};
use althing_capsules::{
    api::{CAPSULE_PUT, CAPSULE_REMOVE, CameraPutInput, PutInput, RemoveInput},
    camera::LeftOut,
};
use althing_client::Upload;
use althing_ingest::{
    CapsuleWriter, Contents, Event, Ingest, Listener, Options, Prefix, Summary, TAGGER, Touched,
    Watch,
};
use althing_node::api::realm::PROGRAM_LIST;
use indicatif::ProgressBar;
use std::{
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

const BAR: &str = "{spinner} {human_pos} files  {per_sec}  {elapsed}";
/// Delay before retrying an unresponsive node.
const PAUSE: Duration = Duration::from_secs(5);

const DETAILS: &str = "\
Records path, kind, size, time and mode of every file, but no contents. Does not follow symlinks. A
second run writes only what changed, and deletes the records of files that are gone. If the program
tagger is deployed, it gets the files too. Then you can query files by tag.

With --contents, each file becomes a capsule at the prefix plus its path below the directory. A
changed file replaces the capsule that this command has put from this directory. If a capsule with
other bytes came from elsewhere, the file is skipped, unless you add --replace. If the command skips
a file, the exit code is 1.

In a camera folder, only new files are added, and none is replaced or deleted.";
const EXAMPLES: &str = "\
Examples:
  althing ingest /usr/share/doc
  althing ingest ~/photos --prefix /desktop/files --watch
  althing ingest ~/Scans --contents --prefix /receipts --watch
  althing ingest . --dry-run -v";

/// Put the metadata of all files in a directory tree into the realm, or their contents
#[derive(Debug, clap::Args)]
#[command(after_help = format!("{DETAILS}\n\n{EXAMPLES}"))]
#[command(after_long_help = format!("\
{DETAILS}

The key of a record is the prefix plus the absolute path. The key of a directory ends with a slash.
In names, a backslash becomes \\\\. A control character, or a byte that is not UTF-8, becomes \\xNN.

Without --key, the node signs the records for the caller of your token. With --key, this command
signs the records and streams them to the node.

{EXAMPLES}
  althing query tagger by_tag '{{\"tag\": \"image\"}}'"))]
pub(crate) struct Args {
    /// The directory
    dir: PathBuf,
    /// Path in the realm for the records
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
    /// Send all files to tagger, even unchanged ones; needed after deploying it or changing its rules
    #[arg(long)]
    retag: bool,
    /// Upload file contents, not just metadata; locally deleted files stay in the realm
    #[arg(long, conflicts_with = "retag")]
    contents: bool,
    /// With --contents: also delete the capsules and sidecars of locally deleted files
    #[arg(long, requires = "contents")]
    delete: bool,
    /// With --contents: overwrite and take over capsules not uploaded from this directory, e.g. after moving it. Not
    /// needed for changed files
    #[arg(long, requires = "contents")]
    replace: bool,
    /// Delete and replace even if most files are missing, or their folder was replaced
    #[arg(long)]
    allow_mass_delete: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let root = args.dir.canonicalize().map_err(|e| file_error(&args.dir, &e))?;
    if !root.is_dir() {
        return Err(Error::invalid(format!("{}: is not a directory", args.dir.display())).into());
    }
    let remote = context.remote().await?;
    let tags = tags(&args, &remote).await?;
    let options = Options {
        prefix: Prefix::new(&args.prefix)?,
        without: context.find_data()?.canonicalize().ok(),
        tags,
        retag: args.retag,
        dry_run: args.dry_run,
        read: context.globals.read,
        delete: args.delete,
        replace: args.replace,
        allows_mass_delete: args.allow_mass_delete,
        root,
    };
    // Start watching before the initial scan so that no change is missed.
    let watch =
        args.watch.then(|| Watch::start(&options.root, options.without.clone())).transpose()?;
    if args.contents {
        let contents = Contents::new(&options, &remote.client, &remote);
        return drive(context, &args, watch, async |touched, listener| {
            contents.touched(touched, listener).await
        })
        .await;
    }
    let mut ingest = Ingest::new(options, Arc::new(remote.client));
    drive(context, &args, watch, async |touched, listener| ingest.touched(touched, listener).await)
        .await
}

impl CapsuleWriter for Remote {
    async fn send_file(&self, upload: &mut Upload, file: &Path) -> Result<u64> {
        send_file(&self.client, upload, file).await
    }

    async fn put(&self, input: PutInput) -> Result<()> {
        self.transact(CAPSULE_PUT, &input).await.map(drop)
    }

    async fn deliver(&self, input: CameraPutInput) -> Result<Option<LeftOut>> {
        Ok(camera::deliver(self, input).await?.left_out)
    }

    async fn remove(&self, input: RemoveInput) -> Result<()> {
        self.transact(CAPSULE_REMOVE, &input).await.map(drop)
    }
}

/// Whether to send batches to tagger. If it is not running, tells the user what will go untagged.
async fn tags(args: &Args, remote: &Remote) -> Result<bool> {
    if args.no_tag || args.contents {
        return Ok(false);
    }
    let output = remote.send(PROGRAM_LIST, &Nothing {}).await?;
    let runs =
        output.programs.iter().any(|program| program.program == TAGGER && program.active.is_some());
    if !runs && args.retag {
        return Err(Error::not_found(
            "program tagger: is not active; deploy it first, or leave --retag out",
        ));
    }
    if !runs {
        remote.out.note(
            "the program tagger is not deployed, so the files get no tags; deploy it, then add \
             --retag",
        );
    }
    Ok(runs)
}

/// Runs `pass` over the whole tree, then on each change if `watch` is set.
async fn drive(
    context: &Context,
    args: &Args,
    watch: Option<Watch>,
    mut pass: impl AsyncFnMut(Touched, Listener<'_>) -> Result<Summary>,
) -> Outcome {
    let mut pass = async |touched: Touched| {
        let is_walk = !args.contents && touched == Touched::Everything;
        let bar =
            if args.contents || is_walk { context.out.bar(BAR) } else { ProgressBar::hidden() };
        if is_walk {
            bar.enable_steady_tick(Duration::from_millis(200));
        }
        pass(touched, &|event| report_event(context, &bar, event)).await
    };
    let first = pass(Touched::Everything).await?;
    let Some(mut watch) = watch else {
        context.out.show(&first, || text(&first))?;
        // Fail if any upload failed, because a script may delete the files on success.
        return verdict(!args.contents || first.errors == 0);
    };
    let mut signals = Signals::new()?;
    let watching = || format!("{}\n\nwatching {}; Ctrl-C stops", text(&first), first.root);
    context.out.item(&first, watching)?;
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

/// Reports an ingest event. Problems are always printed, changes only in verbose mode.
fn report_event(context: &Context, bar: &ProgressBar, event: Event<'_>) {
    match event {
        Event::Progress(files) => bar.set_position(files),
        Event::Skipped(path, reason) if !context.out.json() => {
            bar.suspend(|| eprintln!("skipped {path}: {reason}"))
        }
        // Ignore output errors, so that a closed pipe does not abort the ingest.
        Event::Changed(sign, path) if context.verbose() => {
            _ = bar.suspend(|| context.out.say(format!("{sign} {path}")))
        }
        Event::Irregular(file) => {
            context.out.note(&format!("{}: is not a regular file, and was skipped", file.display()))
        }
        Event::Skipped(..) | Event::Changed(..) => {}
    }
}

fn text(summary: &Summary) -> String {
    let Summary { scanned, seconds, .. } = *summary;
    let rate = scanned as f64 / seconds.max(0.001);
    let mut counts = fields(&[
        ("scanned", format!("{}  ({seconds:.1} s, {rate:.0} a second)", number(scanned))),
        ("added", number(summary.added)),
        ("changed", number(summary.changed)),
        ("deleted", number(summary.deleted)),
        ("unchanged", number(summary.unchanged)),
        ("errors", number(summary.errors)),
    ]);
    if summary.hidden > 0 {
        counts += &format!(
            "\nleft out {} that somebody has moved to a private folder",
            counted(summary.hidden, "file")
        );
    }
    if summary.left_out > 0 {
        counts += &format!(
            "\nleft out {} that somebody has moved or deleted from the camera folder",
            counted(summary.left_out, "file")
        );
    }
    if summary.dry_run { counts + "\n(nothing was sent)" } else { counts }
}

fn say(context: &Context, summary: &Summary) -> Outcome {
    if summary.is_idle() {
        return Ok(());
    }
    let Summary { added, changed, deleted, errors, .. } = summary;
    context.out.item(summary, || {
        format!("added {added}, changed {changed}, deleted {deleted}, errors {errors}")
    })
}
