//! The imports of an extension: `call` and `log`.

use crate::{host_calls::HostCalls, raw::RawState};
use althing_plugins::{Level, State};
use althing_protocol::{Error, Result};
use futures::future::BoxFuture;
use serde_json::json;
use std::sync::Arc;
use wasmtime::{
    StoreContextMut,
    component::{Linker, WasmStr},
};

pub(crate) const HOST: &str = "althing:extension/host@1.0.0";

/// The host's side of an instance that has a thread of its own.
pub(crate) struct Gate {
    pub(crate) raw: RawState,
    pub(crate) calls: Arc<HostCalls>,
}

pub(crate) type Store<'a> = StoreContextMut<'a, State<Gate>>;
/// The method, the realm and the payload.
pub(crate) type Texts = (WasmStr, Option<WasmStr>, WasmStr);
type PendingCall = BoxFuture<'static, Result<String>>;

/// Links the host imports.
pub(crate) fn define(linker: &mut Linker<State<Gate>>) -> wasmtime::Result<()> {
    let mut host = linker.instance(HOST)?;
    host.func_wrap("call", |store: Store<'_>, texts: Texts| {
        let state = store.data();
        let call = read_call(&store, &state.data.calls, &texts);
        Ok((call.and_then(|call| state.data.wait(call, state.yields())).map_err(error_json),))
    })?;
    host.func_wrap("log", |store: Store<'_>, (level, text): (Level, WasmStr)| {
        store.data().lines.add(level, &text.to_str(&store)?);
        Ok(())
    })
}

/// Reads the arguments of `call`. Strings are size-checked before being copied out of guest memory.
pub(crate) fn read_call<T: 'static>(
    store: &StoreContextMut<'_, T>,
    calls: &Arc<HostCalls>,
    (method, realm, payload): &Texts,
) -> Result<PendingCall> {
    let fault =
        |_| Error::invalid("call: contains text that is not valid Unicode; send bytes in base64");
    let text = |text: &WasmStr| text.to_str(store).map_err(fault);
    let realm = realm.as_ref().map(text).transpose()?;
    Ok(calls.call(&text(method)?, realm.as_deref(), &text(payload)?))
}

pub(crate) fn error_json(error: Error) -> String {
    let mut document = error.to_json();
    // Always include this field, even if null, because extensions that are already built expect it.
    document["error"]["retry_after_ms"] = json!(error.retry_after_ms);
    document.to_string()
}

impl Gate {
    /// Runs `call` on the guest's thread, which saves two thread switches. A thread that yields hands it off instead.
    pub(crate) fn wait(&self, call: PendingCall, yields: bool) -> Result<String> {
        match yields {
            true => self.calls.runtime.block_on(self.calls.on_node(call)),
            false => self.calls.runtime.block_on(call),
        }
    }
}
