//! `althing restore`: makes this machine the only member of the realm in a backup.

use super::{
    backup::{describe, off_the_reactor, place},
    confirm,
    key::words,
};
use crate::{
    context::Context,
    exit::Outcome,
    output::{counted, fields},
};
use althing_backup::{
    Source,
    archive::{Archive, Backup},
};
use althing_node::{RestoredBackup, restore_backup};
use serde_json::json;
use std::path::Path;

const OLD_RIGHTS: &str = "
If you revoked a token or a grant after the backup, it works again. See `althing token list` and `althing grants`.";

const NEW_KEYS: &str = "
This machine has new keys, so the tokens that only the lost machine took do not work here.

All other tokens, and the old keys, keep their rights. If a stranger may have them, end them:
  althing key revoke founder
  althing grants                 a key with */* and no name is the `local` of a lost machine
  althing key revoke KEY
  althing token list
  althing token revoke NAME      for each token but `local`, which is this machine's
  althing keys rotate";

/// Bring a realm back from a backup, on this machine or on a new one
#[derive(Debug, clap::Args)]
#[command(after_help = "\
The command verifies the state and the chains of the log. Then this machine is the only member of
the realm, and you may do everything here. The other members must join anew.

On a new machine, restore into an empty data directory. An existing data directory keeps its
settings, keys and callers. Stop its node first. Its old realm is moved aside.

Examples:
  althing restore /mnt/usb/althing/
  althing restore /mnt/usb/althing/ --words words.txt --dry-run
  althing restore s3://house/althing --id 17")]
pub(crate) struct Args {
    /// FILE, FOLDER or s3://BUCKET/FOLDER
    place: String,
    /// The backup, as `althing backup PLACE --list` names it [default: the newest]
    #[arg(long)]
    id: Option<String>,
    /// File with the words of the recovery key, or - for stdin [default: ask]
    #[arg(long, value_name = "FILE")]
    words: Option<String>,
    /// Only read and verify the backup; change nothing
    #[arg(long)]
    dry_run: bool,
    /// Do not ask before the realm of an existing data directory is replaced
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(context: &Context, args: Args) -> Outcome {
    let (data, place) = (context.data()?, place(context, Some(&args.place))?);
    let (at, id, is_dry_run) = (place.clone(), args.id, args.dry_run);
    let backup = off_the_reactor(move || Archive::open(&at)?.find(id.as_deref())).await?;
    if data.join("realm").exists() && !is_dry_run && !args.yes {
        let (data, index) = (data.display(), backup.header.index);
        let question = format!("Replace the realm in {data} by the backup of entry {index}?");
        confirm(&question, "--yes")?;
    }
    let needs_words = backup.recipient.is_some();
    let key = needs_words.then(|| words::read(args.words.as_deref())).transpose()?;
    let (at, opened, dir) = (place.clone(), backup.clone(), data.clone());
    let restore =
        move || restore_backup(&dir, Source::open(&at, opened, key.as_ref())?, is_dry_run);
    let restored = off_the_reactor(restore).await?;
    let warnings = warnings(&backup, &restored);
    warnings.iter().for_each(|text| context.out.note(text));
    let unpacked = &restored.unpacked;
    let document = json!({
        "backup": backup, "verified": unpacked.verified, "images": unpacked.images,
        "chunks": unpacked.chunks, "member": unpacked.recovered.member,
        "former_members": Vec::from_iter(unpacked.recovered.former.iter().map(|member| member.id)),
        "line": unpacked.recovered.line,
        "previous": restored.previous, "dry_run": is_dry_run, "warnings": warnings,
    });
    context.out.show(&document, || {
        let mut lines = describe(&place.to_string(), &backup);
        lines.extend(outcome(&restored));
        format!("{}\n\n{}", fields(&lines), next_steps(&restored, &data, is_dry_run))
    })
}

fn outcome(restored: &RestoredBackup) -> Vec<(&'static str, String)> {
    let (unpacked, verified) = (&restored.unpacked, &restored.unpacked.verified);
    let signatures = counted(verified.signatures, "signature");
    let mut lines = vec![
        ("verified", format!("the state hash, both chains and {signatures}")),
        (
            "holds",
            format!("{}, {}", counted(unpacked.images, "image"), counted(unpacked.chunks, "chunk")),
        ),
    ];
    lines.extend(
        restored.previous.iter().map(|to| ("before", format!("moved to {}", to.display()))),
    );
    lines
}

fn warnings(backup: &Backup, restored: &RestoredBackup) -> Vec<String> {
    let mut all = [&restored.unpacked.gaps[..], &restored.notes].concat();
    if !backup.header.capsules {
        all.push(
            "the backup holds no bytes of capsules, so a capsule opens only if its chunks are in the folder \
             capsules of the data directory"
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
        return "The backup can be restored. This was a dry run, so nothing was changed.".into();
    }
    let recovered = &restored.unpacked.recovered;
    let mut text = format!("Start the node: {}", althing_client::start_command(data));
    let others = recovered.former.iter().filter(|former| former.id != recovered.member).count();
    if others > 0 {
        text += &format!(
            "\nThe realm has lost {}. To let a machine join anew, run `althing invite` here.",
            counted(others as u64, "other member")
        );
    }
    text += OLD_RIGHTS;
    if recovered.is_elsewhere {
        text += NEW_KEYS;
    }
    text
}
