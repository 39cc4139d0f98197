//! An instance of a transform, of either ABI.
//!
//! ```text
//!   v0      bare modules
//!   v1      components of the world in `wit/transform`
//!   bounds  memory, fuel, time and output, the same for both
//! ```

mod bounds;
mod v0;
mod v1;

pub(crate) use bounds::{OutputBudget, lack_of_fuel, lack_of_memory};

use crate::{
    Transform,
    limits::{CHUNK_BYTES, IMAGE_BYTES_MAX},
};
use althing_plugins::{Clock, Engine, Stop};
use althing_protocol::{Error, Result};
use althing_wasi::{Command, Foreign};
use bytes::Bytes;
use std::{
    sync::Arc,
    thread::{self, JoinHandle},
    time::Duration,
};

/// The guest stack limit plus headroom for host frames.
const THREAD_STACK_BYTES: usize = althing_plugins::limits::STACK_BYTES_MAX + (1 << 20);

/// Output callback. May block on a slow reader.
type Take<'a> = &'a mut dyn FnMut(Bytes) -> Result<()>;

/// A transform, ready to run.
pub(crate) struct Program {
    pub(crate) transform: Transform,
    pub(crate) code: Code,
    pub(crate) clock: Arc<Clock>,
    pub(crate) call_time: Duration,
}

/// The compiled code of a transform.
pub(crate) enum Code {
    /// A module or component that the host calls once per chunk.
    Image(Image),
    /// A WASI command that reads stdin and writes stdout.
    Command(Command),
}

/// A compiled image that imports nothing.
pub(crate) enum Image {
    V0(wasmtime::Module),
    V1(wasmtime::component::Component),
}

impl Code {
    pub(crate) fn compile(engine: &Engine, bytes: &[u8]) -> Result<Self> {
        if bytes.len() as u64 > IMAGE_BYTES_MAX {
            return Err(Error::invalid(format!("image: has more than {IMAGE_BYTES_MAX} bytes")));
        }
        if let Some(foreign) = Foreign::read(bytes) {
            let command = Command::load(engine, &foreign, bytes);
            return command.map(Self::Command).map_err(|error| error.at("image"));
        }
        match bytes.strip_prefix(b"\0asm") {
            Some([1, 0, 0, 0, ..]) => v0::compile(engine, bytes).map(Image::V0).map(Self::Image),
            Some(_) => v1::compile(engine, bytes).map(Image::V1).map(Self::Image),
            None => Err(Error::invalid(
                "image: is not a WebAssembly binary; use the compiled .wasm file, not text",
            )),
        }
    }
}

/// A transform instance whose memory persists between calls. Use it only on a thread from [`spawn`].
pub(crate) enum Guest {
    V0(Box<v0::Guest>),
    V1(Box<v1::Guest>),
}

impl Guest {
    /// Starts the guest and gives it its arguments.
    pub(crate) fn start(image: &Image, program: &Program, stop: Arc<Stop>) -> Result<Self> {
        Ok(match image {
            Image::V0(module) => {
                let store = bounds::store(module.engine(), program, stop)?;
                Self::V0(Box::new(v0::Guest::start(store, module, &program.transform)?))
            }
            Image::V1(component) => {
                let store = bounds::store(component.engine(), program, stop)?;
                Self::V1(Box::new(v1::Guest::start(store, component, &program.transform)?))
            }
        })
    }

    pub(crate) fn is_seekable(&self) -> bool {
        matches!(self, Self::V1(guest) if guest.is_seekable)
    }

    /// Passes a chunk to the guest, and its output to `take`.
    pub(crate) fn process(&mut self, chunk: &[u8], take: Take<'_>) -> Result<()> {
        match self {
            Self::V0(guest) => guest.process(chunk, take),
            Self::V1(guest) => guest.process(chunk, take),
        }
    }

    /// Passes the remaining output to `take`.
    pub(crate) fn finish(&mut self, take: Take<'_>) -> Result<()> {
        match self {
            Self::V0(guest) => guest.finish(take),
            Self::V1(guest) => guest.finish(take),
        }
    }
}

/// Starts a thread whose stack is large enough for a guest.
pub(crate) fn spawn<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<JoinHandle<T>> {
    let thread =
        thread::Builder::new().name("althing-transform".into()).stack_size(THREAD_STACK_BYTES);
    thread.spawn(work).map_err(|error| {
        Error::unavailable(format!("cannot start a thread for a transform: {error}"))
    })
}

/// Forwards `output` as copied chunks. Slices would keep the entire buffer alive while queued.
fn copy_out(output: &[u8], take: Take<'_>) -> Result<()> {
    output.chunks(CHUNK_BYTES).map(Bytes::copy_from_slice).try_for_each(take)
}

/// Truncates a guest's error message and removes control characters.
fn printable(text: &str) -> String {
    const CHARS_MAX: usize = 400;
    text.chars().take(CHARS_MAX).map(|c| if c.is_control() { ' ' } else { c }).collect()
}
