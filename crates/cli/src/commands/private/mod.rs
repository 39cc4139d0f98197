//! `althing private`: manages private folders, where grants on parent folders do not apply.

mod elsewhere;
mod reservation;
pub(super) mod slips;

pub(super) use reservation::{keep, refuse_reservation, reserve};

use super::{access, doubts, grant, names::Names, token::guest};
use crate::prelude::*;
use althing_node::{
    api::{
        FolderChanged, HolderInput, HoldersInput, OpenInput, PRIVATE_ADD, PRIVATE_LIST,
        PRIVATE_OPEN, PRIVATE_REMOVE, PrivateList,
    },
    opener,
};
use althing_operations::text::shell_word;
use althing_protocol::{Cause, SYS, v1::Grant};
use std::collections::BTreeSet;

/// Limit a folder to its holders, or open it again
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
A private folder stays closed when a holder's token ends or is revoked.

Examples:
  althing private add /home/ann ann ann-laptop
  althing private add /papers role:parents
  althing private open /papers")]
pub(crate) enum Command {
    /// Make a folder private, or add holders; lists everybody who can still read it
    Add {
        /// The folder
        path: String,
        /// A token or a key by its name, or role:NAME. A holder may read and change all files, also in the trash
        #[arg(required = true)]
        holders: Vec<String>,
    },
    /// Remove one holder from a folder; the folder stays private
    Remove {
        /// The folder
        path: String,
        /// The holder, as `althing private list` shows it
        holder: String,
    },
    /// List the private folders and their holders
    List,
    /// Let grants on parent folders apply again
    Open {
        /// The folder
        path: String,
    },
}

impl Command {
    /// The command as one would type it.
    fn line(&self) -> String {
        match self {
            Self::Add { path, holders } => {
                let holders = Vec::from_iter(holders.iter().map(|holder| shell_word(holder)));
                format!("althing private add {} {}", shell_word(path), holders.join(" "))
            }
            Self::Remove { path, holder } => {
                format!("althing private remove {} {}", shell_word(path), shell_word(holder))
            }
            Self::List => "althing private list".into(),
            Self::Open { path } => opener(path),
        }
    }
}

/// Replaces the usual advice, to grant what is missing, which here would make the caller an owner.
fn refer_to_owner(error: Error, line: &str) -> Error {
    if !error.is(Cause::MissingGrant) {
        return error;
    }
    error.reworded(format!(
        "private folders: only an owner manages them; ask an owner to run: {line}"
    ))
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    let line = command.line();
    let refer = |error| refer_to_owner(error, &line);
    let names = Names::of(&remote).await;
    let sign = remote.signs();
    let folder = match command {
        Command::List => {
            let folders = remote.send(PRIVATE_LIST, &Nothing {}).await.map_err(refer)?;
            return list(context, &names, folders);
        }
        Command::Add { path, holders } => add(&remote, &names, path, &holders).await,
        Command::Remove { path, holder: typed } => {
            let holder = grant::subject(&names, &typed)?;
            let input = HolderInput { path, holder, sign };
            let removed = remote.send(PRIVATE_REMOVE, &input).await;
            removed.map_err(|error| error.reworded(error.message.replace(&input.holder, &typed)))
        }
        Command::Open { path } => remote.send(PRIVATE_OPEN, &OpenInput { path, sign }).await,
    };
    let FolderChanged { path, changed } = folder.map_err(refer)?;
    let mut notes = remote.sign(changed).await.map_err(refer)?.notes;
    notes.push(access::readers(&remote, &names, &path).await);
    context.out.show(&json!({ "path": path, "notes": notes }), || notes.join("\n"))
}

async fn add(
    remote: &Remote,
    names: &Names,
    path: String,
    typed: &[String],
) -> Result<FolderChanged> {
    let holders = typed.iter().map(|it| grant::subject(names, it)).collect::<Result<_>>()?;
    // A plan gives the stored spelling. The files are looked at first, because afterwards the caller may not see them.
    let input = HoldersInput { path, holders, sign: true };
    let path = remote.send(PRIVATE_ADD, &input).await?.path;
    let mut notes = Vec::from_iter(typed.iter().filter_map(|it| doubts::of_subject(names, it)));
    notes.extend(doubts::of_private_readings(&path));
    notes.extend(guest::empty_paths(remote, &path, None).await);
    notes.extend(elsewhere::notes(remote, &path, elsewhere::Hiding::InPlace).await);
    let mut folder =
        remote.send(PRIVATE_ADD, &HoldersInput { sign: remote.signs(), ..input }).await?;
    folder.changed.notes.extend(notes);
    Ok(folder)
}

fn reserves_reads(grant: &Grant) -> bool {
    grant.is_for(SYS, "get") || grant.is_for(SYS, "list")
}

fn list(context: &Context, names: &Names, mut list: PrivateList) -> Outcome {
    for folder in &mut list.folders {
        folder.holders = folder.holders.iter().map(|it| grant::named(names, it)).collect();
    }
    let joined = |all: &BTreeSet<String>| Vec::from_iter(all.iter().cloned()).join(", ");
    context.out.show(&json!(list), || {
        Columns::of(list.folders.iter())
            .column("PATH", |folder| &folder.path)
            .column("HOLDERS", |it| {
                if it.holders.is_empty() { "nobody".into() } else { joined(&it.holders) }
            })
            .column("CLOSED FOR", |folder| joined(&folder.closed))
            .column("OPENS", |folder| folder.opens_us.map_or_else(|| "never".into(), time))
            .or("no private folders")
    })
}
