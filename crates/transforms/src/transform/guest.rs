//! An instance of a transform.
//!
//! The guest is not trusted: each address and length that it gives is checked before anything is read or written there,
//! and before the host takes memory of its own.

use super::Ready;
use crate::limits::{CALL_TIME_MAX, CHUNK_BYTES, TABLE_ELEMENTS_MAX};
use althing_plugins::Stop;
use althing_protocol::{Error, Result};
use std::{ops::Range, sync::Arc, time::Instant};
use wasmtime::{
    Instance, Memory, ResourceLimiter, Store, Trap, TypedFunc, UpdateDeadline, WasmParams,
    WasmResults,
};

const PAGE_BYTES: usize = 64 << 10;

/// The guest's limits, which the engine asks for while the guest runs.
struct Bounds {
    memory_bytes_max: usize,
    /// Whether the guest wanted more memory than it may have.
    was_too_large: bool,
    deadline: Instant,
    was_late: bool,
    stop: Arc<Stop>,
}

impl ResourceLimiter for Bounds {
    fn memory_growing(
        &mut self,
        _: usize,
        wanted: usize,
        _: Option<usize>,
    ) -> wasmtime::Result<bool> {
        let fits = wanted <= self.memory_bytes_max;
        self.was_too_large |= !fits;
        Ok(fits)
    }

    fn table_growing(
        &mut self,
        _: usize,
        wanted: usize,
        _: Option<usize>,
    ) -> wasmtime::Result<bool> {
        Ok(wanted <= TABLE_ELEMENTS_MAX)
    }
}

/// A transform that runs, with its memory from call to call.
pub(super) struct Guest<'a> {
    ready: &'a Ready,
    store: Store<Bounds>,
    instance: Instance,
    memory: Memory,
    alloc: TypedFunc<u32, u32>,
    dealloc: TypedFunc<(u32, u32), ()>,
    process: TypedFunc<(u32, u32), u64>,
}

impl<'a> Guest<'a> {
    /// Starts the guest and gives it its arguments.
    ///
    /// # Errors
    /// `guest-failed` when it ends at that.
    pub(super) fn start(ready: &'a Ready, stop: &Arc<Stop>) -> Result<Self> {
        let engine = ready.module.wasmtime().engine();
        let pages = ready.transform.resources.max_memory_pages as usize;
        let mut store = Store::new(
            engine,
            Bounds {
                memory_bytes_max: pages * PAGE_BYTES,
                was_too_large: false,
                deadline: Instant::now() + CALL_TIME_MAX,
                was_late: false,
                stop: Arc::clone(stop),
            },
        );
        store.limiter(|bounds| bounds);
        store.set_epoch_deadline(1);
        store.epoch_deadline_callback(|mut store| {
            let bounds = store.data_mut();
            bounds.was_late |= Instant::now() > bounds.deadline;
            match bounds.was_late || bounds.stop.is_told() {
                true => Err(wasmtime::Error::msg("was ended")),
                false => Ok(UpdateDeadline::Continue(1)),
            }
        });
        let made = refuel(&mut store, ready)
            .and_then(|()| Instance::new(&mut store, ready.module.wasmtime(), &[]));
        let instance = made.map_err(|error| failed(ready, &store, "does not start", &error))?;
        let guest = (|| {
            Ok(Self {
                memory: instance
                    .get_memory(&mut store, "memory")
                    .ok_or_else(|| wasmtime::Error::msg("has no memory"))?,
                alloc: instance.get_typed_func(&mut store, "alloc")?,
                dealloc: instance.get_typed_func(&mut store, "dealloc")?,
                process: instance.get_typed_func(&mut store, "process")?,
                ready,
                instance,
                store,
            })
        })();
        // The module was checked for these.
        let mut guest: Self =
            guest.map_err(|error: wasmtime::Error| Error::internal(error.to_string()))?;
        guest.configure()?;
        Ok(guest)
    }

    fn configure(&mut self) -> Result<()> {
        let configure =
            self.instance.get_typed_func::<(u32, u32), ()>(&mut self.store, "configure");
        let Ok(configure) = configure else {
            return match self.ready.transform.args.is_empty() {
                true => Ok(()),
                false => Err(Error::invalid("args: this transform takes none")),
            };
        };
        let args = self.ready.transform.args();
        let given = self.give(&args)?;
        let what = format!("refuses its args {}", String::from_utf8_lossy(&args));
        self.call(&what, &configure, given)?;
        self.free(given)
    }

