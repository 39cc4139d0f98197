//! Runs one stage of a transform chain: splits the input into chunks and forwards the guest's output.

use crate::{
    command,
    guest::{Code, Guest, Program},
    limits::CHUNK_BYTES,
    pipe::{self, Batch},
};
use althing_plugins::Stop;
use althing_protocol::Result;
use bytes::Bytes;
use std::{
    sync::Arc,
    time::{Duration, Instant},
};

/// Output is flushed immediately if this long has passed since the last batch, as batching does not help slow guests.
const BATCH_TIME: Duration = Duration::from_millis(1);

/// Runs `program` over all of `input`. The caller sends the outcome as the last message to `output`.
pub(crate) fn run(
    program: &Program,
    stop: Arc<Stop>,
    mut input: pipe::Receiver,
    output: &pipe::Sender,
) -> Result<()> {
    let image = match &program.code {
        Code::Image(image) => image,
        Code::Command(it) => return command::run(it, program, stop, input, output),
    };
    let mut outlet = Outlet { pipe: output, batch: Batch::default(), sent: Instant::now() };
    // Only this stage's errors are labelled with its name, not upstream ones.
    let named = |error| program.transform.named(error);
    let mut guest = Guest::start(image, program, stop).map_err(named)?;
    let mut rest = Vec::new();
    while let Some(batch) = input.blocking_recv().ok_or_else(pipe::broken)?? {
        for piece in batch {
            let process = |chunk: &[u8]| guest.process(chunk, &mut |piece| outlet.push(piece));
            whole_chunks(&mut rest, &piece, process).map_err(named)?;
        }
        outlet.flush()?;
    }
    if !rest.is_empty() {
        guest.process(&rest, &mut |piece| outlet.push(piece)).map_err(named)?;
    }
    guest.finish(&mut |piece| outlet.push(piece)).map_err(named)?;
    outlet.flush()
}

/// Calls `take` for each full chunk of `rest` followed by `piece`, and leaves the remainder in `rest`.
fn whole_chunks(
    rest: &mut Vec<u8>,
    mut piece: &[u8],
    mut take: impl FnMut(&[u8]) -> Result<()>,
) -> Result<()> {
    if !rest.is_empty() {
        let (head, tail) = piece.split_at(piece.len().min(CHUNK_BYTES - rest.len()));
        rest.extend_from_slice(head);
        piece = tail;
        if rest.len() == CHUNK_BYTES {
            take(rest)?;
            rest.clear();
        }
    }
    let (chunks, remainder) = piece.as_chunks::<CHUNK_BYTES>();
    rest.extend_from_slice(remainder);
    chunks.iter().try_for_each(|chunk| take(chunk))
}

/// Gathers the output of a guest into batches.
struct Outlet<'a> {
    pipe: &'a pipe::Sender,
    batch: Batch,
    sent: Instant,
}

impl Outlet<'_> {
    fn push(&mut self, piece: Bytes) -> Result<()> {
        self.batch.push(piece);
        if self.batch.is_full() || self.sent.elapsed() >= BATCH_TIME {
            self.flush()?;
        }
        Ok(())
    }

    fn flush(&mut self) -> Result<()> {
        if !self.batch.is_empty() {
            self.pipe.blocking_send(self.batch.take()).map_err(|_| pipe::broken())?;
            self.sent = Instant::now();
        }
        Ok(())
    }
}
