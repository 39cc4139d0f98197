//! Tells the creator of a link which files its guest could not open.

use super::{on_sys, with};
use crate::{
    Capsules, Found, Selection,
    access::{may, need},
    api,
    limits::PAGE_ITEMS_MAX,
    path::rooted,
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

/// A page checks no more files after this time.
const PAGE_TIME_MAX: Duration = Duration::from_secs(2);

pub(super) fn operations(capsules: &Arc<Capsules>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::SHARE_CHECK,
            "Lists the files that a guest cannot open, because their position cannot be removed. It checks only \
             files that the caller may read.",
            on_sys("list").at("path"),
            |input: &ShareCheckInput| Ok(need("list", &input.folder())),
            with(capsules, check),
        )
        .example(json!({"path": "/photos/"})),
    ]
}

/// The files that a link would share.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ShareCheckInput {
    /// The folder. Its subfolders count too.
    pub path: String,
    /// Only these files and folders in it, up to 200.
    pub paths: Option<Vec<String>>,
    /// The `next` value of the previous page.
    pub after: Option<String>,
}

impl ShareCheckInput {
    fn folder(&self) -> String {
        let path = rooted(&self.path);
        if path.ends_with('/') { path } else { path + "/" }
    }
}

/// One page of the files whose position cannot be removed.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldFiles {
    /// The files, in the order of their paths.
    pub files: Vec<WithheldFile>,
    /// The `after` value for the next page, if there is one. An empty page may have it too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// A file that a link without positions does not give out.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct WithheldFile {
    /// Its path.
    pub path: String,
    /// The reason, like `the video has a GPS track`.
    pub reason: String,
}

async fn check(
    capsules: Arc<Capsules>,
    context: Context,
    input: ShareCheckInput,
) -> Result<WithheldFiles> {
    let prefix = input.folder();
    let link = Link::new(&prefix, input.paths.as_deref())?;
    let shared = link.paths();
    let selection =
        Selection { prefix, after: input.after, limit: PAGE_ITEMS_MAX, ..Selection::default() };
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
