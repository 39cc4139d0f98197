//! Getting, listing and searching entries.

use super::{EntryInput, by_place, on_sys};
use crate::{
    Entry, Metadata, api, fold, names::texts_in, tree::Tree, walk::Walk, words::WordsInput,
};
use althing_capsules::{FolderPath, need};
use althing_operations::{Context, Operation, with};
use althing_protocol::Result;
use althing_realm::access::Visible;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

pub(super) fn operations(tree: &Arc<Tree>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::VDFS_GET_ENTRY,
            "Describes an entry of the tree.",
            on_sys(&["get"], "entry"),
            by_place,
            with(tree, get),
        )
        .paths(&["entry"])
        .example(json!({"entry": "/receipts/new.eml"})),
        Operation::query(
            "query:vdfs.list_entries.v1",
            "Lists the entries and folders in a folder, in order, a page at a time.",
            on_sys(&["list"], "path"),
            |input: &ListInput| Ok(need("list", &FolderPath::trimmed(&input.path))),
            with(tree, list),
        )
        .paths(&["path"])
        .example(json!({"path": "/receipts"})),
        Operation::query(
            api::VDFS_SEARCH,
            "Finds entries below a folder by text, type and metadata, a page at a time.",
            on_sys(&["list"], "path"),
            |input: &SearchInput| Ok(need("list", &FolderPath::trimmed(&input.path))),
            with(tree, search),
        )
        .paths(&["path"])
        .example(json!({"path": "/receipts", "text": "bakery"})),
        Operation::query(
            api::VDFS_SEARCH_WORDS,
            "Finds the papers below a folder that contain all given words, a page at a time.",
            on_sys(&["get", "list"], "path"),
            |input: &WordsInput| Ok(need("list", &FolderPath::trimmed(&input.path))),
            with(tree, Tree::search_words),
        )
        .paths(&["path"])
        .example(json!({"path": "/papers", "text": "ZX-448812"})),
    ]
}

async fn get(tree: Arc<Tree>, context: Context, input: EntryInput) -> Result<Entry> {
    let place = tree.place(&context, &input.entry, &[]).await?;
    tree.inspect(&place, context.read, move |capsules, _, entry| entry.show(capsules, &context))
        .await
}

/// Entries and folders, each sorted by path.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct EntryPage {
    /// The entries.
    pub entries: Visible<Entry>,
    /// The folders, each with a trailing slash.
    pub folders: Visible<String>,
    /// The `after` value for the next page, if there is one. A short or empty page may have one, too.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// Options for listing a folder.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct ListInput {
    /// The folder. Default: `/`.
    #[serde(default)]
    path: String,
    /// List the entries in subfolders instead of the subfolders themselves.
    #[serde(default)]
    recursive: bool,
    /// The `next` value of the previous page.
    after: Option<String>,
    /// The maximum number of entries and folders to return, up to 1,000. Default: 100.
    limit: Option<usize>,
}

async fn list(tree: Arc<Tree>, context: Context, input: ListInput) -> Result<EntryPage> {
    let ListInput { path, recursive, after, limit } = input;
    let walk = Walk {
        folder: FolderPath::trimmed(&path).into(),
        is_recursive: recursive,
        after,
        limit,
        ..Walk::default()
    };
    tree.capsules
        .inspect(context.read, move |capsules, view| {
            walk.page(capsules, view, &context, |_, _| true)
        })
        .await
}

/// Search criteria. An entry must match all of them.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SearchInput {
    /// The folder to search, including subfolders. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Text to find in the name, path or metadata strings, ignoring case and Unicode normalisation.
    #[serde(default)]
    pub text: String,
    /// The required entry type.
    pub entry_type: Option<String>,
    /// Required metadata namespaces, each with field values that must match.
    #[serde(default)]
    pub metadata: Metadata,
    /// The `next` value of the previous page.
    pub after: Option<String>,
    /// The maximum number of entries to return, up to 1,000. Default: 100.
    pub limit: Option<usize>,
}

async fn search(tree: Arc<Tree>, context: Context, input: SearchInput) -> Result<EntryPage> {
    let SearchInput { path, text, entry_type, metadata, after, limit } = input;
    let text = fold(&text);
    let index = if text.is_empty() { None } else { tree.names(context.read).await? };
    let walk = Walk {
        folder: FolderPath::trimmed(&path).into(),
        is_recursive: true,
        after,
        limit,
        text,
        index,
    };
    let page = tree.capsules.inspect(context.read, move |capsules, view| {
        walk.page(capsules, view, &context, |entry, _| {
            entry_type.as_ref().is_none_or(|wanted| *wanted == entry.entry_type)
                && has_fields(entry, &metadata)
                && has_text(entry, &walk.text)
        })
    });
    page.await
}

fn has_fields(entry: &Entry, wanted: &Metadata) -> bool {
    wanted.iter().all(|(namespace, wanted)| {
        let Some(fields) = entry.metadata.get(namespace) else { return false };
        wanted.iter().all(|(name, value)| fields.get(name) == Some(value))
    })
}

fn has_text(entry: &Entry, folded: &str) -> bool {
    let values = entry.metadata.values().flat_map(|fields| fields.values());
    let mut texts = [entry.name.as_str(), &entry.path].into_iter().chain(values.flat_map(texts_in));
    texts.any(|text| fold(text).contains(folded))
}
