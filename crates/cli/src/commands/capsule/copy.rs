//! `althing capsule cp` and `mv`.

use super::{
    batch::{Batch, Done, naming},
    select::{Item, Selected, folder, placed, select},
};
use crate::{context::Context, exit::Outcome};
use althing_protocol::{Error, Result};
use serde_json::json;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A capsule or a folder
    from: String,
    /// The new path, whose capsule is replaced; with a slash at its end, the folder for FROM
    to: String,
}

pub(super) async fn run(context: &Context, args: &Args, operation: &str, verb: &str) -> Outcome {
    // If the new path has another policy, the node may store all bytes anew.
    let remote = context.patient_remote().await?;
    let selected = select(&remote, &args.from).await?;
    let jobs = match &selected {
        Selected::One(item) => vec![(item, placed(&item.path, &args.to))],
        Selected::Folder(from, items) => plan(items, from, &folder(&placed(&args.from, &args.to)))?,
    };
    let batch = Batch::new(context.out, Some(jobs.iter().map(|(item, _)| item.size).sum()));
    let all = batch.run(verb, jobs, async |(item, to), _| {
        let index = remote.change(operation, json!({ "from": item.path, "to": to })).await;
        let index = index.map_err(|error| naming(&item.path, error))?;
        Ok(Done { bytes: item.size, index })
    });
    all.await
}

/// Each capsule of the folder `from`, with its path in the folder `to`.
fn plan<'a>(items: &'a [Item], from: &str, to: &str) -> Result<Vec<(&'a Item, String)>> {
    let mut jobs = Vec::new();
    for item in items {
        let new = item.path.replacen(from, to, 1);
        if items.binary_search_by(|other| other.path.cmp(&new)).is_ok() {
            return Err(Error::invalid(format!(
                "capsule {new:?}: is a source, and would be replaced; choose another folder than {to}"
            )));
        }
        // The root has no mark.
        if new != "/" {
            jobs.push((item, new));
        }
    }
    Ok(jobs)
}
