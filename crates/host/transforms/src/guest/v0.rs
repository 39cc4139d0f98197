//! ABI v0: bare modules.
//!
//! The guest is untrusted, so every pointer and length is bounds-checked before the host accesses memory or allocates.

use super::{
    Take,
    bounds::{Store, call},
    copy_out, printable,
};
use crate::Transform;
use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use std::ops::Range;
use wasmtime::{Instance, Memory, Module, TypedFunc, WasmParams, WasmResults};

/// A range within the guest's memory.
type Buffer = Range<usize>;

pub(super) fn compile(engine: &Engine, bytes: &[u8]) -> Result<Module> {
    let module = engine.load_module(bytes)?;
    if let Some(import) = module.imports().next() {
        return Err(Error::invalid(format!(
            "image: imports {} of {:?}; a transform must not import anything",
            import.name().escape_debug(),
            import.module()
        )));
    }
    Ok(module)
}

pub(crate) struct Guest {
    store: Store,
    memory: Memory,
    alloc: TypedFunc<u32, u32>,
    dealloc: TypedFunc<(u32, u32), ()>,
    process: TypedFunc<(u32, u32), u64>,
    finish: Option<TypedFunc<(), u64>>,
    refusal: Option<TypedFunc<(), u64>>,
}

impl Guest {
    pub(super) fn start(mut store: Store, module: &Module, transform: &Transform) -> Result<Self> {
        let instance =
            call(&mut store, "failed to start", |store| Instance::new(store, module, &[]))?;
        let memory = instance.get_memory(&mut store, "memory");
        let mut exports = Exports { instance, store: &mut store };
        let configure = exports.optional("configure(i32, i32) -> ()")?;
        let mut guest = Self {
            memory: memory
                .ok_or_else(|| Error::invalid("image: exports no memory called \"memory\""))?,
            alloc: exports.needed("alloc(i32) -> (i32)")?,
            dealloc: exports.needed("dealloc(i32, i32) -> ()")?,
            process: exports.needed("process(i32, i32) -> (i64)")?,
            finish: exports.optional("finish() -> (i64)")?,
            // Ignore a type mismatch, since an older module may export an unrelated `refusal`.
            refusal: instance.get_typed_func(&mut store, "refusal").ok(),
            store,
        };
        if let Some(configure) = configure {
            guest.configure(&configure, &transform.args_json())?;
        }
        Ok(guest)
    }

    fn configure(&mut self, configure: &TypedFunc<(u32, u32), ()>, args: &str) -> Result<()> {
        let buffer = self.give(args.as_bytes())?;
        let configured = call(&mut self.store, "failed to start", |store| {
            configure.call(store, address(&buffer))
        });
        if self.store.data().has_refused {
            let reason = self.refusal().unwrap_or_else(|| {
                "an argument is missing, unknown or wrong; see the transform's documentation".into()
            });
            return Err(Error::invalid(format!("refuses its args {args}: {reason}")));
        }
        configured?;
        self.free(&buffer)
    }

    pub(super) fn process(&mut self, chunk: &[u8], take: Take<'_>) -> Result<()> {
        let input = self.give(chunk)?;
        let result =
            call(&mut self.store, "failed", |store| self.process.call(store, address(&input)));
        let result = result.map_err(|error| self.explained(error))?;
        let output = self.pass_on(chunk.len(), result, take)?;
        self.free(&input)?;
        // An output that overlaps the input is not a separate allocation: freeing it would be a double free.
        if input.contains(&output.start) || output.contains(&input.start) {
            return Ok(());
        }
        self.free(&output)
    }

    pub(super) fn finish(&mut self, take: Take<'_>) -> Result<()> {
        let Some(finish) = &self.finish else { return Ok(()) };
        let result = call(&mut self.store, "failed at the end", |store| finish.call(store, ()));
        let result = result.map_err(|error| self.explained(error))?;
        let output = self.pass_on(0, result, take)?;
        self.free(&output)
    }

    /// Replaces `error` with the guest's rejection message, if it provides one.
    fn explained(&mut self, error: Error) -> Error {
        self.refusal().map_or(error, |why| Error::guest_failed(format!("refuses its input: {why}")))
    }

    fn refusal(&mut self) -> Option<String> {
        let refusal = self.refusal.as_ref().filter(|_| self.store.data().has_refused)?;
        let result = call(&mut self.store, "failed", |store| refusal.call(store, ())).ok()?;
        let text = self.buffer((result >> 32) as u32, result as u32).ok()?;
        Some(printable(self.memory.data(&self.store)[text].utf8_chunks().next()?.valid()))
    }

    /// Copies a chunk or the arguments into a buffer that the guest provides.
    fn give(&mut self, bytes: &[u8]) -> Result<Buffer> {
        let len = bytes.len() as u32;
        let at = call(&mut self.store, "failed to allocate memory", |store| {
            self.alloc.call(store, len)
        })?;
        let buffer = self.buffer(at, len)?;
        self.memory.data_mut(&mut self.store)[buffer.clone()].copy_from_slice(bytes);
        Ok(buffer)
    }

    fn pass_on(&mut self, input_bytes: usize, result: u64, take: Take<'_>) -> Result<Buffer> {
        let output = self.buffer((result >> 32) as u32, result as u32)?;
        self.store.data_mut().output.count(input_bytes, output.len())?;
        copy_out(&self.memory.data(&self.store)[output.clone()], take)?;
        Ok(output)
    }

    fn free(&mut self, buffer: &Buffer) -> Result<()> {
        call(&mut self.store, "failed to free memory", |store| {
            self.dealloc.call(store, address(buffer))
        })
    }

    fn buffer(&self, at: u32, len: u32) -> Result<Buffer> {
        let size = self.memory.data_size(&self.store);
        match at.checked_add(len) {
            Some(end) if end as usize <= size => Ok(at as usize..end as usize),
            _ => Err(Error::guest_failed(format!(
                "refers to {len} bytes at {at} of its memory, which has {size}; fix the transform"
            ))),
        }
    }
}

/// Converts a buffer to a guest pointer and length.
fn address(buffer: &Buffer) -> (u32, u32) {
    (buffer.start as u32, buffer.len() as u32)
}

/// Looks up ABI functions. Each `export` argument is a name plus a signature for error messages.
struct Exports<'a> {
    instance: Instance,
    store: &'a mut Store,
}

impl Exports<'_> {
    fn optional<A: WasmParams, R: WasmResults>(
        &mut self,
        export: &str,
    ) -> Result<Option<TypedFunc<A, R>>> {
        let name = export.split_once('(').map_or(export, |(name, _)| name);
        if self.instance.get_export(&mut *self.store, name).is_none() {
            return Ok(None);
        }
        let function = self.instance.get_typed_func(&mut *self.store, name).map(Some);
        function
            .map_err(|_| Error::invalid(format!("image: the export {export} has the wrong type")))
    }

    fn needed<A: WasmParams, R: WasmResults>(&mut self, export: &str) -> Result<TypedFunc<A, R>> {
        self.optional(export)?
            .ok_or_else(|| Error::invalid(format!("image: the export {export} is missing")))
    }
}
