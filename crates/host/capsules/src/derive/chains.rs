//! Compiles transform chains and limits their concurrency.

use crate::{Body, Options, Rule, WHOLE, records::Records};
use althing_chunks::{
    Store,
    chunk::Link,
    tasks::{in_time, turn},
};
use althing_context::json;
use althing_keys::Keys;
use althing_protocol::{Error, Hash, Result};
use althing_realm::{Freshness, blocking};
use althing_transforms::{Chain, Transform, Transforms, Trigger, limits::IMAGE_BYTES_MAX};
use futures::{FutureExt, StreamExt, TryStreamExt, future, stream};
use parking_lot::Mutex;
use std::{collections::HashMap, path::PathBuf, sync::Arc};
use tokio::sync::{OnceCell, OwnedSemaphorePermit, Semaphore, mpsc};

/// Maximum number of compiled chains in memory. The engine also caches their code on disk.
const COMPILED_MAX: usize = 32;
/// Capacity of the channel between a transform chain and its reader.
const PIECES_MAX: usize = 16;

pub(crate) struct Chains {
    pub(super) records: Arc<Records>,
    pub(super) store: Arc<Store>,
    /// The folder for compiled code.
    dir: PathBuf,
    /// Initialised lazily, since most nodes never run a transform.
    engine: OnceCell<Arc<Transforms>>,
    compiled: Mutex<HashMap<Hash, Arc<OnceCell<Chain>>>>,
    /// Reads and puts have separate permits, because a copy needs one of each.
    reading: Arc<Semaphore>,
    writing: Arc<Semaphore>,
}

impl Chains {
    pub(crate) fn new(records: Arc<Records>, store: Arc<Store>, options: &Options) -> Self {
        let room = || Arc::new(Semaphore::new(options.chains_max.min(Semaphore::MAX_PERMITS)));
        let (dir, (engine, compiled)) = (options.dir.join("compiled"), Default::default());
        Self { records, store, dir, engine, compiled, reading: room(), writing: room() }
    }

    fn slot(&self, transforms: &[Transform]) -> Arc<OnceCell<Chain>> {
        let (name, mut compiled) = (Hash::of(&json::encode(&transforms)), self.compiled.lock());
        if compiled.len() >= COMPILED_MAX && !compiled.contains_key(&name) {
            compiled.clear();
        }
        Arc::clone(compiled.entry(name).or_default())
    }

    /// Returns the compiled transform chain for a stored `rule` and `trigger`.
    pub(crate) async fn chain(&self, rule: &Rule, trigger: Trigger) -> Result<Chain> {
        let transforms = rule.transforms(trigger);
        let load = || async {
            let mut modules = HashMap::new();
            for transform in &transforms {
                let found = self.records.fetch(Freshness::Local, &rule.image(transform)).await?;
                let found = found.ok_or_else(|| gone(rule, transform))?;
                let module = self.module(&found.keys, &found.record.links).await?;
                modules.insert(transform.image.clone(), module);
            }
            self.compile(transforms.clone(), Arc::new(modules)).await
        };
        self.slot(&transforms).get_or_try_init(load).await.cloned()
    }

    /// Reads a transform module from the chunk store.
    pub(crate) async fn module(&self, keys: &Arc<Keys>, links: &[Link]) -> Result<Vec<u8>> {
        if links.iter().map(|link| link.size).sum::<u64>() > IMAGE_BYTES_MAX {
            return Err(Error::invalid(format!(
                "image: has more than {IMAGE_BYTES_MAX} bytes; check that it is a transform module"
            )));
        }
        self.store.read(keys, links, None, WHOLE).map_ok(Vec::from).try_concat().await
    }

    /// Compiles `transforms`. `modules` maps each transform's `image` to its bytes.
    pub(crate) async fn compile(
        &self,
        transforms: Vec<Transform>,
        modules: Arc<HashMap<String, Vec<u8>>>,
    ) -> Result<Chain> {
        let dir = self.dir.clone();
        let start = || blocking(move || Transforms::new(&dir).map(Arc::new));
        let engine = Arc::clone(self.engine.get_or_try_init(start).await?);
        let module = move |transform: &Transform| {
            Ok(modules.get(&transform.image).cloned().unwrap_or_default())
        };
        blocking(move || engine.chain(transforms, module)).await
    }

    /// Sends `input` through `chain` once a permit is free.
    pub(crate) async fn run(&self, chain: &Chain, trigger: Trigger, input: Body) -> Result<Body> {
        let room = if trigger == Trigger::OnRead { &self.reading } else { &self.writing };
        let place = turn(room, "transforms (capsules.chains_max)").await?;
        self.store.counters.chain_runs.add(1);
        Ok(self.lend(place, chain.stream(input)))
    }

    /// Holds the permit `place` while `body` is read. A stalled reader loses it, and gets an error.
    pub(super) fn lend(&self, place: OwnedSemaphorePermit, mut body: Body) -> Body {
        let (sender, mut pieces) = mpsc::channel(PIECES_MAX);
        let pump = self.records.tasks.spawn(async move {
            let _place = place;
            loop {
                let piece = tokio::select! {
                    piece = body.try_next() => piece?,
                    () = sender.closed() => None,
                };
                let Some(piece) = piece else { return Ok(()) };
                in_time("reader", sender.send(Ok(piece)).map(|_| Ok(()))).await?;
            }
        });
        let failure = stream::once(pump).filter_map(|ended| future::ready(ended.err().map(Err)));
        stream::poll_fn(move |context| pieces.poll_recv(context)).chain(failure).boxed()
    }
}

fn gone(rule: &Rule, transform: &Transform) -> Error {
    Error::conflict(format!(
        "transform {}: its module is no longer in the realm; try again, or set the policy of {} again",
        transform.name, rule.prefix
    ))
}
