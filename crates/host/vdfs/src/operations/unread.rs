//! Counts the entries that an extension has yet to read.
//!
//! An extension marks an entry as read by storing its hash in the `content` field of its metadata namespace.

use super::on_sys;
use crate::{
    api,
    entry::Loaded,
    mirror::{Facts, Mirror},
    tree::Tree,
};
use althing_capsules::{Capsules, FolderPath, need};
use althing_operations::{Context, Operation, with};
use althing_protocol::Result;
use althing_realm::{View, access::ReadCheck, blocking};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

pub(super) fn operations(tree: &Arc<Tree>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::VDFS_COUNT_UNREAD,
            "Counts the entries below a folder whose hash is not the field content of a namespace.",
            on_sys(&["list"], "path"),
            |input: &UnreadInput| Ok(need("list", &FolderPath::trimmed(&input.path))),
            with(tree, count),
        )
        .paths(&["path"])
        .example(json!({"path": "/receipts", "namespace": "receipts"})),
    ]
}

/// Selects the entries to count.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct UnreadInput {
    /// The folder, including subfolders. Names that start with a dot are ignored.
    pub path: String,
    /// The namespace of the metadata.
    pub namespace: String,
    /// File extensions to ignore, in lower case and without the dot.
    #[serde(default)]
    #[schemars(with = "Vec<String>")]
    pub except: BTreeSet<String>,
}

/// The count of unread entries.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Unread {
    /// The number of unread entries that the caller may list.
    pub count: u64,
}

/// Entry paths grouped by which namespaces have read their current content, so that counting can skip entire groups.
#[derive(Clone, Default)]
pub(crate) struct Reads {
    groups: BTreeMap<Vec<String>, BTreeSet<Arc<str>>>,
    by_path: BTreeMap<Arc<str>, Vec<String>>,
}

impl Facts for Reads {
    fn note(&mut self, capsules: &Capsules, view: &View, path: &str) -> Result<()> {
        if let Some(namespaces) = self.by_path.remove(path)
            && let Some(mut paths) = self.groups.remove(&namespaces)
        {
            paths.remove(path);
            self.groups.extend((!paths.is_empty()).then_some((namespaces, paths)));
        }
        let Some(entry) = Loaded::at(capsules, view, path)? else { return Ok(()) };
        let hash = json!(entry.hash());
        let path = Arc::from(path);
        let current =
            entry.head.metadata.into_iter().filter(|(_, it)| it.get("content") == Some(&hash));
        let namespaces = Vec::from_iter(current.map(|(namespace, _)| namespace));
        self.groups.entry(namespaces.clone()).or_default().insert(Arc::clone(&path));
        self.by_path.insert(path, namespaces);
        Ok(())
    }
}

async fn count(tree: Arc<Tree>, context: Context, input: UnreadInput) -> Result<Unread> {
    let folder = FolderPath::trimmed(&input.path);
    let mirror = {
        let mut last = tree.reads.lock().await;
        if *last.folder != *folder {
            *last = Mirror::of(&folder);
        }
        last.clone()
    };
    let reads = mirror.facts(&tree.capsules, context.read).await?;
    let check = ReadCheck::of_list(tree.capsules.realm(), &context, &*folder)?;
    blocking(move || {
        let counts = |path: &str| {
            let ending = path.rsplit('.').next().unwrap_or_default().to_ascii_lowercase();
            let is_other =
                path.ends_with('/') || path.contains("/.") || input.except.contains(&ending);
            !is_other && check.present(path).is_some()
        };
        let unread = reads.groups.iter().filter(|(current, _)| !current.contains(&input.namespace));
        let count = unread.flat_map(|(_, paths)| paths).filter(|path| counts(path)).count();
        Ok(Unread { count: count as u64 })
    })
    .await
}
