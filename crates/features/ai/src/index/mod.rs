//! Computes embeddings for a folder's entries, a page at a time, with the caller's grants.

mod content;
pub(crate) mod follow;

use crate::{Ai, limits::INDEX_ENTRIES_MAX, operations::IndexInput};
use althing_capsules::FolderPath;
use althing_operations::Context;
use althing_protocol::{Hash, Kind, Result};
use althing_vdfs::{
    Entry,
    similar::{NewEmbedding, Vector},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;

/// Limit on name and metadata, so that the content still fits in the model's context.
const DESCRIPTION_BYTES_MAX: usize = 512;
/// Length to which an embedding's source is truncated when a missing grant or model prevented reading the content.
/// Automatic indexing treats this as done, to avoid rereading photos forever. Manual indexing retries the entry.
const PARTIAL_SOURCE_BYTES: usize = 32;

/// The result of indexing one page of entries.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Indexed {
    /// Entries that got a new embedding.
    pub indexed: u64,
    /// Entries whose embedding was up to date.
    pub unchanged: u64,
    /// Entries whose content was not read.
    pub unread: Vec<Unread>,
    /// Pass as `after` to index the next page, if there is one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// An entry whose content was not read. If the caller may write the entry, its name and metadata are indexed.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Unread {
    /// The path.
    pub path: String,
    /// The error and how to fix it.
    pub reason: String,
}

/// Indexes the next entries below a folder.
pub(crate) async fn page(ai: Arc<Ai>, context: Context, input: IndexInput) -> Result<Indexed> {
    let IndexInput { path, after, values } = input;
    let source_of =
        move |entry: &Entry| (values || entry.content_type.is_some()).then(|| source(entry));
    let found = ai.tree.unembedded(
        &context,
        FolderPath::trimmed(&path).into(),
        after,
        INDEX_ENTRIES_MAX,
        source_of,
    );
    let (page, current) = found.await?;
    let mut embeddings = Vec::new();
    let mut unread = Vec::new();
    for entry in page.entries {
        let mut note = |reason| unread.push(Unread { path: entry.path.clone(), reason });
        match ai.tree.check_may_embed(&context, &entry.path).await {
            Err(error) if error.kind == Kind::Denied => note(error.message),
            checked => {
                embeddings.push(embed(&ai, &context, checked.map(|()| &entry)?, note).await?)
            }
        }
    }
    let count = embeddings.len() as u64;
    let indexed = ai.tree.embed(&context, embeddings).await?;
    Ok(Indexed { indexed, unchanged: current + (count - indexed), unread, next: page.next })
}

/// Embeds one entry. If its content is unreadable, passes the error to `note` and indexes the rest, so the folder can
/// continue.
async fn embed(
    ai: &Ai,
    context: &Context,
    entry: &Entry,
    note: impl FnOnce(String),
) -> Result<NewEmbedding> {
    let (words, source) = match content::words(ai, context, entry).await {
        Ok(words) => (words, source(entry)),
        Err(error) => {
            note(error.message);
            let source = match error.kind {
                Kind::Invalid => source(entry),
                Kind::Unavailable | Kind::Exhausted => String::new(),
                _ => partial_source(entry),
            };
            (String::new(), source)
        }
    };
    let text = format!("{}\n{words}", description(entry));
    let (_, meaning) = ai.embeddings.of_one(&text, context.read).await?;
    Ok(NewEmbedding {
        entry: entry.path.clone(),
        vector: Vector::new(&meaning.numbers)?,
        if_hash: Some(entry.hash.clone()),
        source: Some(source),
    })
}

fn source(entry: &Entry) -> String {
    Hash::of(description(entry).as_bytes()).to_string()
}

fn partial_source(entry: &Entry) -> String {
    source(entry)[..PARTIAL_SOURCE_BYTES].to_owned()
}

/// Joins the entry's name and metadata strings.
fn description(entry: &Entry) -> String {
    let mut texts = vec![entry.name.as_str()];
    let fields = entry.metadata.values().flat_map(|fields| fields.values());
    fields.for_each(|field| add(field, &mut texts));
    let mut description = texts.join("\n");
    description.truncate(description.floor_char_boundary(DESCRIPTION_BYTES_MAX));
    description
}

fn add<'a>(value: &'a Value, texts: &mut Vec<&'a str>) {
    match value {
        Value::String(text) => texts.push(text),
        Value::Array(items) => items.iter().for_each(|item| add(item, texts)),
        Value::Object(fields) => fields.values().for_each(|field| add(field, texts)),
        _ => {}
    }
}
