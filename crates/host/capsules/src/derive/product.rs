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
    /// The product `name` of a capsule that the caller has opened. If the cache lacks it, `make` gets the bytes after
    /// the `on-read` transforms. Nothing is read before `make` polls them.
    ///
    /// # Errors
    /// When the realm no longer trusts the transforms. The errors of `make` come in the body, and are not cached.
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
        // If the cache has no room, the reader takes the same bytes directly.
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
