//! A WASI command as a stage of a chain: it reads stdin and writes stdout.

use crate::{
    Transform,
    guest::{OutputBudget, Program, lack_of_fuel, lack_of_memory},
    limits::{CHUNK_BYTES, PAGE_BYTES},
    pipe,
};
use althing_plugins::Stop;
use althing_protocol::{Error, Result};
use althing_wasi::{Command, Failure, Host, Run};
use bytes::{Bytes, BytesMut};
use futures::executor::block_on;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    sync::Arc,
    time::{Duration, Instant},
    vec,
};

/// Name of the policy argument that is split into command-line arguments.
pub const ARGV: &str = "argv";

/// The command line of `transform`: its name, `--NAME=VALUE` for each argument, and the words of [`ARGV`].
pub(crate) fn words(transform: &Transform) -> Result<Vec<String>> {
    let mut words = vec![transform.name.clone()];
    for (name, value) in transform.args.iter().filter(|(name, _)| *name != ARGV) {
        words.push(if value.is_empty() {
            format!("--{name}")
        } else {
            format!("--{name}={value}")
        });
    }
    let line = transform.args.get(ARGV).map_or("", String::as_str);
    words.extend(shlex::split(line).ok_or_else(|| {
        Error::invalid(format!("args.{ARGV}: ends within a quote or behind a backslash; close it"))
    })?);
    Ok(words)
}

/// Runs `command` over all of `input`. The caller sends the outcome as the last message to `output`.
pub(crate) fn run(
    command: &Command,
    program: &Program,
    stop: Arc<Stop>,
    input: pipe::Receiver,
    output: &pipe::Sender,
) -> Result<()> {
    let Program { transform, call_time, .. } = program;
    let resources = transform.resources;
    let run = Run {
        words: words(transform)?,
        env: BTreeMap::new(),
        success_codes: vec![0],
        folders: Vec::new(),
        memory_bytes_max: resources.max_memory_pages as usize * PAGE_BYTES,
        fuel_max: resources.fuel_limit,
    };
    let ends = Arc::new(Mutex::new(Ends {
        input: Input { pipe: input, pieces: Vec::new().into_iter(), bytes: 0, end: None },
        output: output.clone(),
        unsent: BytesMut::new(),
        has_written: false,
        budget: OutputBudget::default(),
        call_time: *call_time,
        deadline: Instant::now() + *call_time,
        stop,
    }));
    let ran = command.run(&run, Arc::clone(&ends) as _);
    let mut ends = ends.lock();
    if ran.is_ok() {
        // Drain the input, since an upstream error must be reported even if the command exited early.
        while ends.input.next()?.is_some() {}
    }
    // Upstream errors are not attributed to this transform.
    ends.input.end.take().transpose()?;
    let reason = match ran {
        // Some tools fail silently, and a policy must not store or serve empty output for a file.
        Ok(()) if ends.input.bytes > 0 && !ends.has_written => {
            "wrote nothing to stdout; it may not read this kind of file, or may need an argument to \
             use stdin and stdout"
                .to_owned()
        }
        Ok(()) => return ends.flush(),
        Err(Failure::Ended(error)) => return Err(transform.named(error)),
        Err(Failure::Memory) => lack_of_memory(resources),
        Err(Failure::Fuel) => lack_of_fuel(resources),
        Err(Failure::Failed(how)) => {
            format!("{how}; a transform gets stdin and stdout, but no files and no network")
        }
    };
    Err(transform.named(Error::guest_failed(reason)))
}

/// Reader for the upstream pipe.
struct Input {
    pipe: pipe::Receiver,
    pieces: vec::IntoIter<Bytes>,
    bytes: u64,
    /// The stream's final result, once it has ended.
    end: Option<Result<()>>,
}

impl Input {
    fn next(&mut self) -> Result<Option<Bytes>> {
        loop {
            if let Some(piece) = self.pieces.next() {
                self.bytes += piece.len() as u64;
                return Ok(Some(piece));
            }
            if let Some(end) = &self.end {
                return end.clone().map(|()| None);
            }
            // `blocking_recv` cannot be called inside the command's runtime.
            match block_on(self.pipe.recv()).unwrap_or_else(|| Err(pipe::broken())) {
                Ok(Some(batch)) => self.pieces = batch.into_iter(),
                end => self.end = Some(end.map(drop)),
            }
        }
    }
}

/// A running command's stdin and stdout.
struct Ends {
    input: Input,
    output: pipe::Sender,
    /// Output buffer, since a command may write byte by byte.
    unsent: BytesMut,
    has_written: bool,
    budget: OutputBudget,
    call_time: Duration,
    /// Reset by each piece of input, just as other transforms get a fresh deadline for each chunk.
    deadline: Instant,
    stop: Arc<Stop>,
}

impl Ends {
    fn flush(&mut self) -> Result<()> {
        if self.unsent.is_empty() {
            return Ok(());
        }
        let begun = Instant::now();
        let piece = self.unsent.split().freeze();
        block_on(self.output.send(Ok(Some(vec![piece])))).map_err(|_| pipe::broken())?;
        // Time spent waiting for a slow reader does not count against the deadline.
        self.deadline += begun.elapsed();
        Ok(())
    }
}

impl Host for Ends {
    fn read(&mut self) -> Result<Option<Bytes>> {
        // Flush pending output before waiting for input.
        self.flush()?;
        let piece = self.input.next()?;
        self.budget.count(piece.as_ref().map_or(0, Bytes::len), 0)?;
        self.deadline = Instant::now() + self.call_time;
        Ok(piece)
    }

    fn write(&mut self, bytes: &[u8]) -> Result<()> {
        self.budget.count(0, bytes.len())?;
        self.has_written |= !bytes.is_empty();
        self.unsent.extend_from_slice(bytes);
        if self.unsent.len() < CHUNK_BYTES { Ok(()) } else { self.flush() }
    }

    /// Discards log output. Transforms have no log, but errors quote an excerpt of stderr.
    fn log(&mut self, _: &[u8]) {}

    fn check(&mut self) -> Result<()> {
        if self.stop.is_told() {
            return Err(pipe::broken());
        }
        if Instant::now() > self.deadline {
            return Err(Error::guest_failed(format!(
                "took longer than {} s without reading more input; use a smaller input, or run it as a task",
                self.call_time.as_secs_f64()
            )));
        }
        Ok(())
    }
}
