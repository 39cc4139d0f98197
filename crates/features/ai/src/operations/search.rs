//! Indexing and semantic search. The tree's grants control access.

use super::check_text;
use crate::{Ai, api, index, papers};
use althing_capsules::{FolderPath, need};
use althing_operations::{Context, Operation, Paths, Quantifier, RequiredGrant, Requirement, with};
use althing_protocol::{Error, Result, SYS, limits::within};
use althing_vdfs::limits::EMBEDDINGS_AT_ONCE_MAX;
use althing_vdfs::similar::{NewEmbedding, Similar, Vector};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

const RESULTS_DEFAULT: usize = 10;

pub(super) fn operations(ai: &Arc<Ai>) -> [Operation; 4] {
    [
        papers::operation::read_papers(ai),
        Operation::query(
            api::VDFS_SEARCH_SIMILAR,
            "Finds the indexed entries below a folder that are nearest in meaning to a text.",
            Requirement::of(Quantifier::All, SYS, &["get", "list"]).at_input("path"),
            |input: &SearchInput| Ok(need("list", &FolderPath::trimmed(&input.path))),
            with(ai, search),
        )
        .paths(&["like", "path"])
        .example(json!({"path": "/receipts", "text": "something to eat"})),
        Operation::local_action(
            api::VDFS_INDEX_ENTRIES,
            "Computes embeddings for new and changed files below a folder, a page at a time.",
            Requirement::of(Quantifier::All, SYS, &["get", "list", "put"]).at_input("path"),
            |input: &IndexInput| Ok(need("list", &FolderPath::trimmed(&input.path))),
            with(ai, index::page),
        )
        .paths(Paths::of(&["path"]).resumed_at("after"))
        .example(json!({"path": "/receipts"})),
        Operation::local_action(
            "action:vdfs.set_embeddings.v1",
            "Sets the embeddings of entries from texts that the caller provides.",
            Requirement::of(Quantifier::All, SYS, &["get", "put"]).at_input("entries"),
            |_: &SetInput| Ok(None::<RequiredGrant>),
            with(ai, set),
        )
        .paths(&["entries.entry"])
        .example(json!({"entries": [{"entry": "/receipts/new.eml", "text": "Rye bread"}]})),
    ]
}

/// A search. Give one of `text`, `embedding` and `like`.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct SearchInput {
    /// The folder, including its subfolders. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// A description of the entries to find.
    pub text: Option<String>,
    /// A vector returned by `query:ai.generate_embedding.v1`.
    pub embedding: Option<Vec<f32>>,
    /// The UUID or the path of an indexed entry. That entry is not among the results.
    pub like: Option<String>,
    /// The maximum number of entries to return, up to 100. Default: 10.
    pub limit: Option<usize>,
}

async fn search(ai: Arc<Ai>, context: Context, input: SearchInput) -> Result<Similar> {
    let (except, wanted) = match (input.like, input.text, input.embedding) {
        (Some(like), None, None) => {
            let (path, vector) = ai.tree.vector_of(&context, &like).await?;
            (Some(path), vector)
        }
        (None, text, embedding) if text.is_some() != embedding.is_some() => {
            (None, vector(&ai, &context, text, embedding).await?)
        }
        _ => {
            return Err(Error::invalid(
                "input: give exactly one of `text`, `embedding` and `like`",
            ));
        }
    };
    let limit = input.limit.unwrap_or(RESULTS_DEFAULT);
    ai.tree.nearest(&context, &input.path, wanted, except, limit).await
}

async fn vector(
    ai: &Ai,
    context: &Context,
    text: Option<String>,
    embedding: Option<Vec<f32>>,
) -> Result<Vector> {
    match (text, embedding) {
        (Some(text), None) => {
            check_text(&text)?;
            Vector::new(&ai.embeddings.of_one(&text, context.read).await?.1.numbers)
        }
        (None, Some(embedding)) => Vector::new(&embedding),
        _ => Err(Error::invalid("input: give exactly one of `text` and `embedding`")),
    }
}

/// Selects the page of entries to index.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct IndexInput {
    /// The folder, including its subfolders. Default: `/`.
    #[serde(default)]
    pub path: String,
    /// Index plain values as well as files.
    #[serde(default)]
    pub values: bool,
    /// The `next` of the previous page.
    pub after: Option<String>,
}

/// Embeddings to store in one atomic update.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct SetInput {
    /// 1 to 64 entries.
    entries: Vec<EntryEmbedding>,
}

/// An entry, with either `text` or `embedding`. Indexing keeps this embedding until the content changes.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct EntryEmbedding {
    /// The UUID or the path of the entry.
    entry: String,
    /// The text that searches are matched against.
    text: Option<String>,
    /// A vector returned by `query:ai.generate_embedding.v1`.
    embedding: Option<Vec<f32>>,
}

/// The result of storing embeddings.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Embedded {
    /// Entries that had no embedding or a different one.
    pub changed: u64,
}

async fn set(ai: Arc<Ai>, context: Context, input: SetInput) -> Result<Embedded> {
    within("number of entries", input.entries.len(), 1..=EMBEDDINGS_AT_ONCE_MAX)?;
    let mut embeddings = Vec::new();
    for EntryEmbedding { entry, text, embedding } in input.entries {
        // Check grants first, so unauthorised callers cannot tie up the model.
        ai.tree.check_may_embed(&context, &entry).await?;
        let vector = vector(&ai, &context, text, embedding).await?;
        embeddings.push(NewEmbedding { entry, vector, if_hash: None, source: None });
    }
    Ok(Embedded { changed: ai.tree.embed(&context, embeddings).await? })
}
