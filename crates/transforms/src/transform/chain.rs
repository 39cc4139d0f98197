//! Transforms one behind the other.
//!
//! Each runs on a thread of its own, and waits when the next one is slower. An error goes down the pipes like
//! bytes do, so the output ends with the first reason, and never as if it were whole.

use super::{Ready, guest::Guest, named};
use crate::limits::CHUNK_BYTES;
use althing_plugins::Stop;
use althing_protocol::{Error, Result};
use std::{
    io::{ErrorKind, Read},
    mem,
    sync::{
        Arc,
        mpsc::{Receiver, SyncSender, sync_channel},
    },
    thread,
    time::Duration,
};

/// Pieces that wait between two transforms.
const WAITING_MAX: usize = 4;
/// How often a running transform is asked whether it is late.
const LOOK: Duration = Duration::from_millis(50);
/// The engine's own limit for a guest's stack, and room for the host above it.
const THREAD_STACK_BYTES: usize = althing_plugins::limits::STACK_BYTES_MAX + (1 << 20);

/// Bytes, or that there are no more. A pipe that just ends is broken.
type Piece = Result<Option<Vec<u8>>>;

/// Transforms that work on the output of each other.
#[derive(Clone)]
pub struct Chain(Vec<Arc<Ready>>);

impl Chain {
    pub(super) fn of(transforms: Vec<Arc<Ready>>) -> Self {
        Self(transforms)
    }

    /// Whether it changes nothing.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Sends all of `input` through the chain, and gives `take` the output as it comes. If this ends early, a
    /// thread may still wait for `input`, and ends with it.
    ///
    /// # Errors
    /// Those of `input` and `take`, and `guest-failed` with the name of the transform that failed. The output is then
    /// not whole.
    pub fn run(
        &self,
        input: impl Read + Send + 'static,
        mut take: impl FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        let stop = Arc::<Stop>::default();
        let ended = self.start(input, &stop).and_then(|last| drain(&last, &mut take));
        // A transform that still works, works for nobody.
        stop.tell();
        ended
    }

    /// Starts the threads. The last one sends here.
    fn start(
        &self,
        input: impl Read + Send + 'static,
        stop: &Arc<Stop>,
    ) -> Result<Receiver<Piece>> {
        let (sender, mut last) = sync_channel(WAITING_MAX);
        spawn("transform-input", move || read(input, &sender))?;
        for ready in &self.0 {
            let (sender, next) = sync_channel(WAITING_MAX);
            let before = mem::replace(&mut last, next);
            let (ready, stop) = (Arc::clone(ready), Arc::clone(stop));
            spawn(&ready.transform.name.clone(), move || work(&ready, &stop, &before, &sender))?;
        }
        if let Some(first) = self.0.first() {
            let (engine, stop) = (first.module.wasmtime().engine().clone(), Arc::clone(stop));
            spawn("transform-clock", move || look(&engine, &stop))?;
        }
        Ok(last)
    }
}

fn spawn(name: &str, work: impl FnOnce() + Send + 'static) -> Result<()> {
    let thread =
        thread::Builder::new().name(name.into()).stack_size(THREAD_STACK_BYTES).spawn(work);
    thread.map(drop).map_err(|error| Error::unavailable(format!("thread {name}: {error}")))
}

/// Lets running guests look at the clock, and at `stop`.
fn look(engine: &wasmtime::Engine, stop: &Stop) {
    while !stop.sleep(LOOK) {
        engine.increment_epoch();
    }
    engine.increment_epoch();
}

/// Everything that comes, to `take`.
fn drain(pieces: &Receiver<Piece>, take: &mut dyn FnMut(&[u8]) -> Result<()>) -> Result<()> {
    loop {
        match next(pieces)? {
            Some(piece) => take(&piece)?,
            None => return Ok(()),
        }
    }
}

fn next(pieces: &Receiver<Piece>) -> Piece {
    pieces.recv().unwrap_or_else(|_| Err(Error::internal("transforms: a thread ended early")))
}

/// Nobody wants what is sent any more.
struct Gone;

fn send(to: &SyncSender<Piece>, piece: Piece) -> std::result::Result<(), Gone> {
    to.send(piece).map_err(|_| Gone)
}

fn read(mut input: impl Read, to: &SyncSender<Piece>) {
    loop {
        let mut piece = vec![0; CHUNK_BYTES];
        let piece = match input.read(&mut piece) {
            Ok(0) => Ok(None),
            Ok(len) => {
                piece.truncate(len);
                Ok(Some(piece))
            }
            Err(error) if error.kind() == ErrorKind::Interrupted => continue,
            Err(error) => Err(Error::unavailable(format!("input: {error}"))),
        };
        let is_last = !matches!(piece, Ok(Some(_)));
        if send(to, piece).is_err() || is_last {
            return;
        }
    }
}

/// Runs one transform on all that comes.
fn work(ready: &Ready, stop: &Arc<Stop>, from: &Receiver<Piece>, to: &SyncSender<Piece>) {
    let last = match transform(ready, stop, from, to) {
        Ok(()) => Ok(None),
        Err(Failed::Here(error)) => Err(named(&ready.transform.name, error)),
        Err(Failed::Before(error)) => Err(error),
    };
    // Nobody may be there to hear it.
    let _ = send(to, last);
}

/// Where a chain failed.
enum Failed {
    Here(Error),
    Before(Error),
}

fn transform(
    ready: &Ready,
    stop: &Arc<Stop>,
    from: &Receiver<Piece>,
    to: &SyncSender<Piece>,
) -> std::result::Result<(), Failed> {
    let mut take = |piece: &[u8]| {
        send(to, Ok(Some(piece.to_vec()))).map_err(|Gone| Error::unavailable("output: is closed"))
    };
    let mut guest = Guest::start(ready, stop).map_err(Failed::Here)?;
    let mut waiting = Vec::with_capacity(CHUNK_BYTES);
    while let Some(piece) = next(from).map_err(Failed::Before)? {
        let mut rest = &piece[..];
        while !rest.is_empty() {
            let (now, later) = rest.split_at(rest.len().min(CHUNK_BYTES - waiting.len()));
            waiting.extend_from_slice(now);
            rest = later;
            if waiting.len() == CHUNK_BYTES {
                guest.process(&waiting, &mut take).map_err(Failed::Here)?;
                waiting.clear();
            }
        }
    }
    if !waiting.is_empty() {
        guest.process(&waiting, &mut take).map_err(Failed::Here)?;
    }
    guest.finish(&mut take).map_err(Failed::Here)
}
