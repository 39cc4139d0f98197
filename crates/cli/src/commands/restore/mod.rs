//! `althing restore`: restores a realm from a backup, with this machine as its only member.

pub(super) mod access;
mod files;

use super::{
    backup::{describe, place, report_damage},
    build::blocking,
    confirm,
    key::words,
};
use crate::prelude::*;
use althing_backup::{
    Source,
    archive::{Archive, Backup, Place},
};
use althing_capsules::{Wanted, is_top_of_disk, path::rooted};
use althing_node::{Purpose, RestoredBackup, check_disk_is_mounted, restore_backup};
use althing_protocol::SecretKey;
use std::io::{IsTerminal as _, stdin};
use std::path::{Path, PathBuf};

const NEW_KEYS: &str = "
This machine has new keys, so the tokens that only the lost machine accepted do not work here.

All other tokens, and the old keys, keep their rights. If a stranger may have them, revoke them:
  althing key revoke founder
  althing grants                 a key with */* and no name is the `local` of a lost machine
  althing key revoke KEY         also ends the links that it made; see `althing share list`
  althing token list
  althing token revoke NAME      for each token but `local`, which is this machine's
  althing realm-keys rotate";

/// Restore a realm or single files from a backup
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command verifies the state and the chains of the log. Then this machine is the only member of
the realm, and you may do everything here. The other members must join again. If they are
still running the realm, the command refuses.

On a new machine, restore into an empty data directory. An existing data directory keeps its
settings, keys and callers. Stop its node first. Its old realm is moved aside.

With --path, the command only writes plain files. It needs no node, and changes no realm.

Examples:
  althing restore /mnt/usb/althing/ --path /docs/tax.pdf --to out/
  althing restore /mnt/usb/althing/
  althing restore /mnt/usb/althing/ --words words.txt --dry-run
  althing restore s3://house/althing --id 17")]
pub(crate) struct Args {
    /// FILE, FOLDER or s3://BUCKET/FOLDER
    place: String,
    /// Backup id from `althing backup PLACE --list` [default: the newest]
    #[arg(long)]
    id: Option<String>,
    /// File with the words of the recovery key, or - for stdin [default: ask]
    #[arg(long, value_name = "FILE")]
    words: Option<String>,
    /// Only read and verify the backup; change nothing
    #[arg(long)]
    dry_run: bool,
    /// Practise: restore into an empty data directory, although the realm is running elsewhere; it never opens
    #[arg(long, conflicts_with = "dry_run")]
    drill: bool,
    /// Do not ask before replacing an existing realm
    #[arg(long)]
    yes: bool,
    /// Restore everything that is intact in a damaged backup, and list the rest
    #[arg(long, conflicts_with = "dry_run")]
    partial: bool,
    /// Restore only this file or folder, as plain files
    #[arg(long, requires = "to", conflicts_with_all = ["dry_run", "partial"])]
    path: Option<String>,
    /// With --path: take the newest deleted or replaced version of each file, from the backup's trash
    #[arg(long, requires = "path")]
    deleted: bool,
    /// With --path: the local folder to write the files to
    #[arg(long, value_name = "DIR", requires = "path")]
    to: Option<PathBuf>,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let place = place(context, Some(&args.place))?;
    let at = place.clone();
    let id = args.id;
    let is_dry_run = args.dry_run;
    let takes_gaps = id.is_some() || args.partial || is_dry_run || args.path.is_some();
    let find = move || {
        let archive = Archive::open(&at)?;
        let backup = archive.find(id.as_deref())?;
        if takes_gaps { Ok(backup) } else { refuse_gaps(&archive, backup) }
    };
    let backup = blocking(find).await?;
    let needs_words = backup.recipient.is_some();
    let key = || needs_words.then(|| words::read(args.words.as_deref())).transpose();
    if let Some((top, to)) = args.path.as_deref().map(rooted).zip(args.to) {
        confirm_disk(context, &to, args.yes)?;
        let wanted = if args.deleted { Wanted::Deleted } else { Wanted::Present };
        let job = files::Job { place, backup, key: key()?, top, wanted, to };
        return files::run(context, job).await;
    }
    let data = context.data()?;
    if !is_dry_run {
        confirm_disk(context, &data, args.yes)?;
    }
    if data.join("realm").exists() && !is_dry_run {
        let data = data.display();
        let index = backup.header.index;
        if !args.yes && stdin().is_terminal() {
            context.out.note(&access::undone(backup.header.time_us));
        }
        let question = format!("Replace the realm in {data} with the backup of entry {index}?");
        confirm(args.yes, &question)?;
    }
    let at = place.clone();
    let opened = backup.clone();
    let dir = data.clone();
    let key = key()?;
    let restore = move || {
        let source = Source::open(&at, opened.clone(), key.as_ref(), args.partial);
        let restored =
            source.and_then(|source| restore_backup(&dir, source, purpose(is_dry_run, args.drill)));
        restored.map_err(|error| with_remedy(error, &at, &opened, key.as_ref()))
    };
    let restored = blocking(restore).await;
    if restored.as_ref().is_err_and(|error| error.kind == Kind::Invalid) {
        report_damage(context, &place).await;
    }
    let restored = restored?;
    let warnings = warnings(&backup, &restored);
    warnings.iter().for_each(|text| context.out.note(text));
    let unpacked = &restored.unpacked;
    let document = json!({
        "backup": backup, "verified": unpacked.verified, "images": unpacked.images,
        "chunks": unpacked.chunks, "member": unpacked.recovered.member,
        "former_members": unpacked.recovered.former.iter().map(|member| member.id).collect::<Vec<_>>(),
        "line": unpacked.recovered.line,
        "previous": restored.previous, "dry_run": is_dry_run, "warnings": warnings,
        "lost": unpacked.lost, "access": restored.access,
    });
    context.out.show(&document, || {
        let mut lines = describe(&place.to_string(), &backup);
        lines.extend(outcome(&restored));
        let access = access::report(backup.header.time_us, &restored.access);
        format!("{}\n\n{access}\n\n{}", fields(&lines), next_steps(&restored, &data, is_dry_run))
    })
}

pub(super) fn purpose(is_dry_run: bool, is_drill: bool) -> Purpose {
    match (is_dry_run, is_drill) {
        (true, _) => Purpose::DryRun,
        (_, true) => Purpose::Drill,
        _ => Purpose::Real,
    }
}

/// Guards against filling the system disk when the disk for `target` is not mounted. Prompts for empty folders, which
/// may be mount points.
fn confirm_disk(context: &Context, target: &Path, is_confirmed: bool) -> Outcome {
    let whole = std::path::absolute(target).unwrap_or_default();
    check_disk_is_mounted(&whole)?;
    let existing = whole.ancestors().find_map(|it| it.canonicalize().ok()).unwrap_or_default();
    let is_empty = !whole.exists() && existing.read_dir().is_ok_and(|mut it| it.next().is_none());
    if !is_empty || is_top_of_disk(&existing) {
        return Ok(());
    }
    let remedy = "if you meant a disk, mount it, and restore again";
    context.out.note(&format!("{}: no disk is mounted there; {remedy}", whole.display()));
    // Skip the prompt in scripts, which often restore into an empty temporary folder.
    let is_confirmed = is_confirmed || !stdin().is_terminal();
    confirm(is_confirmed, &format!("Restore to {} anyway?", whole.display()))
}

/// Rejects an incomplete newest backup if a complete older one exists. After a disk failure, the newest lacks exactly
/// the lost files.
fn refuse_gaps(archive: &Archive, newest: Backup) -> Result<Backup, Error> {
    let ids = if newest.gaps > 0 { archive.list()? } else { Vec::new() };
    let mut older = ids.iter().rev().filter_map(|id| archive.find(Some(id)).ok());
    let Some(Backup { id, .. }) = older.find(|it| it.gaps == 0 && it.header.capsules) else {
        return Ok(newest);
    };
    Err(Error::conflict(format!(
        "backup {}: has gaps, so nothing was restored; for the newest complete backup, add --id \
         {id}. To take the one with gaps, add --partial",
        newest.id
    )))
}

/// If the state or log is damaged, suggests the newest backup with both intact, since `--partial` cannot help.
fn with_remedy(error: Error, place: &Place, backup: &Backup, key: Option<&SecretKey>) -> Error {
    let has_state =
        |backup| Source::open(place, backup, key, true).is_ok_and(Source::has_state_and_log);
    if error.kind != Kind::Invalid || has_state(backup.clone()) {
        return error;
    }
    let other = Archive::open(place).ok().and_then(|archive| {
        let ids = archive.list().ok()?.into_iter().rev();
        ids.filter(|id| *id != backup.id).find(|id| archive.find(Some(id)).is_ok_and(has_state))
    });
    let remedy = match other {
        Some(id) => format!(". The newest backup with an intact state is {id}: add --id {id}"),
        None => ", and no other backup there has an intact one. Use another copy".to_owned(),
    };
    Error::invalid(format!(
        "{}. Its state is damaged, so --partial cannot help here{remedy}",
        error.message
    ))
}

fn outcome(restored: &RestoredBackup) -> Vec<(&'static str, String)> {
    let unpacked = &restored.unpacked;
    let verified = &restored.unpacked.verified;
    let signatures = counted(verified.signatures, "signature");
    let holds = [counted(unpacked.images, "image"), counted(unpacked.chunks, "chunk")].join(", ");
    let verified = format!("the state hash, both chains and {signatures}");
    let before =
        restored.previous.iter().map(|to| ("before", format!("moved to {}", to.display())));
    [("verified", verified), ("holds", holds)].into_iter().chain(before).collect()
}

fn warnings(backup: &Backup, restored: &RestoredBackup) -> Vec<String> {
    let mut all = [&restored.unpacked.gaps[..], &restored.notes].concat();
    let lost = restored.unpacked.lost.iter();
    all.extend(lost.map(|path| format!("file {path}: is lost; try an older backup with --path")));
    if !backup.header.capsules {
        all.push(
            "the backup holds no file contents, so a file can be read only if its chunks are in \
             the folder capsules of the data directory"
                .into(),
        );
    }
    let disabled = &restored.unpacked.recovered.disabled;
    if !disabled.is_empty() {
        all.push(format!(
            "these programs lack their image, and are disabled: {}; deploy and enable them",
            disabled.join(", ")
        ));
    }
    all
}

fn next_steps(restored: &RestoredBackup, data: &Path, is_dry_run: bool) -> String {
    if is_dry_run {
        let is_whole = restored.unpacked.gaps.is_empty();
        let state = if is_whole { "can be restored" } else { "has the gaps listed above" };
        return format!("The backup {state}. This was a dry run, so nothing was changed.");
    }
    let recovered = &restored.unpacked.recovered;
    let mut text = format!("Start the node: {}", althing_client::start_command(data));
    if restored.previous.is_some() {
        text += "\nThe newer files of the old realm are kept. `althing salvage --replaced` brings them back.";
    }
    let others = recovered.former.iter().filter(|former| former.id != recovered.member).count();
    if others > 0 {
        text += &format!(
            "\nThe realm has lost {}. To let a machine join again, open the realm and run `althing invite`.",
            counted(others as u64, "other member")
        );
    }
    if recovered.is_elsewhere {
        text += NEW_KEYS;
    }
    text
}
