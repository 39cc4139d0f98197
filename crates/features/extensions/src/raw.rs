//! The raw ABI, for core modules instead of components. This file only copies strings to and from guest memory.

use crate::{
    code::{Export, PlainProgram},
    gate::{self, Gate, Store},
    instance::Handled,
};
use althing_plugins::{Engine, Level, State};
use althing_protocol::{Error, Result};
use data_encoding::HEXLOWER;
use std::ops::Range;
use wasmtime::{AsContextMut, Caller, Instance, Linker, Memory, Result as OrTrap, Val};

/// A placeholder for the component that every guest needs. The module shares its store, thread and limits.
const EMPTY_COMPONENT: &[u8] = b"\0asm\x0d\0\x01\0";
const PAGE_BYTES: usize = 64 << 10;

pub(crate) type Module = wasmtime::InstancePre<State<Gate>>;
/// The counterpart of a component's export with the parameters `A` and the results `R`.
pub(crate) type Call<A, R> = fn(Store<'_>, &Module, A) -> OrTrap<R>;
type Answer<T = ()> = Result<T, String>;

/// The host's side of a module's instance.
#[derive(Default)]
pub(crate) struct RawState {
    /// `None` while the start function or allocator runs, since replying to a host call would re-enter the allocator.
    instance: Option<(Instance, Memory)>,
    /// Pages allocated by the host for a module that has no allocator.
    pages: Range<usize>,
}

pub(crate) fn link(engine: &Engine, bytes: &[u8]) -> Result<PlainProgram> {
    let module = engine.load_module(bytes)?;
    let linked = Linker::new(engine.wasmtime())
        .func_wrap("spacedrive", "spacedrive_call", call)
        .and_then(|linker| linker.func_wrap("spacedrive", "spacedrive_log", log))
        .and_then(|linker| linker.instantiate_pre(&module))
        .map_err(|_| incompatible_module(&module))?;
    let export = |name| module.get_export(name).map(|_| Export::Raw(linked.clone()));
    let has_memory = module.get_export("memory").is_some_and(|it| it.memory().is_some());
    let init = export("plugin_init").filter(|_| has_memory);
    let init = init.ok_or_else(|| Error::invalid("must export `memory` and `plugin_init`"))?;
    let cleanup = export("plugin_cleanup");
    let on_event = export("plugin_on_event");
    let program = engine.load(EMPTY_COMPONENT, &engine.linker())?;
    Ok(PlainProgram { program, init, cleanup, on_event })
}

fn incompatible_module(module: &wasmtime::Module) -> Error {
    let imports = module.imports().take(8).map(|it| format!("`{}::{}`", it.module(), it.name()));
    Error::invalid(format!(
        "does not fit this host: it imports {}; a core module may import only spacedrive_call and \
         spacedrive_log of `spacedrive`, with the types in \
         docs/guides/extensions/writing-extensions.md",
        Vec::from_iter(imports).join(", ")
    ))
}

pub(crate) fn init(mut store: Store<'_>, module: &Module, args: (String,)) -> OrTrap<(Answer,)> {
    let instance = module.instantiate(&mut store)?;
    let memory = instance.get_memory(&mut store, "memory");
    store.data_mut().data.raw.instance = memory.map(|memory| (instance, memory));
    run(&mut store, "plugin_configure", Some(&args.0))?;
    let code = run(&mut store, "plugin_init", None)?;
    Ok((if code == 0 { Ok(()) } else { Err(format!("plugin_init returned {code}")) },))
}

pub(crate) fn on_event(mut store: Store<'_>, event: (&str, &str)) -> OrTrap<Answer<Handled>> {
    let event = format!(r#"{{"topic":"{}","payload":{}}}"#, event.0, event.1);
    Ok(match run(&mut store, "plugin_on_event", Some(&event))? {
        0 => Ok(Handled::Done),
        1 => Ok(Handled::More),
        code => Err(format!("plugin_on_event returned {code}")),
    })
}

pub(crate) fn clean_up(mut store: Store<'_>, _: &Module, (): ()) -> OrTrap<()> {
    run(&mut store, "plugin_cleanup", None).map(drop)
}

fn call(
    mut caller: Caller<'_, State<Gate>>,
    method_at: u32,
    method_bytes: u32,
    library_at: u32,
    payload_at: u32,
    payload_bytes: u32,
) -> OrTrap<u32> {
    let state = caller.data();
    let own = state.data.calls.extensions.realm().id();
    let memory = instance(state)?.1.data(&caller);
    let texts = text(memory, "method", method_at, method_bytes).and_then(|method| {
        let library = (library_at != 0).then(|| bytes(memory, "library id", library_at, 16));
        // A library id is the first half of a realm id. The gate rejects other realms.
        let is_other = |id: &String| !own.to_string().starts_with(id);
        let realm = library.transpose()?.map(|id| HEXLOWER.encode(id)).filter(is_other);
        Ok((method, realm, text(memory, "payload", payload_at, payload_bytes)?))
    });
    // Log malformed calls here, since they never reach the audit journal.
    let texts = texts.inspect_err(|error| {
        state.lines.add(Level::Warn, &format!("spacedrive_call: {}", error.message))
    });
    let reply = texts.and_then(|(method, realm, payload)| {
        state.data.wait(state.data.calls.call(method, realm.as_deref(), payload), state.yields())
    });
    give(&mut caller.as_context_mut(), &reply.unwrap_or_else(gate::error_json))
}

fn log(caller: Caller<'_, State<Gate>>, level: u32, at: u32, count: u32) -> OrTrap<()> {
    let line = text(instance(caller.data())?.1.data(&caller), "line of the log", at, count);
    let level = [Level::Debug, Level::Info, Level::Warn].get(level as usize);
    let line = line.map_err(|error| wasmtime::Error::msg(error.message))?;
    caller.data().lines.add(*level.unwrap_or(&Level::Error), line);
    Ok(())
}

fn instance(state: &State<Gate>) -> OrTrap<(Instance, Memory)> {
    let fault = "called the host from its allocator or its start function; call it from elsewhere";
    state.data.raw.instance.ok_or_else(|| wasmtime::Error::msg(fault))
}

fn bytes<'a>(memory: &'a [u8], name: &str, at: u32, count: u32) -> Result<&'a [u8]> {
    memory.get(at as usize..).and_then(|rest| rest.get(..count as usize)).ok_or_else(|| {
        Error::invalid(format!("{name}: {count} bytes at {at} are outside the memory; check both"))
    })
}

