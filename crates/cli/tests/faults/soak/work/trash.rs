//! Workload that puts, replaces, deletes and undeletes files. Every deleted or replaced version must be restorable
//! intact.
//!
//! When disk space is low, the oldest versions are purged early (a cut), and the realm records that first. A version
//! may be missing only after such a record, and never if a folder snapshot has it.

use super::{
    Work,
    capsules::{Content, change, difference},
    value_at,
};
use crate::lots::Lots;
use althing_client::Client;
use althing_operations::Freshness::Linearizable;
use althing_protocol::Result;
use futures::future::{BoxFuture, join_all};
use serde_json::json;
use std::collections::BTreeMap;

const FOLDER: &str = "/desk";
/// Key written on each early trash purge, which `althing status` reports.
const CUT: &str = "/.althing/nodes/trash-cut";
/// Requests per snapshot.
const SNAPSHOT_EVERY: u64 = 12;
/// Files restored concurrently in the final check.
const FILES_AT_ONCE: usize = 8;
/// Attempts per undelete in the final check, since an election may interrupt one.
const TRIES: usize = 3;

/// A deleted or replaced file version.
#[derive(Clone, Copy, Debug)]
struct Version {
    content: Content,
    /// Log index of the last purge before this version was trashed.
    cut_before: u64,
    is_in_snapshot: bool,
}

impl Version {
    /// Returns an error message for this missing version, unless a purge explains it.
    fn loss(self, path: &str, last_cut: u64) -> Option<String> {
        let is_explained = !self.is_in_snapshot && last_cut > self.cut_before;
        (!is_explained).then(|| format!("{path}: the trash lacks {self:?}; last cut {last_cut}"))
    }
}

#[derive(Default)]
struct File {
    path: String,
    present: Option<Content>,
    /// Whether the current content is in a snapshot.
    is_in_snapshot: bool,
    versions: Vec<Version>,
}

impl File {
    /// Records an acknowledged change.
    fn set(&mut self, new: Option<Content>, cut_before: u64) {
        let is_in_snapshot = std::mem::take(&mut self.is_in_snapshot);
        let old = std::mem::replace(&mut self.present, new);
        self.versions.extend(old.map(|content| Version { content, cut_before, is_in_snapshot }));
    }

    /// Undeletes each version in turn and verifies it on all `nodes`.
    async fn bring_all_back(&self, nodes: &[Client]) -> Vec<String> {
        let path = self.path.as_str();
        let mut lines = Vec::new();
        for version in &self.versions {
            let asked = &nodes[version.content.length % nodes.len()];
            // The per-node comparison has already checked missing versions.
            let Some(id) = listed(asked, path).await.unwrap().remove(&version.content.length)
            else {
                continue;
            };
            let mut answer = undelete(asked, path, &id).await;
            for _ in 1..TRIES {
                if answer.is_err() {
                    answer = undelete(asked, path, &id).await;
                }
            }
            lines.extend(answer.err().map(|error| format!("{path}: the undelete: {error}")));
            for (node, member) in nodes.iter().zip(1..) {
                // A linearizable read ensures that the node has applied the undelete.
                value_at(node, path).await.unwrap();
                let line = difference(node, path, &[Some(version.content)]).await;
                lines.extend(line.map(|it| format!("member {member}: after the undelete, {it}")));
            }
        }
        lines
    }
}

/// Returns the log index of the last trash purge, or 0.
async fn last_cut(node: &Client) -> Result<u64> {
    Ok(value_at(node, CUT).await?.map_or(0, |(_, revision)| revision))
}

/// Maps size to id for the versions at or below `path`. Sizes are unique in this workload.
async fn listed(node: &Client, path: &str) -> Result<BTreeMap<usize, String>> {
    let mut input = json!({"path": path, "limit": 1000});
    let mut ids = BTreeMap::new();
    loop {
        let page = node.call("query:trash.list.v1", input.clone(), Linearizable).await?;
        for version in page["versions"].as_array().unwrap() {
            let size = version["size"].as_u64().unwrap();
            let id = version["id"].as_str().unwrap();
            ids.insert(size as usize, id.to_owned());
        }
        if page["next"].is_null() {
            return Ok(ids);
        }
        input["after"] = page["next"].clone();
    }
}

/// Returns whether the version was restored.
async fn undelete(node: &Client, path: &str, id: &str) -> Result<bool> {
    let input = json!({"path": path, "version": id, "replace": true});
    Ok(node.call("action:trash.undelete.v1", input, Linearizable).await?["capsules"] == 1)
}

