//! The raw ABI: a core module in place of a component. This file only moves texts into and out of the module's memory.

use crate::{
    gate::{self, Gate},
    instance::Handled,
    letter::Letter,
};
use althing_plugins::{Engine, Level, State};
use althing_protocol::{Error, Result};
use data_encoding::HEXLOWER;
use std::ops::Range;
use wasmtime::{AsContextMut, Caller, ExternType, Instance, InstancePre, Linker, Memory, Val};

pub(crate) const ON_EVENT: &str = "plugin_on_event";
const INIT: &str = "plugin_init";
const CONFIGURE: &str = "plugin_configure";
const CLEANUP: &str = "plugin_cleanup";
/// The functions that the host calls, with the number of their parameters.
const FUNCTIONS: [(&str, usize); 6] =
    [(INIT, 0), (CONFIGURE, 2), (ON_EVENT, 2), (CLEANUP, 0), ("wasm_alloc", 1), ("alloc", 1)];
const PAGE_BYTES: usize = 64 << 10;

pub(crate) type Linked = InstancePre<State<Gate>>;
type Store<'a> = wasmtime::StoreContextMut<'a, State<Gate>>;

/// The host's side of a module's instance.
#[derive(Default)]
pub(crate) struct RawState {
    /// None while the start function or the allocator runs. A reply to an allocator would need the allocator again.
    instance: Option<(Instance, Memory)>,
    /// The pages that the host has added to a module without an allocator.
    pages: Range<usize>,
}

pub(crate) fn link(engine: &Engine, bytes: &[u8]) -> Result<Linked> {
    let module = engine.load_module(bytes)?;
    let has_memory = matches!(module.get_export("memory"), Some(ExternType::Memory(_)));
    if !has_memory || module.get_export(INIT).is_none() {
        return Err(Error::invalid(format!("must export `memory` and `{INIT}`")));
    }
    for (name, count) in FUNCTIONS {
        let fits = |function: &wasmtime::FuncType| {
            let are_i32 = function.params().chain(function.results()).all(|it| it.is_i32());
            are_i32 && function.params().len() == count && function.results().len() <= 1
        };
        if module.get_export(name).is_some_and(|export| !export.func().is_some_and(fits)) {
            return Err(Error::invalid(format!("`{name}` must take {count} i32, and give 0 or 1")));
        }
    }
    Linker::new(engine.wasmtime())
        .func_wrap("spacedrive", "spacedrive_call", call)
        .and_then(|linker| linker.func_wrap("spacedrive", "spacedrive_log", log))
        .and_then(|linker| linker.instantiate_pre(&module))
        .map_err(|error| Error::invalid(format!("does not fit this host: {error:#}")))
}

/// Makes the instance. The inner error is the guest's answer.
pub(crate) fn init(
    mut store: Store<'_>,
    linked: &Linked,
    config: &str,
) -> wasmtime::Result<Result<(), String>> {
    let instance = linked.instantiate(&mut store)?;
    let memory = instance.get_memory(&mut store, "memory");
    store.data_mut().data.raw.instance = memory.map(|memory| (instance, memory));
    for (name, text) in [(CONFIGURE, Some(config)), (INIT, None)] {
        let code = run(&mut store, name, text)?;
        if code != 0 {
            return Ok(Err(format!("{name} returned {code}")));
        }
    }
    Ok(Ok(()))
}

