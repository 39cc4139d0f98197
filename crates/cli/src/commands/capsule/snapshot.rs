//! `althing file snapshot`.

use crate::{commands::confirm, prelude::*, values};
use althing_capsules::api::{
    FOLDER_REMOVE_SNAPSHOT, FOLDER_SCHEDULE_SNAPSHOTS, FOLDER_SNAPSHOT, FOLDER_SNAPSHOTS,
    FolderSnapshot, SnapshotListInput, SnapshotRemoveInput, SnapshotSchedule,
    SnapshotScheduleInput, SnapshotTakeInput,
};
use std::time::{Duration, SystemTime};

/// Manage snapshots of a folder, without moving the folder
#[derive(Debug, clap::Subcommand)]
#[command(after_help = "\
Examples:
  althing file snapshot take /photos monday
  althing file snapshot schedule /photos --every 7d --keep 52
  althing file list /photos --deleted --snapshot monday
  althing file undelete /photos/a.jpg --snapshot monday")]
pub(crate) enum Command {
    /// Take a snapshot; no data is copied
    Take {
        /// The folder
        folder: String,
        /// The name of the snapshot [default: the time]
        name: Option<String>,
    },
    /// Take snapshots of a folder regularly
    Schedule {
        /// The folder
        folder: String,
        /// The time between two snapshots, like 1d
        #[arg(long, value_name = "TIME", value_parser = values::duration, required_unless_present = "off")]
        every: Option<Duration>,
        /// Keep this many of the schedule's snapshots [default: as before, or 30]
        #[arg(long, value_name = "COUNT")]
        keep: Option<usize>,
        /// Stop the schedule; keeps its snapshots
        #[arg(long, conflicts_with_all = ["every", "keep"])]
        off: bool,
    },
    /// List the snapshots and the schedules
    #[command(visible_alias = "ls")]
    List {
        /// Only those that concern this file or folder
        #[arg(default_value = "/")]
        path: String,
    },
    /// Remove a snapshot, and the old versions that only it keeps; asks first
    Rm {
        /// The folder
        folder: String,
        /// The name of the snapshot
        name: String,
        /// Do not ask
        #[arg(long)]
        yes: bool,
    },
}

pub(super) async fn run(context: &Context, command: Command) -> Outcome {
    let remote = context.remote().await?;
    let (document, done) = match command {
        Command::List { path } => return list(&remote, &path).await,
        Command::Take { folder, name } => {
            let name = name.unwrap_or_else(|| {
                humantime::format_rfc3339_seconds(SystemTime::now()).to_string()
            });
            let done = format!("took the snapshot {name} of {folder}");
            let input = SnapshotTakeInput { folder, name: Some(name), sign: false };
            let index = remote.transact(FOLDER_SNAPSHOT, &input).await?;
            (json!({ "folder": input.folder, "name": input.name, "index": index }), done)
        }
        Command::Schedule { folder, every, keep, off } => {
            let done = format!("{} the schedule of {folder}", if off { "ended" } else { "set" });
            let every_seconds = every.map(|it| it.as_secs());
            let input = SnapshotScheduleInput { folder, every_seconds, keep, sign: false };
            let index = remote.transact(FOLDER_SCHEDULE_SNAPSHOTS, &input).await?;
            let document = json!({
                "folder": input.folder, "every_seconds": every_seconds, "keep": keep, "index": index,
            });
            (document, done)
        }
        Command::Rm { folder, name, yes } => {
            confirm(yes, &format!("Remove the snapshot {name:?} of {folder:?} permanently?"))?;
            let done = format!("removed the snapshot {name} of {folder}");
            let input = SnapshotRemoveInput { folder, name, sign: false };
            let index = remote.transact(FOLDER_REMOVE_SNAPSHOT, &input).await?;
            (json!({ "folder": input.folder, "name": input.name, "index": index }), done)
        }
    };
    context.out.show(&document, || printable(&done).into_owned())
}

async fn list(remote: &Remote, path: &str) -> Outcome {
    let all = remote.send(FOLDER_SNAPSHOTS, &SnapshotListInput { path: path.into() }).await?;
    remote.out.show(&all, || {
        let row = |it: &FolderSnapshot| vec![it.folder.clone(), it.name.clone(), time(it.time_us)];
        let line = |SnapshotSchedule { folder, every_seconds, keep }: &SnapshotSchedule| {
            let every = output::duration(*every_seconds);
            format!("\n{}: a snapshot every {every}; the last {keep} are kept", printable(folder))
        };
        let none = "no snapshots; `althing file snapshot take FOLDER` takes one";
        table(&["FOLDER", "NAME", "TAKEN"], all.snapshots.iter().map(row), none)
            + &String::from_iter(all.schedules.iter().map(line))
    })
}
