//! `althing file`: files of any size in the realm.

use crate::prelude::*;

pub(super) mod batch;
mod copy;
mod corrections;
mod departure;
mod explain;
pub(super) mod get;
mod health;
mod hide;
pub(super) mod list;
pub(super) mod put;
pub(super) mod remove;
pub(super) mod rename;
pub(super) mod select;
pub(super) mod sink;
mod snapshot;
mod source;
mod steps;
mod store;
pub(super) mod trash;
mod twins;
pub(super) mod users;

pub(super) use departure::hand_over;
pub(super) use put::pair;
pub(crate) use source::{send_file, send_part, upload};

/// Store files of any size in the realm: encrypted, and copied to other machines
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
If a target ends with a slash, each source keeps its name below the target. If a source ends with a
slash, it stands for the content of that folder.

Examples:
  althing file put photo.jpg /photos/
  althing file put Documents /backup/
  althing file list /photos
  althing file get /photos/photo.jpg copy.jpg
  althing file mv /photos/photo.jpg /best/
  althing file undelete /photos")]
pub(crate) enum Command {
    Put(put::Args),
    Get(get::Args),
    /// Describe a file, and list its paths
    Stat {
        /// Path or UUID of the file
        path: String,
    },
    /// Show where a file is stored and why, and repeat that decision; exit code 1 if it differs
    Explain {
        /// Path or UUID of the file
        path: String,
    },
    #[command(visible_alias = "ls")]
    List(list::Args),
    /// Give a file, or all files in a folder, an additional path; a file already there goes to the trash
    Cp(copy::Args),
    /// Move a file or a folder
    Mv(rename::MoveArgs),
    Rm(remove::Args),
    Hide(hide::Hide),
    Unhide(hide::Unhide),
    /// List the current and earlier versions of a file
    Versions {
        /// The path
        path: String,
    },
    // Without the alias, clap suggests "remove" for `restore`.
    #[command(alias = "restore")]
    Undelete(trash::Undelete),
    EmptyTrash(trash::Empty),
    #[command(subcommand)]
    Snapshot(snapshot::Command),
    Health(health::Args),
    /// Show which machines store files, and how complete their copies are
    Status,
    /// Read the chunks on all machines, and replace damaged ones; exit code 1 if damage remains
    Verify {
        /// A file or a folder
        #[arg(default_value = "/")]
        path: String,
    },
    /// Delete the chunks that are no longer used by any file, the trash or a snapshot
    Gc,
    /// List the names that exist in two Unicode forms, and how to merge them
    Twins,
}

pub(crate) async fn run(context: &Context, command: Command) -> Outcome {
    match command {
        Command::Put(args) => put::run(context, &args).await,
        Command::Get(args) => get::run(context, &args).await,
        Command::Stat { path } => list::stat(context, &path).await,
        Command::Explain { path } => explain::run(context, &path).await,
        Command::List(args) if args.deleted => trash::list(context, &args).await,
        Command::List(args) => list::run(context, args).await,
        Command::Cp(args) => copy::run(context, &args).await,
        Command::Mv(args) => rename::run(context, &args).await,
        Command::Rm(args) => remove::run(context, &args).await,
        Command::Hide(args) => hide::hide(context, &args).await,
        Command::Unhide(args) => hide::unhide(context, &args).await,
        Command::Versions { path } => trash::versions(context, &path).await,
        Command::Undelete(args) => trash::undelete(context, &args).await,
        Command::EmptyTrash(args) => trash::empty(context, &args).await,
        Command::Snapshot(command) => snapshot::run(context, command).await,
        Command::Health(args) => health::run(context, &args).await,
        Command::Status => store::status(context).await,
        Command::Verify { path } => store::verify(context, &path).await,
        Command::Twins => twins::run(context).await,
        Command::Gc => store::collect(context).await,
    }
}
