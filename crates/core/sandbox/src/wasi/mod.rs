//! WASI preview 2 for replicated guests, as the runtimes of Python and JavaScript need it. Time and randomness come
//! from the log entry.
//!
//! ```text
//!   clocks    the entry's time plus the time that the guest has slept; sleeping is virtual
//!   random    a stream seeded by the entry
//!   cli       lines of stdout and stderr go to the program's log; stdin is empty; exit fails
//!   nothing   stubs for the rest: no environment, files or sockets
//! ```
//!
//! Everything here is synchronous, the same on every node, and charged like any other import. A guest that does not
//! import WASI pays nothing for it.

mod cli;
mod clocks;
mod nothing;
mod random;
mod types;

use crate::{
    fault::Broken,
    imports::{Entered, offer_plain},
    limits,
    state::State,
};
use std::borrow::Cow;
use wasmtime::{
    Result,
    component::{Component, Linker, LinkerInstance, ResourceTable, ResourceTableError},
};

pub(crate) use cli::flush;
pub use nothing::{define_stubs, stub_value};
pub use types::{
    Absent, Closed, Datetime, In, InputStream, Out, OutputStream, Pollable, STDERR, STDOUT,
    StreamError, forget,
};

/// Supported WASI preview 2 packages, at any 0.2.x version.
const PACKAGES: &[&str] = &["cli", "clocks", "filesystem", "http", "io", "random", "sockets"];

/// Hint included in the error for an unsupported WASI import.
pub(crate) const REFUSED: &str = "of WASI, version 0.2 of cli, clocks, filesystem, http, io, random \
     and sockets is offered (files, sockets and http as ones that are never there); build it for \
     preview 2, or without WASI";

/// Returns whether `name` is a WASI preview 2 interface.
pub(crate) fn offers(name: &str) -> bool {
    canonical(name).is_some()
}

/// The name under which all versions of an interface are defined. The linker matches any `@0.2.x` import to this name.
pub fn canonical(name: &str) -> Option<String> {
    let (interface, version) = name.strip_prefix("wasi:")?.split_once('@')?;
    let (package, _) = interface.split_once('/')?;
    let patch = version.strip_prefix("0.2.")?;
    let is_patch = !patch.is_empty() && patch.bytes().all(|byte| byte.is_ascii_digit());
    (is_patch && PACKAGES.contains(&package)).then(|| format!("wasi:{interface}@0.2.0"))
}

/// Defines the WASI imports of `component`.
pub(crate) fn define(linker: &mut Linker<State>, component: &Component) -> Result<()> {
    // Defines a stub for every import first. The real implementations then shadow their stubs.
    linker.allow_shadowing(true);
    define_stubs(linker, component, nothing::call)?;
    clocks::define(linker)?;
    random::define(linker)?;
    cli::define(linker)
}

/// The linker instance for an interface like `io/poll`.
pub fn interface<'a, T: 'static>(
    linker: &'a mut Linker<T>,
    name: &str,
) -> Result<LinkerInstance<'a, T>> {
    linker.instance(&format!("wasi:{name}@0.2.0"))
}

/// The WASI state of one call.
pub(crate) struct Wasi {
    slept_us: u64,
    random: Option<Box<blake3::OutputReader>>,
    pollables: ResourceTable,
    stdout: cli::Line,
    stderr: cli::Line,
}

impl Default for Wasi {
    /// Does not allocate, since most guests never use WASI.
    fn default() -> Self {
        let mut pollables = ResourceTable::new();
        pollables.set_max_capacity(limits::HANDLES_MAX);
        Self {
            slept_us: 0,
            random: None,
            pollables,
            stdout: cli::Line::default(),
            stderr: cli::Line::default(),
        }
    }
}

/// Builds a guest fault. `text` is a message fragment such as "polled ...".
fn broken(text: impl Into<Cow<'static, str>>) -> wasmtime::Error {
    wasmtime::Error::new(Broken::Wasi(text.into()))
}

fn handles(error: ResourceTableError) -> wasmtime::Error {
    match error {
        ResourceTableError::Full => {
            broken(format!("has more than {} pollables; drop some", limits::HANDLES_MAX))
        }
        other => broken(format!("used a handle wrongly: {other}")),
    }
}

/// Prices in addition to those in [`fuel`](crate::fuel).
mod price {
    /// Cost of reading a clock.
    pub(super) const CLOCK: u64 = 500;
    /// Cost of creating or checking a pollable.
    pub(super) const POLLABLE: u64 = 500;
    /// Cost per pollable passed to `poll`, in addition to `POLLABLE`.
    pub(super) const POLLED: u64 = 50;
    /// Base cost of requesting random data.
    pub(super) const RANDOM: u64 = 500;
    /// Cost per random byte.
    pub(super) const RANDOM_PER_BYTE: u64 = 4;
    /// Base cost of a stream operation.
    pub(super) const STREAM: u64 = 500;
    /// Cost per byte written, covering the newline search, decoding and copying.
    pub(super) const WRITE_PER_BYTE: u64 = 2;
    /// Cost per completed output line, even if it is dropped.
    pub(super) const LINE: u64 = 200;
    /// Base cost of calling a stub, whose arguments are lifted dynamically.
    pub(super) const NOTHING: u64 = 2_000;
    /// Cost per value in a stub's arguments.
    pub(super) const NOTHING_PER_VALUE: u64 = 50;
}