pub(crate) fn on_event(
    mut store: Store<'_>,
    letter: &Letter,
) -> wasmtime::Result<Result<Handled, String>> {
    let event = format!(r#"{{"topic":"{}","payload":{}}}"#, letter.topic(), letter.payload);
    Ok(match run(&mut store, ON_EVENT, Some(&event))? {
        0 => Ok(Handled::Done),
        1 => Ok(Handled::More),
        code => Err(format!("{ON_EVENT} returned {code}")),
    })
}

pub(crate) fn clean_up(mut store: Store<'_>) -> wasmtime::Result<()> {
    run(&mut store, CLEANUP, None).map(drop)
}

fn call(
    mut caller: Caller<'_, State<Gate>>,
    method_at: u32,
    method_bytes: u32,
    library_at: u32,
    payload_at: u32,
    payload_bytes: u32,
) -> wasmtime::Result<u32> {
    let state = caller.data();
    let memory = instance(state)?.1.data(&caller);
    let reply = text(memory, "method", method_at, method_bytes).and_then(|method| {
        let library = (library_at != 0).then(|| bytes(memory, "library id", library_at, 16));
        // A library id is the first half of a realm's id. The gate refuses each other realm.
        let is_other =
            |id: &String| !state.data.extensions.realm().id().to_string().starts_with(id);
        let realm = library.transpose()?.map(|id| HEXLOWER.encode(id)).filter(is_other);
        let payload = text(memory, "payload", payload_at, payload_bytes)?;
        state.data.call(method, realm.as_deref(), payload, state.yields())
    });
    give(&mut caller.as_context_mut(), &reply.unwrap_or_else(gate::error_json))
}

fn log(caller: Caller<'_, State<Gate>>, level: u32, at: u32, count: u32) -> wasmtime::Result<()> {
    let line = text(instance(caller.data())?.1.data(&caller), "line of the log", at, count);
    let level = [Level::Debug, Level::Info, Level::Warn].get(level as usize);
    let line = line.map_err(|error| wasmtime::Error::msg(error.message))?;
    caller.data().lines.add(*level.unwrap_or(&Level::Error), line);
    Ok(())
}

fn instance(state: &State<Gate>) -> wasmtime::Result<(Instance, Memory)> {
    let fault = "called the host from its allocator or its start function; call it from elsewhere";
    state.data.raw.instance.ok_or_else(|| wasmtime::Error::msg(fault))
}

fn bytes<'a>(memory: &'a [u8], name: &str, at: u32, count: u32) -> Result<&'a [u8]> {
    memory.get(at as usize..).and_then(|rest| rest.get(..count as usize)).ok_or_else(|| {
        Error::invalid(format!("{name}: {count} bytes at {at} lie outside the memory; check both"))
    })
}

fn text<'a>(memory: &'a [u8], name: &str, at: u32, count: u32) -> Result<&'a str> {
    str::from_utf8(bytes(memory, name, at, count)?)
        .map_err(|_| Error::invalid(format!("{name}: is no UTF-8; send bytes in base64")))
}

/// Calls the export `name`. A missing export and a missing result count as 0.
fn run(store: &mut Store<'_>, name: &str, text: Option<&str>) -> wasmtime::Result<i32> {
    let Some(function) = instance(store.data())?.0.get_func(&mut *store, name) else {
        return Ok(0);
    };
    let args = match text {
        Some(text) => vec![Val::I32(give(store, text)? as i32), Val::I32(text.len() as i32)],
        None => Vec::new(),
    };
    let mut results = vec![Val::I32(0); function.ty(&*store).results().len()];
    function.call(store, &args, &mut results)?;
    Ok(results.first().and_then(Val::i32).unwrap_or(0))
}

/// Writes `text` and a zero byte into the guest's memory, and gives their address.
fn give(store: &mut Store<'_>, text: &str) -> wasmtime::Result<u32> {
    let ((instance, memory), count) = (instance(store.data())?, text.len() + 1);
    let mut find = |name| instance.get_func(&mut *store, name);
    let at = if let Some(allocator) = find("wasm_alloc").or_else(|| find("alloc")) {
        store.data_mut().data.raw.instance = None;
        let at = allocator.typed::<u32, u32>(&*store)?.call(&mut *store, count as u32)?;
        store.data_mut().data.raw.instance = Some((instance, memory));
        at as usize
    } else {
        if store.data().data.raw.pages.len() < count {
            // Pages are never given back, so each new place is at least twice as large.
            let size = count.next_power_of_two().max(PAGE_BYTES);
            let start = memory.grow(&mut *store, (size / PAGE_BYTES) as u64)? as usize * PAGE_BYTES;
            store.data_mut().data.raw.pages = start..start + size;
        }
        store.data().data.raw.pages.start
    };
    let place = memory.data_mut(store).get_mut(at..).and_then(|rest| rest.get_mut(..count));
    let Some([place @ .., end]) = place.filter(|_| at != 0) else {
        wasmtime::bail!("its allocator gave the address {at}, which has no room for {count} bytes");
    };
    place.copy_from_slice(text.as_bytes());
    *end = 0;
    Ok(at as u32)
}
