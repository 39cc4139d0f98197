//! Data that another feature generates from a capsule, like a thumbnail.
//!
//! A product has no path. It is reachable only through a [`Found`], so it inherits its capsule's permissions, even
//! after a move.

use super::CacheRoom;
use crate::{Body, Capsules, Found, WHOLE};
use althing_context::json;
use althing_protocol::{Hash, Result};
use althing_realm::{Freshness, blocking_with};
use bytes::Bytes;
use futures::{FutureExt, StreamExt, TryStreamExt, future::BoxFuture, stream};
use std::sync::Arc;

impl Capsules {
    /// Returns the derived data `name` for an opened capsule. On a cache miss, calls `make` with a lazy stream of the
    /// capsule's bytes after `on-read` transforms. The cache outlives upgrades, so `name` should include a version.
    ///
    /// # Errors
    /// When the realm no longer trusts the transforms. Errors from `make` are yielded by the body and are not cached.
    pub fn product(
        &self,
        found: &Found,
        name: &str,
        make: impl FnOnce(Body) -> BoxFuture<'static, Result<Bytes>>,
    ) -> Result<Body> {
        if found.result.is_some() {
            found.trust.clone()?;
        }
        let results = Arc::clone(&self.results);
        let source = found.clone();
        let input = stream::once(async move { results.bytes(&source, WHOLE).await }).try_flatten();
        // Shared so that the reader can use the output directly if the cache is full.
        let made = make(input.boxed()).shared();

        let (entry, is_new) = self.results.cache.open(key(found, name), found);
        if is_new {
            let entry = entry.clone();
            let body = made.clone().into_stream().boxed();
            drop(self.tasks.spawn(async move {
                if !entry.restore().await {
                    entry.fill(body).await;
                }
                Ok(())
            }));
        }
        Ok(entry.read(WHOLE, move |rest| super::cut(made.into_stream().boxed(), rest)))
    }

    /// Whether this node's cache has the product `name`. Blocks.
    pub fn has_product(&self, found: &Found, name: &str) -> bool {
        self.results.cache.contains(&key(found, name))
    }

    /// Deletes the product `name` from this node's cache, so that it is made again.
    pub async fn forget_product(&self, found: &Found, name: &str) -> Result<()> {
        let key = key(found, name);
        let removed = blocking_with(&self.store.local_chunks.disk, move |disk| {
            disk.cache.remove(&key);
            Ok(())
        });
        removed.await
    }

    /// Returns the room that this node's cache has for a product of this size. Blocks.
    pub fn cache_room(&self, bytes: u64) -> CacheRoom {
        self.results.cache.room(bytes)
    }

    /// Whether the capsule still has a path, a hold or a version in the trash.
    pub async fn still_has(&self, found: &Found) -> Result<bool> {
        self.records.catch_up(Freshness::Local).await?;
        Ok(self.records.index().knows(found.record.details.id))
    }

    /// Whether a copy or shard of the capsule belongs on this node's own disk.
    pub async fn keeps_on_disk(&self, found: &Found) -> Result<bool> {
        let keepers = self.results.keepers_of(found).await?;
        Ok(keepers.contains(&self.realm.me()) && !self.store.local_chunks.has_bucket())
    }
}

fn key(found: &Found, name: &str) -> Hash {
    let details = &found.record.details;
    let transformed = found.result.map(|result| result.to_string());
    found.keys.hash("product", &json::encode(&(details.id, &details.hash, transformed, name)))
}
