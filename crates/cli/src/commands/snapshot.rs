//! `althing snapshot`: saves the state to a file, and restores it.

use super::{confirm, recover::paragraph, restore::access};
use crate::prelude::*;
use althing_capsules::path::RESERVED;
use althing_node::{
    Restored,
    api::realm::{Nothing, REALM_STATUS, SNAPSHOT_SAVE, SaveInput},
};
use std::path::{Path, PathBuf};

/// Save the state of a realm to a file, or restore it
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A snapshot holds all keys and values of the realm. It holds no log entries, callers, signing keys
or images. Before you restore a snapshot, stop the node. The node then has the snapshot's state, and
its log begins after the snapshot. The old state and log are moved aside. If several members voted,
this machine becomes the only member, and the others must join again.

On a new machine, restore into an empty data directory. The machine gets new keys, and you may do
everything there. Other callers need new tokens and grants. Programs are disabled until you deploy
and enable them, so keep their .wasm files with the snapshot.

A snapshot holds the records of files, but not their chunks. For a new machine, also keep a copy
of DATA/capsules and a file from `althing realm-keys export`.

Examples:
  althing snapshot save before-upgrade
  althing snapshot restore --dry-run DATA/realm/snapshots/before-upgrade.snapshot")]
pub(crate) enum Command {
    /// Save the running node's state to its snapshot directory
    Save {
        /// Name of the snapshot [default: at-INDEX]
        name: Option<String>,
    },
    /// Replace the state of a stopped node with a snapshot
    Restore(Restore),
}

#[derive(Debug, clap::Args)]
pub(crate) struct Restore {
    /// The snapshot: its file, or the name given to `snapshot save`
    file: PathBuf,
    /// Only check the snapshot; change nothing
    #[arg(long)]
    dry_run: bool,
    /// Practise: restore into an empty data directory, although the realm is running elsewhere
    #[arg(long, conflicts_with = "dry_run")]
    drill: bool,
    /// Do not ask
    #[arg(long)]
    yes: bool,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Save { name } => save(context, name).await,
        Command::Restore(args) => restore(context, args).await,
    }
}

async fn save(context: &Context, name: Option<String>) -> Outcome {
    let remote = context.patient_remote().await?;
    let saved = remote.answer(SNAPSHOT_SAVE, &SaveInput { name }).await?;
    let status = remote.send(REALM_STATUS, &Nothing {}).await;
    if status.is_ok_and(|status| status.voters + status.learners > 1) {
        context.out.note(
            "there are several members, so after `snapshot restore` of this file the other machines \
             must join again; `althing backup` also keeps the log and the files",
        );
    }
    context.out.show(&saved, || {
        let saved = fields(&[
            ("file", saved.path.display().to_string()),
            ("entry", saved.snapshot.index.to_string()),
            ("pairs", output::number(saved.snapshot.pairs)),
            ("state hash", saved.snapshot.state_hash.clone()),
        ]);
        format!(
            "{saved}\n\nThe snapshot holds no programs. Keep their .wasm files with it.\nIt does \
             not hold the contents of your files. Keep a copy of DATA/capsules and a file from \
             `althing realm-keys export`."
        )
    })
}

async fn restore(context: &Context, mut args: Restore) -> Outcome {
    let data = context.data()?;
    let named = data.join(format!("realm/snapshots/{}.snapshot", args.file.display()));
    if !args.file.exists() && named.exists() {
        args.file = named;
    }
    let question = format!("Replace the state in {} with {}?", data.display(), args.file.display());
    confirm(args.yes || args.dry_run, &question)?;
    let purpose = super::restore::purpose(args.dry_run, args.drill);
    let restored = althing_node::restore(&data, &args.file, purpose).await?;
    let document = json!({
        "realm": restored.snapshot.realm, "index": restored.snapshot.index,
        "pairs": restored.snapshot.pairs, "state_hash": restored.snapshot.state_hash,
        "previous": restored.previous, "dry_run": args.dry_run, "elsewhere": restored.is_elsewhere,
        "incomplete": restored.incomplete, "former": restored.former,
        "access": restored.rollback.access,
    });
    context.out.show(&document, || report(&restored, &data, args.dry_run))
}

fn report(restored: &Restored, data: &Path, is_dry_run: bool) -> String {
    let previous = match &restored.previous {
        Some(previous) => format!("moved to {}", previous.display()),
        None if is_dry_run => "untouched: this was a dry run".to_owned(),
        None => "nothing was there".to_owned(),
    };
    let keys = if restored.is_elsewhere {
        "this machine's own, because the snapshot is from another machine. You may do everything here. Other \
         callers need new tokens and grants. Programs without their image are disabled: deploy and \
         enable them"
    } else {
        "callers, keys and images stay"
    };
    let summary = fields(&[
        ("realm", restored.snapshot.realm.clone()),
        ("entry", restored.snapshot.index.to_string()),
        ("pairs", output::number(restored.snapshot.pairs)),
        ("state hash", restored.snapshot.state_hash.clone()),
        ("before", previous),
        ("keys", keys.to_owned()),
    ]);
    let access = access::report(restored.rollback.time_us, &restored.rollback.access);
    summary + "\n\n" + &access + about_members(restored) + &about_capsules(restored, data)
}

fn about_members(restored: &Restored) -> &'static str {
    if restored.former.is_empty() {
        return "";
    }
    "\n\nSeveral members voted. After the restore, this machine is the only member. Stop the other\n\
     machines, and let them join with empty data directories."
}

/// Describes the capsules that are not yet readable after the restore.
fn about_capsules(restored: &Restored, data: &Path) -> String {
    let capsules = counted(restored.incomplete.len() as u64, "file");
    let mut text =
        paragraph(&format!("This machine lacks chunks of {capsules}"), &restored.incomplete);
    if restored.is_elsewhere {
        text += &format!(
            "\n\nIf the realm has files:\n  \
             1. Copy the content of the old machine's DATA/capsules into {}\n  \
             2. Start the node: {}\n  \
             3. althing grant local 'sys/put|delete' --prefix {RESERVED} --exclusive\n  \
             4. althing realm-keys import FILE",
            data.join("capsules").display(),
            althing_client::start_command(data),
        );
    }
    text
}
