//! Reports which files a share link's recipient would be unable to open.

use super::{on_sys, with};
use crate::{
    Capsules, FolderPath, Found, Selection,
    access::{may, need},
    api,
    limits::PAGE_ITEMS_MAX,
    share::Link,
};
use althing_operations::{Context, Operation};
use althing_protocol::{Kind, Result, is_prefix};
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
        )
        .example(json!({"path": "/photos/"})),
    ]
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
