//! The embeddings of entries: keeping them, and finding the nearest ones. This crate computes no embedding.
//!
//! An embedding is a field of its entry's head. So it is sealed, it is moved and deleted with the entry, and the
//! entry's grants cover it.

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

/// The embedding of an entry, as its head has it.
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
    /// If the entry has another `hash` by now, or is gone, the entry is left out. Without a hash, the entry must exist.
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
    /// Up to `limit` entries whose paths begin with `prefix` and that need a new embedding, and the number skipped as
    /// up to date. `source_of` returns the prefix of an up-to-date source, or None to omit an entry.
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
    /// `denied`, `not-found`; `invalid` for more entries than one transaction takes.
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

/// The guard, path and new head of `entry`. None if the embedding is for older content, or changes nothing.
fn with_embedding(entry: Loaded, new: NewEmbedding) -> Option<(Change, String, Head)> {
    let NewEmbedding { vector, if_hash, source, .. } = new;
    let embedding = Embedding { vector, content: entry.hash(), source };
    let is_late = if_hash.is_some_and(|hash| hash != embedding.content);
    // A caller may have chosen a text while indexing read the content.
    let is_chosen = entry.embedding().is_some_and(|old| old.source.is_none());
    if is_late || (is_chosen && embedding.source.is_some()) || entry.embedding() == Some(&embedding)
    {
        return None;
    }
    Some((entry.guard(), entry.path, Head { embedding: Some(embedding), ..entry.head }))
}
