//! `althing salvage`.

mod exposed;
mod replaced;

use super::{
    build::blocking,
    capsule::{select::stat, send_part},
    recover::paragraph,
};
use crate::{prelude::*, values::file_error};
use althing_capsules::{
    Attributes, Stranded, StrandedContent, StrandedFile,
    api::{CAPSULE_PUT, PutInput},
};
use althing_client::{Bytes, Upload};
use althing_node::{
    LastWrites, Salvage, Stuck,
    api::realm::{KV_GET, KvGetInput, REALM_STATUS},
};
use althing_operations::{
    api::{KV_CAS, KV_DELETE},
    sys::{CasInput, DeleteInput, Expected},
    text::text_or_base64,
};
use exposed::Exposed;
use serde::Serialize;
use std::{
    ops::ControlFlow,
    path::{Path, PathBuf},
};
use tokio::sync::mpsc;

/// Copy the files and keys from the other side of a split into the realm
#[derive(Debug, clap::Args)]
#[command(after_help = "\
If `althing status` says that two machines have different writes:

  1. Stop the node that cannot write or is alone, and rename its data directory: mv DATA DATA.old
  2. On a machine that can write, run `althing member remove MEMBER` and `althing invite --owner`.
  3. On the first machine, run the `althing join` that the invitation shows.
  4. There, run `althing salvage DATA.old`.

The command copies each file and key that was written after the split. If both sides wrote a path,
both versions stay: the second one gets `.salvaged` in its name. Nothing is deleted, and the old
directory stays as it is. A second run also brings back what you have deleted since.

It does not copy deletions, readings, sidecars, grants, policies, rules, programs or their data. To
keep those of the side that cannot write instead, see docs/operate/old-copies.md.

Examples:
  althing salvage ~/.local/share/althing.old --dry-run
  althing salvage ~/.local/share/althing.old
  althing salvage --replaced")]
pub(crate) struct Args {
    /// The data directory of the stopped node
    #[arg(required_unless_present = "own")]
    dir: Option<PathBuf>,
    /// Copy the writes that this machine set aside after a power cut, if `althing status` asks for it
    #[arg(long, group = "own", conflicts_with_all = ["dir", "after"])]
    last_writes: bool,
    /// Copy what the realm lacks from the state that `althing restore` has replaced on this machine
    #[arg(long, group = "own", conflicts_with_all = ["dir", "after"])]
    replaced: bool,
    /// Give up those last writes, or the files of that state, instead
    #[arg(long, requires = "own", conflicts_with_all = ["dir", "dry_run"])]
    discard: bool,
    /// The last entry that both sides share [default: detected by the node]
    #[arg(long, value_name = "INDEX")]
    after: Option<u64>,
    /// Also copy what was in private folders. Check first that `althing private list` still shows them
    #[arg(long)]
    private: bool,
    /// Only list what would be copied
    #[arg(long)]
    dry_run: bool,
}

/// Salvaged paths, grouped by outcome.
#[derive(Default, Serialize)]
struct Summary {
    after: u64,
    dry_run: bool,
    copied: Vec<String>,
    /// Paths under which conflicting versions were saved.
    conflicts: Vec<String>,
    /// Number of paths whose content already matched.
    unchanged: u64,
    /// Paths that could not be copied, each with the reason.
    failures: Vec<String>,
    /// The private files that the realm has now.
    #[serde(skip)]
    private_files: Vec<String>,
    #[serde(flatten)]
    exposed: Exposed,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    if args.replaced {
        return replaced::run(context, &args).await;
    }
    let Some(dir) = &args.dir else { return last_writes(context, &args).await };
    let remote = context.remote().await?;
    let (salvage, after) = open(&remote, dir, args.after).await?;
    let mut summary = Summary { after, dry_run: args.dry_run, ..Summary::default() };
    let reminder = Salvage::reminder_key(salvage.replayed.member);
    // A later `--after` or an older image covers only some of the diverged writes.
    let is_whole_side = salvage.replayed.forked_after.is_some_and(|shared| after <= shared);
    let copier = Copier { remote: &remote, args: &args, after };
    let salvage = copier.copy_all(salvage, &mut summary).await?;
    let (last_writes, salvage) = blocking(move || Ok((salvage.last_writes(), salvage))).await?;
    match last_writes {
        Ok(writes) => copy_last_writes(&remote, &args, writes, &mut summary).await,
        Err(error) => summary.failures.push(error.message),
    }
    summary.exposed = Exposed::find(&remote, &salvage, after, &summary.private_files).await;
    context.out.show(&summary, || shown(&summary))?;
    if is_whole_side && summary.failures.is_empty() && !args.dry_run {
        if summary.exposed.is_settled() {
            end_reminder(context, &remote, reminder).await?;
        } else {
            context.out.note(&format!(
                "everything is copied; once the above is settled, an owner ends the reminder in `status` with: \
                 althing kv del {reminder}"
            ));
        }
    }
    verdict(summary.failures.is_empty())
}

