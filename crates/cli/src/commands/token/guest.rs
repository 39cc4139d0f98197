//! Guest tokens: which files they share, and whether GPS positions are visible.

use super::New;
use crate::{
    commands::capsule::select::{is_folder, stat},
    prelude::*,
};
use althing_capsules::api::{SHARE_CHECK, ShareCheckInput};
use althing_node::api::realm::{ACCESS_KEY, KeyInput};
use althing_operations::{presets::GUEST, text::shell_word};
use althing_protocol::{SYS, v1::Grant};

/// Limit on pages of files to check, so that a large folder does not delay token creation.
const CHECKED_PAGES_MAX: usize = 3;

pub(super) fn check_flags(args: &New) -> Result<()> {
    if args.role.as_deref() == Some(GUEST) || (!args.positions && args.only.is_empty()) {
        return Ok(());
    }
    Err(Error::invalid(
        "--positions and --only: are for guests; add --role guest, or leave them out",
    ))
}

/// Fails early if the caller cannot create a guest token. The node's own errors would suggest one grant after another,
/// including one that exposes every private folder.
pub(super) async fn check_may_share(remote: &Remote, args: &New) -> Result<()> {
    if args.role.as_deref() != Some(GUEST) || remote.signs() {
        return Ok(());
    }
    let Ok(access) = remote.send(ACCESS_KEY, &KeyInput { key: None }).await else { return Ok(()) };
    let may_grant = access.grants.into_iter().any(|shown| {
        Grant { program: shown.program, method: shown.method, ..Grant::default() }
            .is_for(SYS, "grant")
    });
    may_grant.then_some(()).ok_or_else(|| {
        Error::denied(
            "guest: making a token requires sys/grant, with which a token can give itself any right; ask an \
             owner to run this command, or use `althing share new`",
        )
    })
}

pub(super) fn chosen(args: &New) -> Option<&[String]> {
    Some(args.only.as_slice()).filter(|paths| !paths.is_empty())
}

/// Warns about paths that have no files, which usually means a typo.
pub(in crate::commands) async fn empty_paths(
    remote: &Remote,
    folder: &str,
    chosen: Option<&[String]>,
) -> Vec<String> {
    let mut notes = Vec::new();
    for path in chosen.unwrap_or(&[folder.to_owned()]) {
        if stat(remote, path).await.is_err() && is_folder(remote, path).await == Some(false) {
            notes.push(format!(
                "{} has no files yet; check its spelling and its capitals",
                printable(path)
            ));
        }
    }
    notes
}

/// Returns notes on how GPS positions are handled and which files the guest cannot open.
pub(in crate::commands) async fn notes(
    remote: &Remote,
    folder: &str,
    chosen: Option<&[String]>,
    positions: bool,
) -> Vec<String> {
    if positions {
        return vec!["the guest sees where photos and videos were taken".into()];
    }
    match withheld(remote, folder, chosen).await {
        Ok(mut notes) => {
            notes.insert(
                0,
                "the guest gets files without GPS positions; --positions includes them".into(),
            );
            notes
        }
        Err(error) => vec![format!("the files were not checked for positions: {}", error.message)],
    }
}

async fn withheld(remote: &Remote, folder: &str, chosen: Option<&[String]>) -> Result<Vec<String>> {
    let paths = chosen.map(<[String]>::to_vec);
    let mut input = ShareCheckInput { path: folder.into(), paths, after: None };
    let mut notes = Vec::new();
    for _ in 0..CHECKED_PAGES_MAX {
        let page = remote.send(SHARE_CHECK, &input).await?;
        for file in page.files {
            let path = printable(&file.path);
            notes.push(format!("the guest cannot open {path}: {}", printable(&file.reason)));
        }
        input.after = page.next;
        if input.after.is_none() {
            return Ok(notes);
        }
    }
    notes.push(format!(
        "there may be more files that the guest cannot open; to check the next ones, run: althing ops call \
         {SHARE_CHECK} {}",
        shell_word(&json!(input).to_string())
    ));
    Ok(notes)
}
