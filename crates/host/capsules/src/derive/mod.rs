//! Computes and caches data derived from capsules, such as the results of `on-read` transforms.
//!
//! ```text
//!   chains   compiles a policy's transforms and limits their concurrency
//!   cache    shares one transform result between readers, and keeps it
//!   blocks   the format of a cache file
//!   measure  size and ETag of a result, kept in the realm
//!   facts    metadata that other features extract from a capsule, kept in the realm
//!   product  data that other features generate from a capsule, kept in the cache
//!   written  tells those features about new files
//! ```

mod blocks;
mod cache;
mod chains;
mod facts;
mod measure;
mod product;
mod written;

pub use cache::CacheRoom;
pub(crate) use chains::Chains;
pub use facts::FileFacts;
pub(crate) use facts::{FACTS, fact_key, split_fact_key};
pub use measure::Measure;
pub(crate) use measure::Measured;
pub(crate) use written::Written;

use crate::{Body, Found, WHOLE, get::started, maintenance::LayoutOverride, records::Records};
use althing_chunks::{
    Store,
    tasks::turn,
    wire::{Line, Request},
};
use althing_protocol::{Error, Hash, Kind, Result};
use althing_realm::{Freshness, View, blocking, blocking_with};
use althing_transforms::Trigger;
use cache::Cache;
use futures::{StreamExt, TryStreamExt, stream};
use std::{ops::Range, sync::Arc};
use tokio::sync::Semaphore;

/// Maximum concurrent transforms delegated to other nodes. Each uses a pipe on the replication connection.
const ELSEWHERE_MAX: usize = 32;

/// Serves reads, running each transform as rarely as possible.
pub(crate) struct Results {
    records: Arc<Records>,
    store: Arc<Store>,
    chains: Arc<Chains>,
    pub(crate) cache: Arc<Cache>,
    elsewhere: Arc<Semaphore>,
}

impl Results {
    pub(crate) fn new(chains: Arc<Chains>, cache_bytes: u64) -> Self {
        let records = Arc::clone(&chains.records);
        let store = Arc::clone(&chains.store);
        let cache = Arc::new(Cache::new(Arc::clone(&store.local_chunks.disk), cache_bytes));
        // The limit may have been lowered since the last start.
        let stored = Arc::clone(&cache);
        drop(records.tasks.spawn(blocking(move || Ok(stored.trim()))));
        let elsewhere = Arc::new(Semaphore::new(ELSEWHERE_MAX));
        Self { records, store, chains, cache, elsewhere }
    }

    /// Streams `range` of `found` after its `on-read` transforms. Does not check grants.
    pub(crate) async fn bytes(self: &Arc<Self>, found: &Found, range: Range<u64>) -> Result<Body> {
        let Some(result) = found.result else { return Ok(found.original(&self.store, range)) };
        found.trust.clone()?;
        let keepers = self.keepers_of(found).await?;
        if !keepers.contains(&self.records.realm.me()) {
            for keeper in keepers {
                match self.derive_at(keeper, found, result, range.clone()).await {
                    // The keeper is offline or has a newer version. The last resort is to fetch the chunks and
                    // transform locally.
                    Err(error) if matches!(error.kind, Kind::Unavailable | Kind::Conflict) => {}
                    answer => return answer,
                }
            }
        }
        Ok(self.derive(found, result, range))
    }

    /// Deletes everything that was derived from destroyed capsules.
    pub(crate) async fn prune(self: &Arc<Self>) -> Result<()> {
        self.records.catch_up(Freshness::Local).await?;
        let pruned = blocking_with(self, |this| {
            this.cache.prune(|source| !this.records.index().knows(source));
            Ok(())
        });
        pruned.await?;
        if self.records.realm.leads() {
            measure::prune_measures(&self.records).await?;
            facts::prune_facts(&self.records).await?;
            self.records.prune_ties().await?;
        }
        Ok(())
    }

