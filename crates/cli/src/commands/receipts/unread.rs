//! Reports files that the extension has not processed yet, and why.

use super::{FOLDER, SUMMARY};
use crate::prelude::*;
use althing_extensions::{
    Extension, State,
    api::{EXTENSION_LIST, ListInput},
};
use althing_vdfs::api::{UnreadInput, VDFS_COUNT_UNREAD};

/// The file extensions that are skipped; see `packages/extensions/receipts/src/worker.rs`.
const SKIPPED_EXTENSIONS: [&str; 9] =
    ["json", "txt", "md", "csv", "ini", "db", "tmp", "part", "crdownload"];
const MISSING: &str = "the extension is missing: run `althing extension install receipts`";
const SEE_STATE: &str = "`althing extension list` shows the state of the extension";

/// Prints a note if some files are still unprocessed or the extension is not installed.
pub(super) async fn note(context: &Context, remote: &Remote) -> Result<()> {
    if context.out.json() {
        return Ok(());
    }
    let except = SKIPPED_EXTENSIONS.map(String::from).into();
    let input = UnreadInput { path: FOLDER.into(), namespace: SUMMARY.into(), except };
    let unread = match remote.send(VDFS_COUNT_UNREAD, &input).await {
        // The caller may only have access to the totals.
        Err(error) if error.kind == Kind::Denied => 0,
        found => found?.count,
    };
    if unread > 0 {
        let files = counted(unread, "file");
        let reason = reason(remote).await;
        context.out.note(&format!("{files} not read yet; {reason}"));
    } else if reason(remote).await == MISSING {
        context.out.note(MISSING);
    }
    Ok(())
}

/// Explains why results are missing and how to fix it.
pub(super) async fn reason(remote: &Remote) -> &'static str {
    let Ok(list) = remote.send(EXTENSION_LIST, &ListInput::default()).await else {
        return SEE_STATE;
    };
    let Some(extension) = list.extensions.iter().find(|found| found.name == "receipts") else {
        return MISSING;
    };
    match extension.state {
        State::Disabled => "the extension is disabled: run `althing extension enable receipts`",
        _ if lacks_grants(extension) => {
            "the extension is waiting for its grants: run `althing extension grant receipts`"
        }
        State::Starting | State::Running => "the extension is running: try again soon",
        State::Waiting | State::Failing => SEE_STATE,
    }
}

fn lacks_grants(extension: &Extension) -> bool {
    let active = extension.active.as_ref();
    active.is_none_or(|version| version.requests.iter().any(|request| !request.granted))
}
