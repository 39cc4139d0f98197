//! Runs transforms in sequence, as a stream.
//!
//! ```text
//!   input ──> task ──pipe──> thread of a guest ──pipe──> thread of a guest ──pipe──> output
//! ```

use crate::{
    guest::{self, Code, Image, Program},
    limits::{CHUNK_BYTES, RUNNING_MAX},
    pipe::{self, Batch},
    stage,
};
use althing_plugins::Stop;
use althing_protocol::{Error, Result};
use bytes::Bytes;
use futures::{
    FutureExt as _, StreamExt as _, TryStreamExt as _,
    stream::{self, BoxStream},
};
use std::{iter, mem, sync::Arc};
use tokio::{sync::Semaphore, task::JoinHandle};

/// A stream of bytes. If it yields an error, the bytes before it are incomplete.
pub type Body = BoxStream<'static, Result<Bytes>>;

/// A sequence of transforms, each reading the output of the previous one.
#[derive(Clone)]
pub struct Chain {
    pub(crate) programs: Vec<Arc<Program>>,
    pub(crate) is_seekable: bool,
    pub(crate) places: Arc<Semaphore>,
}

impl Chain {
    /// Whether the chain has no transform.
    pub fn is_empty(&self) -> bool {
        self.programs.is_empty()
    }

    /// Whether transforming an input range yields the same range of the full output. True for an empty chain.
    pub fn is_seekable(&self) -> bool {
        self.is_seekable
    }

    /// Returns a warning for each transform whose module does not accept the configured args.
    pub fn unused_args(&self) -> impl Iterator<Item = String> {
        self.programs.iter().filter_map(|program| {
            let Program { transform, code: Code::Image(Image::V0(module)), .. } = &**program else {
                return None;
            };
            let note = "its args are ignored, because its module has no export `configure`";
            (!transform.args.is_empty() && module.get_export("configure").is_none())
                .then(|| format!("transform {}: {note}", transform.name))
        })
    }

    /// Streams `input` through fresh guest instances, yielding buffers of 1 to [`CHUNK_BYTES`] bytes.
    ///
    /// The guests start on the first poll and are subject to backpressure. Dropping the output stops them and drops
    /// `input`.
    ///
    /// An error ends the stream: either one passed through from `input`, `guest-failed` naming the transform, or
    /// `exhausted` if too many transforms are running.
    pub fn stream(&self, input: Body) -> Body {
        let chain = self.clone();
        let batches =
            async move { chain.start(input).map(|run| stream::try_unfold(run, Run::next)) };
        let pieces = |batch: Vec<Bytes>| stream::iter(batch.into_iter().flat_map(cut).map(Ok));
        stream::once(batches).try_flatten().map_ok(pieces).try_flatten().fuse().boxed()
    }

    fn start(&self, input: Body) -> Result<Run> {
        let places = self.programs.iter().map(|_| Arc::clone(&self.places).try_acquire_owned());
        let places = places.collect::<Result<Vec<_>, _>>().map_err(|_| {
            let text = format!("transforms: only {RUNNING_MAX} may run at once; try again later");
            Error::exhausted(text).retry_after_ms(1_000)
        })?;
        let (first, output) = pipe::new();
        let mut run =
            Run { output, feeder: tokio::spawn(feed(input, first)), stop: Arc::default() };
        for (program, place) in self.programs.iter().cloned().zip(places) {
            let (sender, receiver) = pipe::new();
            let input = mem::replace(&mut run.output, receiver);
            let stop = Arc::clone(&run.stop);
            guest::spawn(move || {
                let end = stage::run(&program, stop, input, &sender);
                // The reader may be gone.
                let _ = sender.blocking_send(end.map(|()| None));
                drop(place);
            })?;
        }
        Ok(run)
    }
}

/// A running transform chain.
struct Run {
    output: pipe::Receiver,
    feeder: JoinHandle<Option<()>>,
    stop: Arc<Stop>,
}

impl Run {
    async fn next(mut self) -> Result<Option<(Vec<Bytes>, Self)>> {
        let batch = self.output.recv().await.ok_or_else(pipe::broken)??;
        Ok(batch.map(|batch| (batch, self)))
    }
}

impl Drop for Run {
    fn drop(&mut self) {
        // Running guests notice the stop signal; blocked ones notice their pipe closing.
        self.stop.tell();
        self.feeder.abort();
    }
}

/// Feeds `input` into the first pipe. Returns None if the pipe closes early.
async fn feed(mut input: Body, pipe: pipe::Sender) -> Option<()> {
    let mut batch = Batch::default();
    let end = loop {
        // Send the bytes that are ready instead of waiting for more.
        let next = match batch.is_empty() {
            true => Some(input.next().await),
            false if batch.is_full() => None,
            false => input.next().now_or_never(),
        };
        match next {
            None => pipe.send(batch.take()).await.ok()?,
            Some(Some(Ok(piece))) => batch.push(piece),
            Some(Some(Err(error))) => break Err(error),
            Some(None) => break Ok(None),
        }
    };
    pipe.send(batch.take()).await.ok()?;
    pipe.send(end).await.ok()
}

/// Cuts `bytes` into chunks without a copy.
fn cut(mut bytes: Bytes) -> impl Iterator<Item = Bytes> {
    iter::from_fn(move || (!bytes.is_empty()).then(|| bytes.split_to(bytes.len().min(CHUNK_BYTES))))
}