    /// Returns the members that store copies or shards of `found`, responsive ones first.
    async fn keepers_of(&self, found: &Found) -> Result<Vec<u64>> {
        let record = found.record.clone();
        let layout = move |this: &Records, view: &View| {
            Ok(this
                .fleet(view)?
                .resolve(LayoutOverride::in_force(&this.keyring, view, &record)?.layout()))
        };
        let mut keepers = self.records.inspect(Freshness::Local, layout).await?.members;
        keepers.sort_by_cached_key(|keeper| self.store.pulses.is_suspect(*keeper));
        Ok(keepers)
    }

    /// Runs the transforms on `keeper`, so that only the result crosses the network.
    async fn derive_at(
        &self,
        keeper: u64,
        found: &Found,
        result: Hash,
        range: Range<u64>,
    ) -> Result<Body> {
        let place = turn(&self.elsewhere, "transformed reads").await?;
        let path = found.path.clone();
        let index = found.index;
        let result = result.to_string();
        let request = Request::Run { path, index, result, range };
        let line = self.store.ask(keeper, &request).await;
        self.store.pulses.note(keeper, &line);
        let frames = stream::try_unfold(line?, |mut line| async move {
            Ok(line.next().await?.map(|frame| (frame, line)))
        });
        started(self.chains.lend(place, frames.boxed())).await
    }

    /// Handles a [`derive_at`](Self::derive_at) request from another node.
    pub(crate) async fn serve_run(
        self: &Arc<Self>,
        line: &mut Line,
        path: &str,
        index: u64,
        result: &str,
        range: Range<u64>,
    ) -> Result<()> {
        let result = result.parse()?;
        let found = self.records.fetch(Freshness::AtLeast(index), path).await?;
        let changed = || Error::conflict("capsule: has changed in the meantime; read it again");
        let found = found.filter(|found| found.result == Some(result)).ok_or_else(changed)?;
        let mut body = self.derive(&found, result, range);
        while let Some(piece) = body.try_next().await? {
            line.send(piece).await?;
        }
        Ok(())
    }

    fn derive(self: &Arc<Self>, found: &Found, result: Hash, range: Range<u64>) -> Body {
        let is_direct = found.rule.seekable && range != WHOLE;
        if is_direct || !self.cache.takes(found.size().unwrap_or(found.record.size())) {
            return self.compute(found, range);
        }
        let (entry, is_new) = self.cache.open(result, found);
        if is_new {
            let this = Arc::clone(self);
            let entry = entry.clone();
            let found = found.clone();
            drop(self.records.tasks.spawn(async move {
                if entry.restore().await {
                    this.store.counters.cache_hits.add(1);
                } else {
                    entry.fill(this.compute(&found, WHOLE)).await;
                }
                Ok(())
            }));
        } else {
            self.store.counters.cache_hits.add(1);
        }
        let this = Arc::clone(self);
        let found = found.clone();
        // Transforms are deterministic, so a second run can supply the uncached remainder.
        entry.read(range, move |rest| this.compute(&found, rest))
    }

    /// Runs the transforms for a single reader, bypassing the cache.
    fn compute(&self, found: &Found, range: Range<u64>) -> Body {
        let (before, after) = if found.rule.seekable { (range, WHOLE) } else { (WHOLE, range) };
        let chains = Arc::clone(&self.chains);
        let rule = found.rule.clone();
        let input = found.original(&self.store, before);
        let start = async move {
            let chain = chains.chain(&rule, Trigger::OnRead).await?;
            chains.run(&chain, Trigger::OnRead, input).await
        };
        cut(stream::once(start).try_flatten().boxed(), after)
    }
}

fn cut(body: Body, range: Range<u64>) -> Body {
    let next = |(mut body, mut range): (Body, Range<u64>)| async move {
        while !range.is_empty() {
            let Some(piece) = body.try_next().await? else { break };
            let length = piece.len() as u64;
            let part =
                piece.slice(range.start.min(length) as usize..range.end.min(length) as usize);
            range = range.start.saturating_sub(length)..range.end.saturating_sub(length);
            if !part.is_empty() {
                return Ok(Some((part, (body, range))));
            }
        }
        Ok(None)
    };
    stream::try_unfold((body, range), next).boxed()
}