pub(super) struct Trash {
    /// One client per node. The first is the realm's owner and may take snapshots.
    nodes: Vec<Client>,
    /// The files whose last change was acknowledged.
    live: Vec<File>,
    /// Files whose last change failed, with the content that it may have written.
    retired: Vec<(File, Option<Content>)>,
    /// Losses seen during the run, which a later purge could mask by the final check.
    losses: Vec<String>,
    requests: u64,
    acknowledged: usize,
}

impl Trash {
    pub(super) fn new(nodes: Vec<Client>) -> Self {
        let (live, retired, losses) = Default::default();
        Self { nodes, live, retired, losses, requests: 0, acknowledged: 0 }
    }

    fn files(&self) -> impl Iterator<Item = &File> {
        self.live.iter().chain(self.retired.iter().map(|(file, _)| file))
    }

    async fn request(&mut self, node: &Client, lots: &mut Lots) -> Result<()> {
        self.requests += 1;
        if self.requests.is_multiple_of(SNAPSHOT_EVERY) {
            return self.take_snapshot().await;
        }
        let cut_before = last_cut(node).await?;
        if self.live.is_empty() || lots.once_in(4) {
            let path = format!("{FOLDER}/{}", self.requests);
            self.live.push(File { path, ..File::default() });
            return self.change(node, self.live.len() - 1, false, cut_before).await;
        }
        let chosen = lots.below(self.live.len());
        let File { present, versions, .. } = &self.live[chosen];
        if !versions.is_empty() && lots.once_in(2) {
            let version = lots.below(versions.len());
            return self.bring_back(node, chosen, version, cut_before).await;
        }
        let deletes = present.is_some() && lots.once_in(2);
        self.change(node, chosen, deletes, cut_before).await
    }

    async fn take_snapshot(&mut self) -> Result<()> {
        let input = json!({"folder": FOLDER, "name": self.requests.to_string()});
        self.nodes[0].call("action:folder.snapshot.v1", input, Linearizable).await?;
        self.live.iter_mut().for_each(|file| file.is_in_snapshot = true);
        Ok(())
    }

    async fn change(
        &mut self,
        node: &Client,
        chosen: usize,
        deletes: bool,
        cut_before: u64,
    ) -> Result<()> {
        let content = Content { seed: self.requests << 32, length: self.requests as usize };
        let new = (!deletes).then_some(content);
        let answer = change(node, &self.live[chosen].path, new).await;
        self.note(chosen, new, cut_before, answer)
    }

    async fn bring_back(
        &mut self,
        node: &Client,
        chosen: usize,
        version: usize,
        cut_before: u64,
    ) -> Result<()> {
        let file = &mut self.live[chosen];
        let content = file.versions[version].content;
        let Some(id) = listed(node, &file.path).await?.remove(&content.length) else {
            let last_cut = last_cut(node).await?;
            self.losses.extend(file.versions.swap_remove(version).loss(&file.path, last_cut));
            return Ok(());
        };
        let answer = undelete(node, &file.path, &id).await;
        // The version was purged after it was listed.
        if matches!(answer, Ok(false)) {
            return Ok(());
        }
        file.versions.swap_remove(version);
        self.note(chosen, Some(content), cut_before, answer.map(drop))
    }

    fn note(
        &mut self,
        chosen: usize,
        new: Option<Content>,
        cut_before: u64,
        answer: Result<()>,
    ) -> Result<()> {
        match answer {
            Ok(()) => self.live[chosen].set(new, cut_before),
            Err(_) => self.retired.push((self.live.swap_remove(chosen), new)),
        }
        self.acknowledged += usize::from(answer.is_ok());
        answer
    }
}

impl Work for Trash {
    fn name(&self) -> &'static str {
        "trash"
    }

    fn step<'a>(&'a mut self, node: &'a Client, lots: &'a mut Lots) -> BoxFuture<'a, Result<()>> {
        Box::pin(self.request(node, lots))
    }

    fn acknowledged(&self) -> usize {
        self.acknowledged
    }

    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let ids = listed(node, FOLDER).await.unwrap();
            let mut lines = Vec::new();
            let last_cut = last_cut(node).await.unwrap();
            for file in self.files() {
                let gone = file.versions.iter().filter(|it| !ids.contains_key(&it.content.length));
                lines.extend(gone.filter_map(|version| version.loss(&file.path, last_cut)));
            }
            for file in &self.live {
                lines.extend(difference(node, &file.path, &[file.present]).await);
            }
            for (file, new) in &self.retired {
                lines.extend(difference(node, &file.path, &[file.present, *new]).await);
            }
            lines
        })
    }

    fn conclude<'a>(&'a self, nodes: &'a [Client]) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let files = Vec::from_iter(self.files());
            let mut lines = self.losses.clone();
            for some in files.chunks(FILES_AT_ONCE) {
                let found = join_all(some.iter().map(|file| file.bring_all_back(nodes))).await;
                lines.extend(found.concat());
            }
            lines
        })
    }
}
