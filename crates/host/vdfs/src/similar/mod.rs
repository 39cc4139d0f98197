//! Stores entry embeddings and runs nearest-neighbour searches. Embeddings are computed elsewhere.
//!
//! An embedding is stored in its entry's header, so it is encrypted, moved, deleted and access-controlled with the
//! entry.

mod nearest;
mod vector;

pub(crate) use nearest::Vectors;
pub use nearest::{Similar, SimilarEntry};
pub use vector::{DIMENSIONS, Vector};

use crate::{
    Entry, EntryPage, Tree,
    entry::{Head, Loaded},
    walk::Walk,
};
use althing_capsules::Change;
use althing_operations::Context;
use althing_protocol::Result;
use althing_realm::Freshness;
use serde::{Deserialize, Serialize};
use std::cell::Cell;

/// An embedding as stored in an entry's header.
#[derive(Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Embedding {
    vector: Vector,
    /// The entry's `hash` when it was embedded. Once a read returns different bytes, the vector describes text that the
    /// reader may not be allowed to see, for example because a new policy redacts it. Such a vector is ignored.
    content: String,
    /// See [`NewEmbedding::source`].
    source: Option<String>,
}

/// An embedding to store for an entry.
#[derive(Clone)]
pub struct NewEmbedding {
    /// The UUID or the path of the entry.
    pub entry: String,
    /// The embedding.
    pub vector: Vector,
    /// If set, the entry is skipped if it is missing or its `hash` differs. If unset, the entry must exist.
    pub if_hash: Option<String>,
    /// Identifies the name and metadata that went into the vector. None if a caller chose the text.
    pub source: Option<String>,
}

impl Loaded {
    /// The embedding, if it was computed from the content that a read currently returns.
    fn embedding(&self) -> Option<&Embedding> {
        self.head.embedding.as_ref().filter(|embedding| embedding.content == self.hash())
    }
}

impl Tree {
    /// Returns up to `limit` entries under `prefix` that need embedding, and the number already up to date. `source_of`
    /// returns the prefix that a current embedding's `source` must have, or `None` to skip the entry.
    ///
    /// # Errors
    /// `conflict` for a folder in a mount.
    pub async fn unembedded(
        &self,
        context: &Context,
        prefix: String,
        after: Option<String>,
        limit: usize,
        source_of: impl Fn(&Entry) -> Option<String> + Send + 'static,
    ) -> Result<(EntryPage, u64)> {
        let walk = Walk {
            folder: prefix,
            is_recursive: true,
            after,
            limit: Some(limit),
            ..Walk::default()
        };
        let context = context.clone();
        let page = self.capsules.inspect(context.read, move |capsules, view| {
            let current = Cell::new(0);
            let page = walk.page(capsules, view, &context, |entry, embedding| {
                let Some(source) = source_of(entry) else { return false };
                let is_current = embedding.is_some_and(|old| {
                    old.content == entry.hash
                        && old.source.as_ref().is_none_or(|old| old.starts_with(&source))
                });
                current.update(|count| count + u64::from(is_current));
                !is_current
            })?;
            Ok((page, current.get()))
        });
        page.await
    }

    /// Checks that the caller may give `entry` an embedding.
    ///
    /// # Errors
    /// `denied`; `not-found` for an unknown UUID.
    pub async fn check_may_embed(&self, context: &Context, entry: &str) -> Result<()> {
        self.place(context, entry, &["put"]).await.map(drop)
    }

    /// Stores the embeddings in one transaction. Returns the number of entries that changed.
    ///
    /// # Errors
    /// `denied`; `not-found`; `invalid` if the entries do not fit in one transaction.
    pub async fn embed(&self, context: &Context, embeddings: Vec<NewEmbedding>) -> Result<u64> {
        let mut placed = Vec::new();
        for new in embeddings {
            placed.push((self.place(context, &new.entry, &["put"]).await?, new));
        }
        let prepare = || async {
            let placed = placed.clone();
            let heads = self.capsules.inspect(Freshness::Linearizable, move |capsules, view| {
                let mut heads = Vec::new();
                for (place, new) in placed {
                    match place.load(capsules, view)? {
                        Some(entry) => heads.extend(with_embedding(entry, new)),
                        None if new.if_hash.is_some() => {}
                        None => return Err(place.missing()),
                    }
                }
                Ok(heads)
            });
            let heads = heads.await?;
            let mut change = Change::default();
            let count = heads.len() as u64;
            for (guard, path, head) in heads {
                change = change.and(guard).and(head.write(&self.capsules, &path).await?);
            }
            Ok((change, count))
        };
        Ok(self.change(context, prepare).await?.1)
    }
}

/// Returns the precondition, path and updated header for `entry`, or `None` if the embedding is stale or unchanged.
fn with_embedding(entry: Loaded, new: NewEmbedding) -> Option<(Change, String, Head)> {
    let NewEmbedding { vector, if_hash, source, .. } = new;
    let embedding = Embedding { vector, content: entry.hash(), source };
    let is_late = if_hash.is_some_and(|hash| hash != embedding.content);
    // Automatic indexing must not overwrite an embedding that a caller set concurrently.
    let is_chosen = entry.embedding().is_some_and(|old| old.source.is_none());
    if is_late || (is_chosen && embedding.source.is_some()) || entry.embedding() == Some(&embedding)
    {
        return None;
    }
    Some((entry.guard(), entry.path, Head { embedding: Some(embedding), ..entry.head }))
}
