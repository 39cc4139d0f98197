//! The commands for whole datasets and snapshots. Each calls the contract, and needs a grant for its method.

use super::{PROGRAM, volume};
use crate::{commands::confirm, prelude::*};
use althing_node::api::realm::{PROGRAM_QUERY, QueryInput};
use althing_operations::{Op, api::PROGRAM_CALL, sys::CallInput};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

#[derive(Debug, clap::Subcommand)]
pub(super) enum Command {
    /// Take a named snapshot of a dataset
    Snapshot {
        /// Like photos@monday
        #[arg(value_name = "DATASET@NAME", value_parser = snapshot)]
        snapshot: Snapshot,
    },
    /// Make a new dataset with the files of a snapshot
    Clone {
        /// The snapshot
        #[arg(value_name = "DATASET@NAME", value_parser = snapshot)]
        snapshot: Snapshot,
        /// The name of the new dataset
        #[arg(value_parser = volume)]
        dataset: String,
    },
    /// Roll a dataset back to a snapshot; asks first. Keeps all snapshots
    Rollback {
        /// The snapshot
        #[arg(value_name = "DATASET@NAME", value_parser = snapshot)]
        snapshot: Snapshot,
    },
    /// List the files that were added (+), removed (-) or changed (M) since a snapshot
    Diff {
        /// The snapshot
        #[arg(value_name = "DATASET@NAME", value_parser = snapshot)]
        from: Snapshot,
        /// Another snapshot, or a dataset [default: the snapshot's dataset]
        #[arg(value_parser = volume)]
        to: Option<String>,
    },
    /// Remove a snapshot or a dataset; asks first. Files not used elsewhere go to the trash
    Destroy {
        /// Like photos or photos@monday
        #[arg(value_parser = volume)]
        name: String,
        /// Remove the snapshots of the dataset too
        #[arg(short, long)]
        recursive: bool,
    },
}

#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    /// The full name, e.g. `photos@monday`.
    full: String,
    dataset: String,
    name: String,
}

fn snapshot(text: &str) -> Result<Snapshot, String> {
    let full = volume(text)?;
    let (dataset, name) =
        full.split_once('@').ok_or("expected DATASET@NAME, like photos@monday")?;
    Ok(Snapshot { dataset: dataset.to_owned(), name: name.to_owned(), full })
}

/// A dataset or a snapshot, as the contract describes it.
#[derive(Serialize, Deserialize)]
struct Volume {
    name: String,
    files: u64,
    bytes: u64,
    created_us: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    origin: Option<String>,
}

#[derive(Serialize, Deserialize)]
struct Difference {
    name: String,
    change: String,
}

#[derive(Deserialize)]
struct Page<T> {
    items: Vec<T>,
    next: Option<String>,
}

#[derive(Deserialize)]
struct Freeing {
    freeing: bool,
}

pub(super) async fn run(remote: &Remote, command: Command, yes: bool) -> Outcome {
    let made = |volume: Volume| {
        let Volume { name, files, bytes, .. } = &volume;
        let line = || format!("{}: {}, {}", printable(name), counted(*files, "file"), size(*bytes));
        remote.out.show(&volume, line)
    };
    match command {
        Command::Snapshot { snapshot: Snapshot { dataset, name, .. } } => {
            made(call(remote, "snapshot", json!({ "dataset": dataset, "name": name })).await?)
        }
        Command::Clone { snapshot, dataset } => made(
            call(remote, "clone", json!({ "snapshot": snapshot.full, "dataset": dataset })).await?,
        ),
        Command::Rollback { snapshot: Snapshot { full, dataset, .. } } => {
            confirm(yes, &format!("Drop all changes of {dataset:?} since {full:?}?"))?;
            free(remote, call(remote, "rollback", json!({ "snapshot": full })).await?).await?;
            remote.out.show(&json!({ "rolled_back": full }), || format!("rolled back to {full}"))
        }
        Command::Diff { from, to } => diff(remote, &from.full, &to.unwrap_or(from.dataset)).await,
        Command::Destroy { name, recursive } => destroy(remote, name, recursive, yes).await,
    }
}