async fn end_reminder(context: &Context, remote: &Remote, key: String) -> Result<()> {
    let input = DeleteInput { key: Some(key.clone()), ..DeleteInput::default() };
    match remote.send(KV_DELETE, &input).await {
        Err(error) if error.kind == Kind::Denied => {
            context.out.note(&format!(
                "everything is copied; an owner ends the reminder in `status` with: althing kv del {key}"
            ));
            Ok(())
        }
        deleted => none_if(&[Kind::NotFound], deleted).map(drop),
    }
}

async fn last_writes(context: &Context, args: &Args) -> Outcome {
    let data = context.data()?;
    if args.discard {
        let discarded = LastWrites::discard(&data)?;
        let text = if discarded {
            "Deleted the last writes."
        } else {
            "This machine has set no writes aside."
        };
        return context.out.show(&json!({ "discarded": discarded }), || text.to_owned());
    }
    let remote = context.own_remote().await?;
    let realm = remote.send(REALM_STATUS, &Nothing {}).await?.realm.parse()?;
    let writes = LastWrites::read(&data, &realm)?;
    if writes.stranded.is_empty() && writes.others.is_empty() {
        context.out.note("this machine has set no files or keys aside; for a split, see `althing salvage --help`");
    }
    let mut summary = Summary { dry_run: args.dry_run, ..Summary::default() };
    copy_last_writes(&remote, args, writes, &mut summary).await;
    if summary.failures.is_empty() && !args.dry_run {
        LastWrites::discard(&data)?;
    }
    context.out.show(&summary, || {
        copies(&summary, "that this machine had set aside")
            + &paragraph(
                "NOT copied; once you can do without them, add --discard",
                &summary.failures,
            )
    })?;
    verdict(summary.failures.is_empty())
}

async fn copy_last_writes(remote: &Remote, args: &Args, writes: LastWrites, summary: &mut Summary) {
    let LastWrites { stranded, others } = writes;
    summary.failures.extend(others.iter().map(|step| format!("{step}: repeat it if you need it")));
    // Never overwrite existing data, because it is unknown whether these writes' preconditions held.
    let copier = Copier { remote, args, after: 0 };
    for it in stranded {
        let path = text(&it.path);
        if let Err(error) = copier.copy(it, summary).await {
            summary.failures.push(format!("{path}: {}", error.message));
        }
    }
}

/// Opens the diverged data directory. Also returns the index of the last shared entry.
async fn open(remote: &Remote, typed: &Path, after: Option<u64>) -> Result<(Salvage, u64)> {
    let dir = typed.canonicalize().map_err(|error| file_error(typed, &error))?;
    let refusal = |why: &str| Error::conflict(format!("{}: {why}", typed.display()));
    if !dir.join("realm").is_dir() {
        return Err(refusal("is not a data directory; name the folder that holds `realm`"));
    }
    let salvage = Salvage::open(dir).await?;
    if salvage.replayed.realm.to_string() != remote.send(REALM_STATUS, &Nothing {}).await?.realm {
        return Err(refusal("belongs to another realm than the running node; check --data"));
    }
    let after = after.or(salvage.replayed.forked_after).ok_or_else(|| {
        refusal(
            "its node knew of no split; name the directory of the machine that you removed. If this is the one, name \
             the last entry that both sides share with --after",
        )
    })?;
    Ok((salvage, after))
}

/// How the realm's content at a path compares with the salvaged content.
enum Present {
    Nothing,
    Same,
    Other { revision: u64 },
}

struct Copier<'a> {
    remote: &'a Remote,
    args: &'a Args,
    after: u64,
}