fn text<'a>(memory: &'a [u8], name: &str, at: u32, count: u32) -> Result<&'a str> {
    str::from_utf8(bytes(memory, name, at, count)?)
        .map_err(|_| Error::invalid(format!("{name}: is not valid UTF-8; send bytes in base64")))
}

/// Calls the export `name`. A missing export and a missing result count as 0.
fn run(store: &mut Store<'_>, name: &str, text: Option<&str>) -> OrTrap<i32> {
    let Some(function) = instance(store.data())?.0.get_func(&mut *store, name) else {
        return Ok(0);
    };
    let args = match text {
        Some(text) => vec![Val::I32(give(store, text)? as i32), Val::I32(text.len() as i32)],
        None => Vec::new(),
    };
    let signature = function.ty(&*store);
    let count = args.len();
    wasmtime::ensure!(signature.params().len() == count, "{name} must take {count} i32");
    let mut results = vec![Val::I32(0); signature.results().len()];
    function.call(store, &args, &mut results)?;
    Ok(results.first().and_then(Val::i32).unwrap_or(0))
}

/// Writes `text`, NUL-terminated, into the guest's memory, and returns its address.
fn give(store: &mut Store<'_>, text: &str) -> OrTrap<u32> {
    let ((instance, memory), count) = (instance(store.data())?, text.len() + 1);
    let mut find = |name| instance.get_func(&mut *store, name);
    let at = if let Some(allocator) = find("wasm_alloc").or_else(|| find("alloc")) {
        store.data_mut().data.raw.instance = None;
        let at = allocator.typed::<u32, u32>(&*store)?.call(&mut *store, count as u32)?;
        store.data_mut().data.raw.instance = Some((instance, memory));
        at as usize
    } else {
        if store.data().data.raw.pages.len() < count {
            // Pages are never freed, so each new buffer is at least twice as large.
            let size = count.next_power_of_two().max(PAGE_BYTES);
            let start = memory.grow(&mut *store, (size / PAGE_BYTES) as u64)? as usize * PAGE_BYTES;
            store.data_mut().data.raw.pages = start..start + size;
        }
        store.data().data.raw.pages.start
    };
    let place = memory.data_mut(store).get_mut(at..).and_then(|rest| rest.get_mut(..count));
    let Some([place @ .., end]) = place.filter(|_| at != 0) else {
        wasmtime::bail!(
            "its allocator returned the address {at}, which has no room for {count} bytes"
        );
    };
    place.copy_from_slice(text.as_bytes());
    *end = 0;
    Ok(at as u32)
}
