//! `wasi:logging`: lines for the app's log.

use super::state::AppState;
use althing_plugins::Level;
use wasmtime::{
    StoreContextMut,
    component::{ComponentType, Lift, Linker, WasmStr},
};

/// wasmCloud's SDKs import it without a version.
pub(super) const INTERFACES: [&str; 2] =
    ["wasi:logging/logging@0.1.0-draft", "wasi:logging/logging"];

#[derive(Clone, Copy, ComponentType, Lift)]
#[component(enum)]
#[repr(u8)]
#[allow(dead_code, reason = "the engine constructs the cases")]
enum GuestLevel {
    #[component(name = "trace")]
    Trace,
    #[component(name = "debug")]
    Debug,
    #[component(name = "info")]
    Info,
    #[component(name = "warn")]
    Warn,
    #[component(name = "error")]
    Error,
    #[component(name = "critical")]
    Critical,
}

pub(super) fn define(linker: &mut Linker<AppState>) -> wasmtime::Result<()> {
    INTERFACES.iter().try_for_each(|name| linker.instance(name)?.func_wrap("log", log))
}

fn log(
    store: StoreContextMut<'_, AppState>,
    (level, context, message): (GuestLevel, WasmStr, WasmStr),
) -> wasmtime::Result<()> {
    let level = match level {
        GuestLevel::Trace | GuestLevel::Debug => Level::Debug,
        GuestLevel::Info => Level::Info,
        GuestLevel::Warn => Level::Warn,
        GuestLevel::Error | GuestLevel::Critical => Level::Error,
    };
    let (context, message) = (context.to_str(&store)?, message.to_str(&store)?);
    let line = if context.is_empty() { message } else { format!("{context}: {message}").into() };
    store.data().calls.shared_state.lines.add(level, &line);
    Ok(())
}
