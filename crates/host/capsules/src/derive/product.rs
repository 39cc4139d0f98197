//! Data that another feature generates from a capsule, like a thumbnail.
//!
//! A product has no path. It is reachable only through a [`Found`], so it inherits its capsule's permissions, even
//! after a move.

use crate::{Body, Capsules, Found, WHOLE, json};
use althing_protocol::Result;
use bytes::Bytes;
use futures::{FutureExt, StreamExt, TryStreamExt, future::BoxFuture, stream};
use std::sync::Arc;

impl Capsules {
    /// Returns the derived data `name` for an opened capsule. On a cache miss, calls `make` with a lazy stream of the
    /// capsule's bytes after `on-read` transforms.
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

        let id = found.record.details.id;
        let transformed = found.result.map(|result| result.to_string());
        let key = found.keys.hash("product", &json::encode(&(id, transformed, name)));
        let (entry, is_new) = self.results.cache.open(key, id);
        if is_new {
            drop(self.tasks.spawn(entry.clone().fill(made.clone().into_stream().boxed()).map(Ok)));
        }
        Ok(entry.read(WHOLE, move |rest| super::cut(made.into_stream().boxed(), rest)))
    }
}
