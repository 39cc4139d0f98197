//! `althing file hide` and `unhide`. The node decides where a file goes.

use super::{
    batch::Batch,
    select::{folder, is_folder, stat},
    steps,
    trash::named,
};
use crate::{commands::private::slips, prelude::*};
use althing_vdfs::api::{HideInput, HideStep, UnhideInput, VDFS_HIDE, VDFS_UNHIDE};

/// Move a file or a folder into the folder `hidden` of your private folder
#[derive(Debug, clap::Args)]
pub(crate) struct Hide {
    /// The path
    path: String,
    /// Which of your private folders [default: the one in /home]
    #[arg(long, value_name = "FOLDER")]
    into: Option<String>,
}

/// Put a hidden file or folder back where it was; others then see it again
#[derive(Debug, clap::Args)]
pub(crate) struct Unhide {
    /// Its present path, like /home/ann/hidden/photos/a.jpg
    path: String,
}

pub(super) async fn hide(context: &Context, args: &Hide) -> Outcome {
    let remote = context.patient_remote().await?;
    let path = as_file_or_folder(&remote, &args.path).await;
    // The notes are about the old paths, so they are collected first.
    let notes = slips::of_hiding(&remote, path.trim_end_matches('/')).await;
    let ask = async |after| {
        let input = HideInput {
            path: path.clone(),
            folder: args.into.clone(),
            after,
            sign: remote.signs(),
        };
        remote.send(VDFS_HIDE, &input).await
    };
    run(&remote, "hid", notes, ask).await
}

pub(super) async fn unhide(context: &Context, args: &Unhide) -> Outcome {
    let remote = context.patient_remote().await?;
    let path = as_file_or_folder(&remote, &args.path).await;
    let ask = async |after| {
        remote
            .send(VDFS_UNHIDE, &UnhideInput { path: path.clone(), after, sign: remote.signs() })
            .await
    };
    run(&remote, "put back", Vec::new(), ask).await
}

/// Adds the slash by which the node knows a folder, unless a file has that path.
async fn as_file_or_folder(remote: &Remote, path: &str) -> String {
    let is_file = stat(remote, path).await.is_ok();
    if !is_file && is_folder(remote, path).await.is_some() { folder(path) } else { path.into() }
}

async fn run(
    remote: &Remote,
    did: &str,
    notes: Vec<String>,
    ask: impl AsyncFn(Option<String>) -> Result<HideStep>,
) -> Outcome {
    let batch = Batch::new(remote.out, None);
    let mut places = Vec::new();
    let step = async |after| {
        let step = ask(after).await?;
        if !step.to.is_empty() && places.last() != Some(&step.to) {
            places.push(step.to);
        }
        Ok(step.moved)
    };
    let summary = steps::run(remote, &batch, "the move", step).await?;
    let outcome = batch.finish(did, &summary, summary.tried());
    if !summary.has_only_failures() {
        remote.out.say(match places.as_slice() {
            [place] => format!("now at {}", printable(place)),
            places => format!("now at{}", named(places, places.len() as u64)),
        })?;
        notes.iter().for_each(|note| remote.out.note(&printable(note)));
    }
    outcome
}