pub(super) async fn list(remote: &Remote) -> Outcome {
    let mut volumes = Vec::new();
    for dataset in all::<Volume>(remote, "datasets", json!({})).await? {
        let snapshots = snapshots(remote, &dataset.name).await?;
        volumes.extend([dataset].into_iter().chain(snapshots));
    }
    remote.out.show(&json!({ "items": volumes }), || {
        let row = |Volume { name, files, bytes, created_us, origin }: &Volume| {
            let origin = origin.clone().unwrap_or_default();
            vec![name.clone(), number(*files), size(*bytes), time(*created_us), origin]
        };
        let none = "no datasets; `althing zfs put` and `althing zfs adopt` make one";
        table(&["NAME", "FILES", "SIZE", "CREATED", "CLONE OF"], volumes.iter().map(row), none)
    })
}

/// Lists the snapshots of `dataset`, oldest first.
async fn snapshots(remote: &Remote, dataset: &str) -> Result<Vec<Volume>> {
    let mut snapshots: Vec<Volume> =
        all(remote, "snapshots", json!({ "dataset": dataset })).await?;
    snapshots.sort_by_key(|snapshot| snapshot.created_us);
    Ok(snapshots)
}

async fn diff(remote: &Remote, from: &str, to: &str) -> Outcome {
    let items: Vec<Difference> = all(remote, "diff", json!({ "from": from, "to": to })).await?;
    remote.out.show(&json!({ "items": items }), || {
        let line = |Difference { name, change }: &Difference| {
            let sign = match change.as_str() {
                "added" => '+',
                "removed" => '-',
                _ => 'M',
            };
            format!("{sign} {}", printable(if name.is_empty() { "/" } else { name }))
        };
        let lines: Vec<_> = items.iter().map(line).collect();
        if lines.is_empty() { "no differences".to_owned() } else { lines.join("\n") }
    })
}

async fn destroy(remote: &Remote, name: String, recursive: bool, yes: bool) -> Outcome {
    let snapshots = if recursive { snapshots(remote, &name).await? } else { Vec::new() };
    let also = match snapshots.len() {
        0 => String::new(),
        count => format!(" and {}", counted(count as u64, "snapshot")),
    };
    confirm(yes, &format!("Destroy {name:?}{also}?"))?;
    let names: Vec<_> = snapshots.iter().map(|snapshot| &snapshot.name).chain([&name]).collect();
    for name in &names {
        free(remote, call(remote, "destroy", json!({ "name": name })).await?).await?;
    }
    remote.out.show(&json!({ "destroyed": names }), || format!("destroyed {name}{also}"))
}

/// Calls the contract until it has released all unreferenced capsules.
async fn free(remote: &Remote, mut left: Freeing) -> Result<()> {
    while left.freeing {
        let Some(next) = none_if(&[Kind::Denied], call(remote, "free", json!({})).await)? else {
            remote.out.note(
                "you lack the grant zfs/free, so the old files are only freed by later writes",
            );
            return Ok(());
        };
        left = next;
    }
    Ok(())
}

async fn call<T: DeserializeOwned>(remote: &Remote, method: &str, args: Value) -> Result<T> {
    let program = PROGRAM.into();
    let method = method.into();
    let input = CallInput { program, method, args: Some(args), ..CallInput::default() };
    let output = remote.send(PROGRAM_CALL, &input).await?.output;
    Op::<(), T>::new(PROGRAM_CALL.name()).decode(&output.into())
}

/// Collects the items from all pages of a query.
async fn all<T: DeserializeOwned>(
    remote: &Remote,
    method: &str,
    mut args: Value,
) -> Result<Vec<T>> {
    let mut items = Vec::new();
    loop {
        let program = PROGRAM.into();
        let method = method.into();
        let input = QueryInput { program, method, args: Some(args.clone()), args_base64: None };
        let output = remote.send(PROGRAM_QUERY, &input).await?.output;
        let page = Op::<(), Page<T>>::new(PROGRAM_QUERY.name()).decode(&output.into())?;
        items.extend(page.items);
        let Some(next) = page.next else { return Ok(items) };
        args["after"] = next.into();
    }
}