    /// Gives the guest a chunk, and `take` the output, piece by piece.
    ///
    /// # Errors
    /// `guest-failed`, and the errors of `take`.
    pub(super) fn process(
        &mut self,
        chunk: &[u8],
        take: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        let given = self.give(chunk)?;
        let process = self.process.clone();
        let made = self.call("failed", &process, given)?;
        let made = self.taken(made, take)?;
        self.free(given)?;
        // A guest may work where its input lies.
        if made.0 == given.0 { Ok(()) } else { self.free(made) }
    }

    /// Gives `take` the rest.
    ///
    /// # Errors
    /// As [`process`](Self::process).
    pub(super) fn finish(&mut self, take: &mut dyn FnMut(&[u8]) -> Result<()>) -> Result<()> {
        let Ok(finish) = self.instance.get_typed_func::<(), u64>(&mut self.store, "finish") else {
            return Ok(());
        };
        let made = self.call("failed at the end", &finish, ())?;
        let made = self.taken(made, take)?;
        self.free(made)
    }

    /// Puts `bytes` into memory that the guest provides.
    fn give(&mut self, bytes: &[u8]) -> Result<(u32, u32)> {
        let len = u32::try_from(bytes.len()).map_err(|_| Error::internal("chunk: is too long"))?;
        self.store.data_mut().deadline = Instant::now() + CALL_TIME_MAX;
        refuel(&mut self.store, self.ready).map_err(|error| Error::internal(error.to_string()))?;
        let alloc = self.alloc.clone();
        let at = self.call("failed to take memory", &alloc, len)?;
        let range = self.range(at, len)?;
        self.memory.data_mut(&mut self.store)[range].copy_from_slice(bytes);
        Ok((at, len))
    }

    /// Reads the guest's output.
    fn taken(&self, made: u64, take: &mut dyn FnMut(&[u8]) -> Result<()>) -> Result<(u32, u32)> {
        let (at, len) = ((made >> 32) as u32, made as u32);
        let range = self.range(at, len)?;
        self.memory.data(&self.store)[range].chunks(CHUNK_BYTES).try_for_each(take)?;
        Ok((at, len))
    }

    fn free(&mut self, (at, len): (u32, u32)) -> Result<()> {
        let dealloc = self.dealloc.clone();
        self.call("failed to free memory", &dealloc, (at, len))
    }

    /// A place in the guest's memory, if it is one.
    fn range(&self, at: u32, len: u32) -> Result<Range<usize>> {
        let (start, end) = (at as usize, at as usize + len as usize);
        let size = self.memory.data_size(&self.store);
        if end <= size {
            return Ok(start..end);
        }
        Err(Error::new(
            althing_protocol::Kind::GuestFailed,
            format!("names {len} bytes at {at} of its memory, which has {size}"),
        ))
    }

    fn call<A: WasmParams, R: WasmResults>(
        &mut self,
        what: &str,
        function: &TypedFunc<A, R>,
        given: A,
    ) -> Result<R> {
        if self.store.data().stop.is_told() {
            // By now, nobody may look at the clock any more.
            return Err(Error::unavailable("was ended"));
        }
        let done = function.call(&mut self.store, given);
        done.map_err(|error| failed(self.ready, &self.store, what, &error))
    }
}

fn refuel(store: &mut Store<Bounds>, ready: &Ready) -> wasmtime::Result<()> {
    store.set_fuel(ready.transform.resources.fuel_limit.unwrap_or(u64::MAX))
}

/// Why the guest has ended, and what to do, if a limit was the reason.
fn failed(ready: &Ready, store: &Store<Bounds>, what: &str, error: &wasmtime::Error) -> Error {
    let (bounds, resources) = (store.data(), &ready.transform.resources);
    let why = if error.downcast_ref::<Trap>() == Some(&Trap::OutOfFuel) {
        let fuel = resources.fuel_limit.unwrap_or(u64::MAX);
        format!("a call needs more than {fuel} units of fuel; raise resources.fuel_limit")
    } else if bounds.was_late {
        format!("a call took longer than {} s", CALL_TIME_MAX.as_secs())
    } else if bounds.was_too_large {
        let pages = resources.max_memory_pages;
        format!("it needs more than {pages} pages of memory; raise resources.max_memory_pages")
    } else if error.downcast_ref::<Trap>() == Some(&Trap::UnreachableCodeReached) {
        // So a program says no: the ABI has no words for it.
        "it gave up; its input may be damaged, or nothing that it takes".to_owned()
    } else {
        error.root_cause().to_string()
    };
    Error::new(althing_protocol::Kind::GuestFailed, format!("{what}: {why}"))
}
