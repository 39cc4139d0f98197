//! `althing file cp`.

use super::{
    batch::{Batch, Done, naming},
    select::{Item, Selected, check_is_no_folder, folder, placed, select, starting_with, stat},
    steps,
};
use crate::{commands::private::slips, prelude::*};
use althing_capsules::{
    api::{CAPSULE_COPY, CopyInput, FOLDER_COPY},
    moves::CopyFolderInput,
    path::composed,
};
use althing_operations::text::shell_word;
use althing_vdfs::api::{CheckMoveInput, Route, VDFS_CHECK_MOVE};
use std::collections::HashMap;

/// Maximum replaced files that get a note of their own.
const NAMED_MAX: usize = 5;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// A file or a folder
    pub(super) from: String,
    /// The new path; with a trailing slash, the folder to put FROM in
    pub(super) to: String,
}

pub(super) async fn run(context: &Context, args: &Args) -> Outcome {
    // Use a long timeout: the node may rewrite the content if the destination has a different policy.
    let remote = context.patient_remote().await?;
    let selected = select(&remote, &args.from).await?;
    let (jobs, route) = match &selected {
        Selected::One(item) => {
            let to = placed(&item.path, &args.to);
            check_is_no_folder(&remote, &to).await?;
            (vec![(item, to.clone())], Route { from: item.path.clone(), to })
        }
        Selected::Folder(from, items) => {
            let to = folder(&placed(&args.from, &args.to));
            (plan(items, from, &to)?, Route { from: from.clone(), to })
        }
    };
    let mut notes = Vec::from_iter(slips::of_copy(&remote, &route.from, &route.to).await);
    notes.extend(exposure_note(&remote, &route).await);
    let replaced = replaced_paths(&remote, &route, &jobs).await.unwrap_or_default();
    notes.extend(replacement_notes("the copy", &replaced));
    for note in notes {
        context.out.note(&note);
    }
    let batch = Batch::new(context.out, Some(jobs.iter().map(|(item, _)| item.size).sum()));
    if route.is_folder() {
        let step = async |after| {
            let Route { from, to } = route.clone();
            remote
                .send(FOLDER_COPY, &CopyFolderInput { from, to, after, sign: remote.signs() })
                .await
        };
        let summary = steps::run(&remote, &batch, "the copy", step).await?;
        return batch.finish("copied", &summary, summary.tried());
    }
    let all = batch.run("copied", jobs, async |(item, to), _| {
        let input = CopyInput { from: item.path.clone(), to, ..CopyInput::default() };
        let index = remote.transact(CAPSULE_COPY, &input).await;
        Ok(Done { bytes: item.size, index: index.map_err(|error| naming(&item.path, error))? })
    });
    all.await
}

/// A copy gains the same readers as a move. The node answers only a caller who may move the files.
async fn exposure_note(remote: &Remote, route: &Route) -> Option<String> {
    let input = CheckMoveInput { moves: vec![route.clone()] };
    let why = remote.send(VDFS_CHECK_MOVE, &input).await.ok()?.exposure?;
    Some(format!(
        "others see more at {}: {why}; to undo that, delete the copies with `althing file rm`",
        route.to
    ))
}

/// Names the files that `jobs` replace, unless they are known to have the same content.
async fn replaced_paths(
    remote: &Remote,
    route: &Route,
    jobs: &[(&Item, String)],
) -> Result<Vec<String>> {
    let present = if route.is_folder() {
        starting_with(remote, &route.to).await?
    } else {
        vec![Item::from(stat(remote, &route.to).await?.capsule)]
    };
    let sources: HashMap<_, _> =
        jobs.iter().map(|(item, to)| (composed(to.trim_start_matches('/')), *item)).collect();
    let replaced = present.iter().filter(|old| {
        let name = composed(old.path.trim_start_matches('/'));
        let source = sources.get(&*name);
        source.is_some_and(|new| new.hash.is_none() || new.hash != old.hash)
    });
    Ok(replaced.map(|old| old.path.clone()).collect())
}

/// Tells the user which `paths` lose their file to `action`, and how to get it back.
pub(super) fn replacement_notes(action: &str, paths: &[String]) -> Vec<String> {
    let note = |path: &String| {
        format!(
            "{action} replaces a file; unless the trash is off, undo that with: althing file undelete {} --replace",
            shell_word(path)
        )
    };
    let mut notes: Vec<_> = paths.iter().take(NAMED_MAX).map(note).collect();
    if paths.len() > NAMED_MAX {
        notes.push(format!("it replaces {} more", paths.len() - NAMED_MAX));
    }
    notes
}

/// Pairs each capsule in the folder `from` with its destination path in `to`.
fn plan<'a>(items: &'a [Item], from: &str, to: &str) -> Result<Vec<(&'a Item, String)>> {
    let mut jobs = Vec::new();
    for item in items {
        let new = item.path.replacen(from, to, 1);
        if has(items, &new) {
            return Err(Error::invalid(format!(
                "file {new:?}: is one of the sources, and would be replaced; choose a folder other than {to}"
            )));
        }
        // The root has no folder marker.
        if new != "/" {
            jobs.push((item, new));
        }
    }
    Ok(jobs)
}

fn has(sorted: &[Item], path: &str) -> bool {
    sorted.binary_search_by(|item| item.path.as_str().cmp(path)).is_ok()
}
