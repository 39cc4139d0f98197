//! Links an app's component, and names the imports that this host lacks.

use super::{backlog, config, handler::Handler, keyvalue, logging, state::AppState};
use crate::{
    code::find_export,
    gate::{self, Texts},
};
use althing_plugins::{Clock, Engine, Level};
use althing_protocol::{Error, Hash, Kind, Result};
use std::sync::Arc;
use wasmparser::{ComponentTypeRef, Parser, Payload, TypeBounds};
use wasmtime::{
    StoreContextMut,
    component::{ComponentExportIndex, InstancePre, Linker, WasmStr},
};

/// The interfaces of WASI 0.2, by package.
const WASI: [(&str, &str); 7] = [
    (
        "wasi:cli",
        "environment exit stdin stdout stderr terminal-input terminal-output terminal-stdin \
         terminal-stdout terminal-stderr",
    ),
    ("wasi:clocks", "monotonic-clock wall-clock"),
    ("wasi:filesystem", "preopens types"),
    ("wasi:http", "outgoing-handler types"),
    ("wasi:io", "error poll streams"),
    ("wasi:random", "insecure insecure-seed random"),
    (
        "wasi:sockets",
        "instance-network ip-name-lookup network tcp tcp-create-socket udp udp-create-socket",
    ),
];
/// Imports that one refusal names.
const NAMED_IMPORTS_MAX: usize = 64;

/// A compiled and linked app.
pub(crate) struct AppProgram {
    /// The hash under which the cache has the compiled component.
    pub(super) hash: Hash,
    pub(super) linked: InstancePre<AppState>,
    pub(super) clock: Arc<Clock>,
    pub(super) handler: Option<Handler>,
    pub(crate) has_storage: bool,
    pub(crate) init: Option<ComponentExportIndex>,
    pub(crate) cleanup: Option<ComponentExportIndex>,
    pub(crate) on_event: Option<ComponentExportIndex>,
}

/// Whether an app may import the interface `name`, like `wasi:http/types@0.2.6`.
pub fn provides_import(name: &str) -> bool {
    // A draft matches only its exact version.
    let drafts = [&keyvalue::INTERFACES[..], &config::INTERFACES, &logging::INTERFACES];
    if drafts.concat().contains(&name) {
        return true;
    }
    let Some((path, version)) = name.split_once('@').filter(|(_, it)| !it.contains('-')) else {
        return false;
    };
    let Some((package, interface)) = path.split_once('/') else { return false };
    let is_wasi = WASI.iter().any(|(known, interfaces)| {
        *known == package && interfaces.split(' ').any(|known| known == interface)
    });
    (is_wasi && version.starts_with("0.2."))
        || (path == "althing:extension/host" && version.starts_with("1."))
}

/// Compiles `bytes`, or takes them from the cache. Blocks.
pub(crate) fn link(engine: &Engine, bytes: &[u8]) -> Result<AppProgram> {
    if Parser::is_core_wasm(bytes) {
        return Err(Error::invalid(
            "is a core module, which cannot answer requests; build a component, or remove [http] from the manifest",
        ));
    }
    let linker =
        linker(engine.wasmtime()).map_err(|error| Error::internal(format!("{error:#}")))?;
    let linked = engine.load_component(bytes).and_then(|component| {
        linker.instantiate_pre(&component).map_err(|error| {
            Error::invalid(format!("does not fit this host: {error:#}; build it for WASI 0.2"))
        })
    });
    // The linker stops at the first missing import, and a component for WASI 0.3 does not even compile.
    let linked = linked.map_err(|error| match missing_imports(bytes) {
        missing if missing.is_empty() || error.kind != Kind::Invalid => error,
        missing => Error::invalid(format!(
            "imports {}, which this host does not provide; build it for WASI 0.2, with \
             wasi:keyvalue for data and wasi:config for settings. `althing inspect` says how",
            missing.join(", ")
        )),
    })?;
    Ok(AppProgram::new(Hash::of(bytes), linked, engine.clock()))
}

impl AppProgram {
    pub(super) fn new(hash: Hash, linked: InstancePre<AppState>, clock: Arc<Clock>) -> Self {
        let component = linked.component();
        Self {
            hash,
            clock,
            handler: Handler::of(component),
            has_storage: keyvalue::is_imported_by(component),
            init: find_export(component, "start", "init"),
            cleanup: find_export(component, "stop", "cleanup"),
            on_event: find_export(component, "events", "on-event"),
            linked,
        }
    }

    pub(crate) fn has_handler(&self) -> bool {
        self.handler.is_some()
    }
}

/// Whether `bytes` are a component for `wasi:http`. Blocks.
pub(crate) fn is_wasi_handler(engine: &Engine, bytes: &[u8]) -> bool {
    let handler = engine.load_component(bytes).ok().as_ref().and_then(Handler::of);
    matches!(handler, Some(Handler::Streaming(_)))
}

pub(super) fn linker(engine: &wasmtime::Engine) -> wasmtime::Result<Linker<AppState>> {
    type Store<'a> = StoreContextMut<'a, AppState>;

    let mut linker = Linker::new(engine);
    wasmtime_wasi::p2::add_to_linker_async(&mut linker)?;
    wasmtime_wasi_http::p2::add_only_http_to_linker_async(&mut linker)?;
    backlog::define(&mut linker)?;
    keyvalue::define(&mut linker)?;
    config::define(&mut linker)?;
    logging::define(&mut linker)?;
    let mut host = linker.instance(gate::HOST)?;
    host.func_wrap_async("call", |store: Store<'_>, texts: Texts| {
        let calls = &store.data().calls;
        // The task outlives a guest that is stopped meanwhile, so the call still reaches the journal.
        let task = gate::read_call(&store, calls, &texts).map(|call| calls.runtime.spawn(call));
        Box::new(async move {
            let reply = match task {
                Ok(task) => task.await?,
                Err(error) => Err(error),
            };
            Ok((reply.map_err(gate::error_json),))
        })
    })?;
    host.func_wrap("log", |store: Store<'_>, (level, text): (Level, WasmStr)| {
        store.data().calls.shared_state.lines.add(level, &text.to_str(&store)?);
        Ok(())
    })?;
    Ok(linker)
}

/// The imports of the outermost component that this host lacks.
fn missing_imports(bytes: &[u8]) -> Vec<String> {
    let mut names = Vec::new();
    let mut depth = 0;
    for payload in Parser::new(0).parse_all(bytes).map_while(Result::ok) {
        match payload {
            Payload::Version { .. } => depth += 1,
            Payload::End(_) => depth -= 1,
            Payload::ComponentImportSection(imports) if depth == 1 => {
                let imports = imports.into_iter().map_while(Result::ok);
                let needed = imports
                    .filter(|it| !matches!(it.ty, ComponentTypeRef::Type(TypeBounds::Eq(_))));
                names.extend(needed.map(|it| it.name.name).filter(|name| !provides_import(name)));
            }
            _ => {}
        }
    }
    names.into_iter().take(NAMED_IMPORTS_MAX).map(crate::host_calls::shown).collect()
}
