//! Workload that puts, replaces, reads and deletes replicated and sharded capsules, and runs GC.

use super::Work;
use crate::{capsules::noise, lots::Lots};
use althing_client::{Client, Upload};
use althing_operations::Freshness;
use althing_protocol::{Kind, Result};
use futures::{future::BoxFuture, stream};
use serde_json::json;
use std::collections::BTreeMap;

/// `/archive` has shards, and `/files` has three copies.
const FOLDERS: [&str; 2] = ["/files", "/archive"];
const SMALL_BYTES_MAX: usize = 30_000;
/// Size of a multi-chunk capsule, written at most once per `LARGE_EVERY` requests.
const LARGE_BYTES: usize = 2_500_000;
const LARGE_EVERY: u64 = 40;

/// A capsule's content, represented by a seed and a length.
#[derive(Clone, Copy, Debug)]
pub(super) struct Content {
    pub(super) seed: u64,
    pub(super) length: usize,
}

impl Content {
    pub(super) fn bytes(self) -> Vec<u8> {
        noise(self.seed, self.length)
    }

    pub(super) async fn put(self, node: &Client, path: &str) -> Result<()> {
        let upload = Upload::new(path, false);
        let bytes = self.bytes();
        let from = |offset: u64| stream::iter([Ok(bytes[offset as usize..].to_vec().into())]);
        let size = node.append(&upload, 0, from).await?;
        let input = json!({"path": path, "upload": upload.name, "size": size});
        node.call("action:capsule.put.v1", input, Freshness::Linearizable).await.map(drop)
    }
}

/// Writes `new` to `path`, or deletes the capsule if it is `None`.
pub(super) async fn change(node: &Client, path: &str, new: Option<Content>) -> Result<()> {
    match new {
        Some(content) => content.put(node, path).await,
        None => {
            let input = json!({"key": path});
            node.call("action:kv.delete.v1", input, Freshness::Linearizable).await.map(drop)
        }
    }
}

/// Downloads the capsule at `path`, or returns `None` if it does not exist.
pub(super) async fn get(node: &Client, path: &str, read: Freshness) -> Result<Option<Vec<u8>>> {
    let mut download = match node.download(path, false, None, read).await {
        Err(error) if error.kind == Kind::NotFound => return Ok(None),
        download => download?,
    };
    let mut bytes = Vec::new();
    while let Some(piece) = download.next().await? {
        bytes.extend_from_slice(&piece);
    }
    Ok(Some(bytes))
}

/// Describes the mismatch, unless the node has one of the `allowed` contents at `path` locally.
pub(super) async fn difference(
    node: &Client,
    path: &str,
    allowed: &[Option<Content>],
) -> Option<String> {
    // Retry if unavailable, since fetching shards from busy peers can time out.
    let mut answer = get(node, path, Freshness::Local).await;
    if answer.as_ref().is_err_and(|error| error.kind == Kind::Unavailable) {
        answer = get(node, path, Freshness::Local).await;
    }
    match answer {
        Ok(found) if allowed.iter().any(|content| content.map(Content::bytes) == found) => None,
        Ok(found) => Some(format!("{path}: {:?} bytes, for {allowed:?}", found.map(|it| it.len()))),
        Err(error) => Some(format!("{path}: {error}")),
    }
}

#[derive(Default)]
pub(super) struct Capsules {
    /// Existing capsules whose last change was acknowledged.
    live: Vec<(String, Content)>,
    /// Paths that are no longer used, with their possible contents. They were deleted, or their last change failed and
    /// may or may not have been applied.
    retired: BTreeMap<String, Vec<Option<Content>>>,
    requests: u64,
    acknowledged: usize,
}

impl Capsules {
    fn draw(&self, lots: &mut Lots) -> Content {
        let small = 1 + lots.below(SMALL_BYTES_MAX);
        let length = if self.requests.is_multiple_of(LARGE_EVERY) { LARGE_BYTES } else { small };
        // Sometimes repeat content, so that deduplication races with deletion and GC.
        if lots.once_in(5) {
            return Content { seed: lots.below(4) as u64, length: SMALL_BYTES_MAX };
        }
        Content { seed: self.requests, length }
    }

    /// Replaces `old` with `new` at `path`. `None` means no capsule.
    async fn change(
        &mut self,
        node: &Client,
        path: String,
        old: Option<Content>,
        new: Option<Content>,
    ) -> Result<()> {
        let answer = change(node, &path, new).await;
        match (&answer, new) {
            (Ok(()), Some(content)) => self.live.push((path, content)),
            (Ok(()), None) => drop(self.retired.insert(path, vec![None])),
            (Err(_), _) => drop(self.retired.insert(path, vec![old, new])),
        }
        self.acknowledged += usize::from(answer.is_ok());
        answer
    }

    async fn request(&mut self, node: &Client, lots: &mut Lots) -> Result<()> {
        self.requests += 1;
        let content = self.draw(lots);
        if lots.once_in(50) {
            return node.call("action:capsule.gc.v1", json!({}), Freshness::Local).await.map(drop);
        }
        if self.live.is_empty() || lots.once_in(2) {
            let path = format!("{}/{}", FOLDERS[lots.below(FOLDERS.len())], self.requests);
            return self.change(node, path, None, Some(content)).await;
        }
        let chosen = lots.below(self.live.len());
        if lots.once_in(2) {
            let (path, content) = &self.live[chosen];
            let found = get(node, path, Freshness::Linearizable).await?;
            assert!(found == Some(content.bytes()), "{path}: a read gave other bytes, or none");
            return Ok(());
        }
        let (path, old) = self.live.swap_remove(chosen);
        self.change(node, path, Some(old), lots.once_in(2).then_some(content)).await
    }
}

impl Work for Capsules {
    fn name(&self) -> &'static str {
        "capsules"
    }

    fn step<'a>(&'a mut self, node: &'a Client, lots: &'a mut Lots) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.request(node, lots))
    }

    fn acknowledged(&self) -> usize {
        self.acknowledged
    }

    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let mut lines = Vec::new();
            for (path, content) in &self.live {
                lines.extend(difference(node, path, &[Some(*content)]).await);
            }
            for (path, allowed) in &self.retired {
                lines.extend(difference(node, path, allowed).await);
            }
            lines
        })
    }
}
