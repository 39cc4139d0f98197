//! Exact nearest-neighbour search over a folder's in-memory vectors.

use super::Vector;
use crate::{
    Entry, Tree,
    entry::{Head, Loaded},
    limits::{PAGE_BYTES_MAX, PAGE_LOOKS_MAX, SIMILAR_ENTRIES_MAX},
    mirror::Facts,
};
use althing_capsules::{Capsules, FolderPath, need};
use althing_context::json::encode;
use althing_operations::Context;
use althing_protocol::{Error, Result, limits::within};
use althing_realm::{
    Freshness, View,
    access::{ReadCheck, Visible},
    kv,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BinaryHeap},
    ops::Bound,
};

/// Scores are rounded to four decimals, since further digits are quantisation noise.
const SCORE_STEPS: f32 = 10_000.0;

/// The vector of each entry that has one, stored contiguously because a scan is memory-bound.
#[derive(Default)]
pub(crate) struct Vectors {
    rows: Vec<Vector>,
    by_path: BTreeMap<Box<str>, usize>,
    /// Free list of reusable rows.
    free: Vec<usize>,
}

impl Facts for Vectors {
    fn note(&mut self, capsules: &Capsules, view: &View, path: &str) -> Result<()> {
        let content = kv::get(view, path)?;
        let head = content.map(|content| Head::read(capsules, view, path, content.create));
        let embedding = head.transpose()?.and_then(|(head, _)| head.embedding);
        self.free.extend(self.by_path.remove(path));
        if let Some(embedding) = embedding {
            self.insert(path, embedding.vector);
        }
        Ok(())
    }
}

impl Vectors {
    fn insert(&mut self, path: &str, vector: Vector) {
        let row = self.free.pop().unwrap_or(self.rows.len());
        match self.rows.get_mut(row) {
            Some(old) => *old = vector,
            None => self.rows.push(vector),
        }
        self.by_path.insert(path.into(), row);
    }

    /// Ranks the paths under `folder` by descending score, breaking ties by path.
    fn ranked(&self, folder: &str, score: impl Fn(&Vector) -> i32) -> impl Iterator<Item = &str> {
        // `0` is the character after `/`, so this upper bound avoids a prefix check on each path.
        let end = format!("{}0", folder.strip_suffix('/').unwrap_or(folder));
        let rows = self.by_path.range::<str, _>((Bound::Included(folder), Bound::Excluded(&*end)));
        let scored = rows
            .zip(0_u32..)
            .map(|((path, row), at)| (score(&self.rows[*row]), Reverse(at), &**path));
        // Sort lazily with a heap, since permission filtering makes the number of rows needed unpredictable.
        let mut heap: BinaryHeap<_> = scored.collect();
        std::iter::from_fn(move || heap.pop().map(|(_, _, path)| path))
    }
}

/// Semantic search results.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Similar {
    /// The entries that the caller may read, the nearest first.
    pub results: Visible<SimilarEntry>,
    /// The number of matches omitted because their content changed after being embedded.
    pub outdated: u64,
}

/// A semantic search result.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct SimilarEntry {
    /// The cosine similarity, from -1 to 1. Unrelated texts are near 0.
    pub score: f64,
    /// The entry.
    pub entry: Entry,
}

impl Tree {
    /// The path and the vector of `entry`, which is a UUID or a path.
    ///
    /// # Errors
    /// `denied`, `not-found`; `conflict` if the entry has no embedding of its current content.
    pub async fn vector_of(&self, context: &Context, entry: &str) -> Result<(String, Vector)> {
        let place = self.place(context, entry, &[]).await?;
        let found = self.inspect(&place, context.read, |_, _, entry| match entry.embedding() {
            Some(embedding) => Ok((entry.path.clone(), embedding.vector.clone())),
            None => Err(Error::conflict(format!(
                "entry {}: has no embedding of its current content; run `althing ai index` on its folder",
                entry.path
            ))),
        });
        found.await
    }

    /// Up to `limit` entries below the folder `path` that are nearest to `wanted`, without the entry at `except`.
    ///
    /// # Errors
    /// `invalid` if `limit` is out of range; `unavailable` if the requested freshness cannot be met.
    pub async fn nearest(
        &self,
        context: &Context,
        path: &str,
        wanted: Vector,
        except: Option<String>,
        limit: usize,
    ) -> Result<Similar> {
        within("limit", limit, 1..=SIMILAR_ENTRIES_MAX)?;
        let vectors = self.vectors.facts(&self.capsules, context.read).await?;
        let folder = FolderPath::trimmed(path);
        let context = context.clone();
        let found = self.capsules.inspect(Freshness::Local, move |capsules, view| {
            let check = |method| ReadCheck::of(capsules.realm(), &context, need(method, &folder));
            let get = check("get")?;
            let list = check("list")?;
            let similarity = wanted.similarity();
            let steps = |vector: &Vector| (similarity(vector) * SCORE_STEPS) as i32;
            let ranked = vectors.ranked(&folder, steps);
            let ranked = ranked.filter(|path| except.as_deref() != Some(*path));
            let readable =
                ranked.filter_map(|path| Some((get.present(path).and(list.present(path))?, path)));
            let mut similar = Similar::default();
            let mut bytes = 0;
            for (clearance, path) in readable.take(PAGE_LOOKS_MAX) {
                let Some(entry) = Loaded::at(capsules, view, path)? else { continue };
                let Some(embedding) = entry.embedding() else {
                    similar.outdated += 1;
                    continue;
                };
                let score = f64::from(steps(&embedding.vector)) / f64::from(SCORE_STEPS);
                let entry = entry.show(capsules, &context)?;
                bytes += encode(&entry).len();
                similar.results.push(clearance, SimilarEntry { score, entry });
                if similar.results.len() == limit || bytes > PAGE_BYTES_MAX {
                    break;
                }
            }
            Ok(similar)
        });
        found.await
    }
}
