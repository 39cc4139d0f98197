//! Operations on shared links.

use super::{on_sys, with};
use crate::{
    Capsules, FolderPath, Found, Selection,
    access::{may, need},
    api,
    limits::PAGE_ITEMS_MAX,
    share::{Link, SHARE, manage},
};
use althing_operations::{Context, Operation, RequiredGrant};
use althing_protocol::{Kind, Result, is_prefix};
use althing_realm::access::Visible;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// Time budget for checking one page of files.
const PAGE_TIME_MAX: Duration = Duration::from_secs(2);

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::SHARE_CHECK,
            "Lists the files that a guest cannot open, because their position cannot be removed. It checks only \
             files that the caller may read.",
            on_sys("list").at("path"),
            |input: &ShareCheckInput| Ok(need("list", &FolderPath::new(&input.path))),
            with(capsules, check),
        ).paths(&["path", "paths"])
        .example(json!({"path": "/photos/"})),
        Operation::local_action(
            api::SHARE_CREATE,
            "Makes a link that follows a folder or chosen files through moves. The caller must be able to read them. \
             sys/grant can replace sys/share.",
            on_sys(SHARE).at("folder"),
            // Each path is checked, since chosen files need no grant for their folder.
            |_: &ShareCreateInput| Ok(None::<RequiredGrant>),
            with(capsules, manage::create),
        ).paths(&["folder", "paths"])
        .example(json!({"folder": "/photos/summer", "ttl_seconds": 3600})),
        Operation::query(
            api::SHARE_LIST,
            "Lists the links that show a folder or something in it.",
            on_sys("list").at("path"),
            |input: &ShareListInput| Ok(need("list", &FolderPath::new(&input.path))),
            with(capsules, manage::list),
        ).paths(&["path"])
        .example(json!({"path": "/photos/"})),
        Operation::local_action(
            api::SHARE_REVOKE,
            "Ends a link. Its creator needs no grant.",
            on_sys("revoke"),
            |_: &ShareRevokeInput| Ok(None::<RequiredGrant>),
            with(capsules, manage::revoke),
        )
        .example(json!({"id": "3f9a01c4b7e2"})),
    ]
}

/// What a new link shares.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareCreateInput {
    /// The folder, including its subfolders and the files that are added later.
    pub folder: String,
    /// Shares only these files and subfolders, up to 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub paths: Option<Vec<String>>,
    /// Whether the guest sees where photos and videos were taken.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub positions: bool,
    /// The link expires after this time. Default: never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ttl_seconds: Option<u32>,
}

/// A new link.
#[derive(Serialize, Deserialize, JsonSchema)]
pub struct NewLink {
    /// Identifies the link. It is not secret.
    pub id: String,
    /// The guest's token, which is shown only once. The page accepts it as `/#token=TOKEN`.
    pub token: String,
}

/// The folder whose links to list.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareListInput {
    /// The folder. `/` also lists all other links that the caller may revoke.
    pub path: String,
}

/// The links of a folder.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SharedLinks {
    /// The links, sorted by their first path. Empty for a guest.
    pub links: Vec<SharedLink>,
}

/// A link, without its secret.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SharedLink {
    /// Identifies the link.
    pub id: String,
    /// What it shows in or around the folder, as far as the caller may list that. Folders end with a slash.
    pub paths: Visible<String>,
    /// If it has ended, what it showed last, as far as the caller may read those paths.
    #[serde(default, skip_serializing_if = "is_empty")]
    pub former_paths: Visible<String>,
    /// Whether it shows nothing any more.
    pub has_ended: bool,
    /// Whether `former_paths` still exist, and would be shown again if its creator were allowed to share them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub needs_permission: bool,
    /// Whether the guest sees where photos and videos were taken.
    pub positions: bool,
    /// When it expires, in microseconds since the Unix epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ends_us: Option<u64>,
    /// The name of its creator, if that is a realm-wide token.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator: Option<String>,
    /// The key of its creator, if the caller may revoke the link. Revoking that key ends it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub creator_key: Option<String>,
    /// If it is a guest token that the caller may revoke, its name for `action:token.revoke.v1`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token: Option<String>,
    /// Whether the caller may revoke it.
    pub may_revoke: bool,
}

fn is_empty(paths: &Visible<String>) -> bool {
    paths.is_empty()
}

/// The link to end.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareRevokeInput {
    /// Its id.
    pub id: String,
}

/// The files that a link would share.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareCheckInput {
    /// The folder to check, including subfolders.
    pub path: String,
    /// Restricts the check to these files and subfolders, up to 200.
    pub paths: Option<Vec<String>>,
    /// The `next` value of the previous page.
    pub after: Option<String>,
}

/// One page of files whose location metadata cannot be removed.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldFiles {
    /// The files, sorted by path.
    pub files: Vec<WithheldFile>,
    /// The `after` value for the next page, if any. May be set even if this page is empty.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A file that is withheld from share links that hide locations.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldFile {
    /// The file's path.
    pub path: String,
    /// The reason, like `the video has a GPS track`.
    pub reason: String,
}

async fn check(
    capsules: Arc<Capsules>,
    context: Context,
    input: ShareCheckInput,
) -> Result<WithheldFiles> {
    let prefix = FolderPath::new(&input.path);
    let link = Link::new(&prefix, input.paths.as_deref())?;
    let shared = link.paths();
    let selection = Selection {
        prefix: prefix.into(),
        after: input.after,
        limit: PAGE_ITEMS_MAX,
        ..Selection::default()
    };
    let listing = capsules.list(&context, selection).await?;
    let started = Instant::now();
    let mut files = Vec::new();
    for found in &listing.capsules {
        let is_shared = shared.iter().any(|it| is_prefix(it.as_bytes(), found.path.as_bytes()));
        if !is_shared || !found.paths().all(|path| may(&context, "get", path)) {
            continue;
        }
        if let Some(reason) = obstacle(&capsules, found).await? {
            files.push(WithheldFile { path: found.path.clone(), reason });
        }
        if started.elapsed() > PAGE_TIME_MAX {
            return Ok(WithheldFiles { files, next: Some(found.path.clone()) });
        }
    }
    Ok(WithheldFiles { files, next: listing.next })
}

async fn obstacle(capsules: &Capsules, found: &Found) -> Result<Option<String>> {
    match capsules.find_positions(found).await {
        Ok(verdict) => Ok(verdict.err().map(|obstacle| obstacle.to_string())),
        Err(error) if matches!(error.kind, Kind::Unavailable | Kind::Exhausted) => Err(error),
        // One broken file must not stop the check of the others.
        Err(error) => Ok(Some(format!("the file cannot be read: {}", error.message))),
    }
}
