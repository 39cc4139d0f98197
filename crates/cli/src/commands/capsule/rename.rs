//! `althing file mv`. The node decides what may move.

use super::{
    batch::Batch,
    copy,
    select::{check_is_no_folder, folder, is_folder, placed, stat},
    steps,
    users::left_behind,
};
use crate::{commands::private::slips, prelude::*};
use althing_capsules::{
    api::{FOLDER_SNAPSHOTS, POLICY_LIST, SHARE_LIST, ShareListInput, SnapshotListInput},
    path::composed,
};
use althing_operations::text::shell_word;
use althing_vdfs::api::{
    CheckMoveInput, MoveCheck, MoveInput, Route, VDFS_CHECK_MOVE, VDFS_MOVE_FILES,
};
use std::collections::BTreeSet;

#[derive(Debug, clap::Args)]
pub(crate) struct MoveArgs {
    #[command(flatten)]
    paths: copy::Args,
    /// Replace files that already exist at the new paths
    #[arg(long)]
    replace: bool,
    /// Move a folder even if more people or links then see its files, or it loses its policy
    #[arg(long)]
    widen: bool,
}

pub(super) async fn run(context: &Context, args: &MoveArgs) -> Outcome {
    // Use a long timeout: the node may rewrite the content if the destination has a different policy.
    let remote = context.patient_remote().await?;
    let route = route(&remote, &args.paths).await?;
    let asked = CheckMoveInput { moves: vec![route.clone()] };
    let check = remote.send(VDFS_CHECK_MOVE, &asked).await?;
    // The notes are about the old paths, so they are collected first.
    let mut notes = notes(&remote, &route, &check).await;
    let links = links_within(&remote, &route.from).await.unwrap_or_default();
    let MoveArgs { replace, widen, .. } = *args;
    let step = async |after| {
        let Route { from, to } = route.clone();
        let input = MoveInput { from, to, replace, widen, after, sign: remote.signs() };
        remote.send(VDFS_MOVE_FILES, &input).await
    };
    let batch = Batch::new(context.out, Some(check.bytes));
    let summary = steps::run(&remote, &batch, "the move", step).await?;
    notes.extend(ended_link_notes(&remote, &route, links).await.unwrap_or_default());
    let outcome = batch.finish("moved", &summary, summary.tried());
    if !summary.has_only_failures() {
        notes.iter().for_each(|note| context.out.note(&printable(note)));
    }
    outcome
}

/// Takes `from` for a folder unless a file has that path.
async fn route(remote: &Remote, copy::Args { from, to }: &copy::Args) -> Result<Route> {
    if !from.ends_with('/') {
        match stat(remote, from).await {
            Ok(stat) => {
                let to = placed(&stat.capsule.path, to);
                check_is_no_folder(remote, &to).await?;
                return Ok(Route { from: stat.capsule.path, to });
            }
            Err(error) if error.kind != Kind::NotFound => return Err(error),
            Err(error) if is_folder(remote, from).await.is_none() => return Err(error),
            Err(_) => {}
        }
    }
    Ok(Route { from: folder(from), to: folder(&placed(from, to)) })
}

async fn notes(remote: &Remote, route: &Route, check: &MoveCheck) -> Vec<String> {
    let from = route.from.trim_end_matches('/');
    let to = route.to.trim_end_matches('/');
    let exposure = check.exposure.iter().map(|why| format!("others see more at {to}: {why}"));
    let mut notes = Vec::from_iter(exposure);
    if check.hides {
        notes.extend(slips::of_private_move(remote, from).await);
    } else if route.is_folder() {
        notes.extend(remnant_notes(remote, from).await);
    }
    // Few callers may list the grants.
    if route.is_folder()
        && let Ok(users) = losing_access(remote, route).await
    {
        notes
            .extend(users.iter().map(|it| format!("still uses the old path: {}", it.trim_start())));
    }
    notes
}

/// Names the policy and the snapshots that stay at the old path of `folder`, as far as the caller may list them.
async fn remnant_notes(remote: &Remote, folder: &str) -> Vec<String> {
    let word = shell_word(folder);
    let mut notes = Vec::new();
    let policies = remote.send(POLICY_LIST, &Nothing {}).await;
    if policies.is_ok_and(|all| all.policies.iter().any(|rule| rule.prefix == folder)) {
        notes.push(format!(
            "{folder} keeps its policy for files that still arrive there; if none will: althing policy rm {word}"
        ));
    }
    let listed = remote.send(FOLDER_SNAPSHOTS, &SnapshotListInput { path: folder.into() }).await;
    if listed.is_ok_and(|all| all.snapshots.iter().next().is_some()) {
        notes.push(format!(
            "the snapshots, and the versions that they hold, stay at {folder}; see: althing file snapshot list {word}"
        ));
    }
    notes
}

/// The ids of the links that share the folder `path` or a part of it. Empty for a file.
async fn links_within(remote: &Remote, path: &str) -> Result<BTreeSet<String>> {
    if !path.ends_with('/') {
        return Ok(BTreeSet::new());
    }
    let prefix = composed(path);
    let mut links = remote.send(SHARE_LIST, &ShareListInput { path: path.into() }).await?.links;
    links.retain(|link| {
        !link.has_ended && link.paths.iter().any(|it| composed(it).starts_with(&*prefix))
    });
    Ok(links.into_iter().map(|link| link.id).collect())
}

/// Names those of the old folder's `links` that did not follow it, as after a merge.
async fn ended_link_notes(
    remote: &Remote,
    route: &Route,
    mut links: BTreeSet<String>,
) -> Result<Vec<String>> {
    for path in [&route.to, &route.from] {
        if !links.is_empty() {
            let alive = links_within(remote, path).await?;
            links.retain(|id| !alive.contains(id));
        }
    }
    let note = |id| {
        format!("the link {id} no longer shows the moved files; `althing share new` makes another")
    };
    Ok(links.into_iter().map(note).collect())
}

/// The holders of grants for the old path. Links are not among them, because they follow the folder.
async fn losing_access(remote: &Remote, Route { from, to }: &Route) -> Result<Vec<String>> {
    let links = remote.send(SHARE_LIST, &ShareListInput { path: "/".into() }).await?.links;
    let guests = Vec::from_iter(links.into_iter().filter_map(|link| link.token));
    left_behind(remote, from, to, &guests).await
}