impl Copier<'_> {
    /// Copies whatever `salvage` has written after the shared entry, and gives it back.
    async fn copy_all(&self, salvage: Salvage, summary: &mut Summary) -> Result<Salvage> {
        if let Some(Stuck { first, last, why }) = &salvage.replayed.stuck {
            summary.failures.push(format!("entries {first} to {last}: cannot run, because {why}"));
        }
        let after = self.after;
        let (found, mut stranded) = mpsc::channel(1);
        let read = blocking(move || {
            salvage.each(after, |it| {
                found.blocking_send(it).map_or(ControlFlow::Break(()), ControlFlow::Continue)
            })?;
            Ok(salvage)
        });
        let copy = async {
            while let Some(it) = stranded.recv().await {
                let path = text(&it.path);
                if let Err(error) = self.copy(it, summary).await {
                    summary.failures.push(format!("{path}: {}", error.message));
                    // Abort, since each remaining path would wait and then fail the same way.
                    if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) {
                        summary.failures.push("any later paths: run the command again".to_owned());
                        break;
                    }
                }
            }
            stranded.close();
        };
        tokio::join!(read, copy).0
    }

    async fn copy(&self, stranded: Stranded, summary: &mut Summary) -> Result<()> {
        if !stranded.is_private {
            return self.store(stranded, summary).await;
        }
        // The folder may be private only on the other side of the split.
        if !self.args.private {
            return Err(Error::denied(
                "was private; add --private, with a token that may write there",
            ));
        }
        let is_file = matches!(stranded.content, Ok(StrandedContent::File(_)));
        let path = text(&stranded.path);
        self.store(stranded, summary).await.map_err(|error| match error.kind {
            // The node would suggest a grant that opens the folder to the caller.
            Kind::Denied => Error::denied("is private; repeat the command with its holder's token"),
            _ => error,
        })?;
        summary.private_files.extend(is_file.then_some(path));
        Ok(())
    }

    async fn store(&self, stranded: Stranded, summary: &mut Summary) -> Result<()> {
        let content = stranded.content?;
        let mut path = stranded.path.clone();
        let revision = loop {
            match self.present(&path, &content).await? {
                Present::Nothing => break 0,
                Present::Same => {
                    summary.unchanged += 1;
                    return Ok(());
                }
                Present::Other { revision } if revision <= self.after && path == stranded.path => {
                    break revision;
                }
                Present::Other { .. } => path = Stranded::conflict_path(&path),
            }
        };
        match content {
            _ if self.args.dry_run => {}
            StrandedContent::Value(value) => self.put_key(&path, value, revision).await?,
            StrandedContent::File(file) => self.put_file(&text(&path), &file, revision).await?,
        }
        let list = if path == stranded.path { &mut summary.copied } else { &mut summary.conflicts };
        list.push(text(&path));
        Ok(())
    }

    async fn present(&self, path: &[u8], content: &StrandedContent) -> Result<Present> {
        let (key, key_base64) = text_or_base64(path.to_vec());
        let found = self.remote.send(KV_GET, &KvGetInput { key, key_base64 }).await;
        let Some(found) = none_if(&[Kind::NotFound], found)? else { return Ok(Present::Nothing) };
        let is_same = match content {
            StrandedContent::Value(value) => found.value_bytes()? == *value,
            StrandedContent::File(file) => {
                found.capsule_bytes.is_some()
                    && stat(self.remote, &text(path)).await?.capsule.hash.as_ref()
                        == Some(&file.hash)
            }
        };
        Ok(if is_same { Present::Same } else { Present::Other { revision: found.modify } })
    }

    async fn put_key(&self, path: &[u8], value: Vec<u8>, revision: u64) -> Result<()> {
        let (key, key_base64) = text_or_base64(path.to_vec());
        let (value, value_base64) = text_or_base64(value);
        let expected = match revision {
            0 => Expected { absent: Some(true), ..Expected::default() },
            _ => Expected { modify: Some(revision), ..Expected::default() },
        };
        let input = CasInput { key, key_base64, expected, value, value_base64 };
        self.remote.send(KV_CAS, &input).await.map(drop)
    }

    async fn put_file(&self, path: &str, file: &StrandedFile, revision: u64) -> Result<()> {
        let client = &self.remote.client;
        let upload = Upload::new(path, file.is_transformed);
        let mut chunks = file.read();
        // Even an empty file needs one request.
        let mut size =
            send_part(client, &upload, 0, chunks.next().unwrap_or(Ok(Bytes::new()))?).await?;
        for chunk in chunks {
            size = send_part(client, &upload, size, chunk?).await?;
        }
        let Attributes { content_type, metadata, .. } = file.attributes.clone();
        let path = upload.path;
        let upload = upload.name;
        let if_revision = Some(revision);
        let input =
            PutInput { path, upload, size, content_type, metadata, if_revision, sign: false };
        self.remote.transact(CAPSULE_PUT, &input).await.map(drop)
    }
}

fn text(path: &[u8]) -> String {
    String::from_utf8_lossy(path).into_owned()
}

fn copies(Summary { dry_run, copied, conflicts, unchanged, .. }: &Summary, origin: &str) -> String {
    let verb = if *dry_run { "Would copy" } else { "Copied" };
    let count = counted((copied.len() + conflicts.len()) as u64, "path");
    format!("{verb} {count} {origin}. Already in the realm: {unchanged}.")
        + &paragraph(verb, copied)
        + &paragraph(
            "Both sides wrote these, so compare each with the version beside it",
            conflicts,
        )
}

fn shown(summary: &Summary) -> String {
    copies(summary, &format!("written after entry {}", summary.after))
        + &paragraph("NOT copied, so keep the old directory", &summary.failures)
        + &summary.exposed.shown()
        + "\n\nDeletions, readings, grants, rules and the data of programs are not copied. What that side deleted or \
           moved may still be at its old path, even if it was private there. Repeat its changes to roles."
}
