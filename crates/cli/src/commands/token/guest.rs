//! The token of a guest: its chosen files, and the positions in them.

use super::New;
use crate::prelude::*;
use althing_capsules::{
    api::{SHARE_CHECK, ShareCheckInput},
    share::{Link, Positions},
};
use althing_operations::{
    presets::{self, GUEST},
    text::shell_word,
};
use althing_protocol::v1::Grant;

/// The check reads the files, and a large folder must not hold up its token.
const CHECKED_PAGES_MAX: usize = 3;

pub(super) fn check_flags(args: &New) -> Result<()> {
    if args.role.as_deref() == Some(GUEST) || (!args.positions && args.only.is_empty()) {
        return Ok(());
    }
    Err(Error::invalid(
        "--positions and --only: are for guests; add --role guest, or leave them out",
    ))
}

fn chosen(args: &New) -> Option<&[String]> {
    Some(args.only.as_slice()).filter(|paths| !paths.is_empty())
}

/// The guest's grants, in a realm that has the grants `existing`.
pub(super) fn grants(
    args: &New,
    folder: &str,
    existing: &[(u64, Grant)],
    now_us: u64,
) -> Result<Vec<Grant>> {
    let positions = if args.positions { Positions::Shown } else { Positions::Hidden };
    let link = Link::new(folder, chosen(args))?;
    link.grants(positions, |path| presets::copies(existing, GUEST, path, now_us))
}

/// Tells the owner what happens to positions, and which files the guest cannot open.
pub(super) async fn notes(remote: &Remote, args: &New, folder: &str) -> Vec<String> {
    if args.positions {
        return vec!["the guest sees where photos and videos were taken".into()];
    }
    match withheld(remote, args, folder).await {
        Ok(mut notes) => {
            notes.insert(
                0,
                "the guest gets files without GPS positions; --positions includes them".into(),
            );
            notes
        }
        Err(error) if error.kind == Kind::NotFound => {
            vec!["this node is too old to remove GPS positions, so the guest sees them".into()]
        }
        Err(error) => vec![format!("the files were not checked for positions: {}", error.message)],
    }
}

async fn withheld(remote: &Remote, args: &New, folder: &str) -> Result<Vec<String>> {
    let paths = chosen(args).map(<[String]>::to_vec);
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
