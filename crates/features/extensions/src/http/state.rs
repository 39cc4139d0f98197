//! The host's side of one instance of an app.

use super::{
    backlog,
    memory::{Growth, InstanceMemory},
    outgoing::Outgoing,
    output,
};
use crate::{
    host_calls::HostCalls,
    limits::{APP_HANDLES_MAX, HEADER_BYTES_MAX},
};
use althing_plugins::{Level, limits::TRANSFER_BYTES_MAX};
use std::{any::Any, sync::Arc};
use tokio::sync::Semaphore;
use wasmtime::{
    Engine, Store, UpdateDeadline,
    component::{ResourceTable, ResourceTableError},
};
use wasmtime_wasi::{WasiCtx, WasiCtxView, WasiView};
use wasmtime_wasi_http::{
    WasiHttpCtx, WasiHttpCtxView, WasiHttpView,
    p2::{
        bindings::http::types::Method,
        body::{HostOutgoingBody, StreamContext},
        types::{HostOutgoingRequest, HostOutgoingResponse},
    },
};

/// Random bytes that a guest can request at once.
const RANDOM_BYTES_MAX: u64 = 1 << 20;
/// Requests and responses that have a body, and are not sent yet.
const BODIES_MAX: usize = 32;
/// Handles within a component, which include those of its own resources.
const COMPONENT_HANDLES_MAX: usize = 8 * APP_HANDLES_MAX;

/// The data of an app's store.
///
/// An app's instances share a few threads of low priority. So a host function must not block: it uses
/// `func_wrap_async`, and gives all work on the realm or the network to [`HostCalls::on_node`].
pub(crate) struct AppState {
    pub(crate) calls: Arc<HostCalls>,
    pub(crate) table: ResourceTable,
    /// The bytes that its bodies may still queue.
    pub(super) backlog_room: Arc<Semaphore>,
    wasi: WasiCtx,
    http: WasiHttpCtx,
    /// Implements `WasiHttpHooks`.
    outgoing: Outgoing,
    memory: InstanceMemory,
}

impl AppState {
    /// Creates a store without folders, sockets or environment variables. Its guest yields at each tick of the clock.
    pub(super) fn store(
        engine: &Engine,
        calls: Arc<HostCalls>,
        growth: Arc<Growth>,
    ) -> wasmtime::Result<Store<Self>> {
        let limits = *calls.code.limits();
        let lines = &calls.shared_state.lines;
        let wasi = WasiCtx::builder()
            .allow_tcp(false)
            .allow_udp(false)
            .allow_ip_name_lookup(false)
            .max_random_size(RANDOM_BYTES_MAX)
            .stdout(output::to_log(lines, Level::Info))
            .stderr(output::to_log(lines, Level::Warn))
            .build();
        let mut http = WasiHttpCtx::new();
        http.set_field_size_limit(HEADER_BYTES_MAX);
        let mut table = ResourceTable::new();
        table.set_max_capacity(APP_HANDLES_MAX);
        let outgoing = Outgoing::new(Arc::clone(&calls));
        let memory = InstanceMemory::new(limits.memory_bytes_max as usize, growth);
        let backlog_room = Arc::new(Semaphore::new(backlog::INSTANCE_BYTES_MAX));

        let state = Self { calls, table, backlog_room, wasi, http, outgoing, memory };
        let mut store = Store::new(engine, state);
        store.limiter(|state| &mut state.memory);
        // Leave room above the manifest's limits, so that exceeding one usually leads to an error that names it.
        let largest = limits.payload_bytes_max.max(limits.reply_bytes_max) as usize;
        store.set_hostcall_fuel((2 * largest).max(backlog::BODY_BYTES) + TRANSFER_BYTES_MAX);
        store.set_max_component_handles(COMPONENT_HANDLES_MAX);
        store.set_fuel(u64::MAX)?;
        store.set_epoch_deadline(1);
        store.epoch_deadline_callback(|mut store| {
            store.data_mut().check_held_resources()?;
            // Unlike a plain yield, tokio's lets timers and new requests go first.
            Ok(UpdateDeadline::YieldCustom(1, Box::pin(tokio::task::yield_now())))
        });
        Ok(store)
    }

    /// Says why the guest stopped, without the engine's internals.
    pub(super) fn reason(&self, error: &wasmtime::Error) -> String {
        if matches!(error.downcast_ref(), Some(ResourceTableError::Full)) {
            return format!("held more than {APP_HANDLES_MAX} streams and other handles at once");
        }
        match self.memory.refusal() {
            Some(refusal) => format!("{}, after {refusal}", error.root_cause()),
            None => error.root_cause().to_string(),
        }
    }

    /// Wasmtime limits the headers that it holds for a guest, but not the request lines, or the number of bodies with
    /// their buffers.
    fn check_held_resources(&mut self) -> wasmtime::Result<()> {
        let mut bodies = 0;
        for entry in self.table.iter_mut() {
            bodies += usize::from(holds_body(entry));
            let Some(request) = entry.downcast_ref::<HostOutgoingRequest>() else { continue };
            let method = match &request.method {
                Method::Other(method) => Some(method),
                _ => None,
            };
            let parts = [method, request.authority.as_ref(), request.path_with_query.as_ref()];
            let bytes: usize = parts.into_iter().flatten().map(String::len).sum();
            if bytes > HEADER_BYTES_MAX {
                wasmtime::bail!(
                    "made a request whose method and URL exceed {HEADER_BYTES_MAX} bytes"
                );
            }
        }
        wasmtime::ensure!(
            bodies <= BODIES_MAX,
            "held more than {BODIES_MAX} unsent bodies at once"
        );
        Ok(())
    }
}

fn holds_body(entry: &(dyn Any + Send)) -> bool {
    entry.downcast_ref::<HostOutgoingRequest>().is_some_and(|it| it.body.is_some())
        || entry.downcast_ref::<HostOutgoingResponse>().is_some_and(|it| it.body.is_some())
}

impl Drop for AppState {
    fn drop(&mut self) {
        abort_bodies(&mut self.table);
    }
}

/// Fails each body that the guest has not finished. If it were merely dropped, its reader would see a normal end.
fn abort_bodies(table: &mut ResourceTable) {
    for body in table.iter_mut().filter_map(|entry| entry.downcast_mut::<HostOutgoingBody>()) {
        let (placeholder, _) = HostOutgoingBody::new(StreamContext::Response, None, 1, 1);
        std::mem::replace(body, placeholder).abort();
    }
}

impl WasiView for AppState {
    fn ctx(&mut self) -> WasiCtxView<'_> {
        WasiCtxView { ctx: &mut self.wasi, table: &mut self.table }
    }
}

impl WasiHttpView for AppState {
    fn http(&mut self) -> WasiHttpCtxView<'_> {
        WasiHttpCtxView { ctx: &mut self.http, table: &mut self.table, hooks: &mut self.outgoing }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use http_body_util::BodyExt;

    #[tokio::test]
    async fn an_unfinished_body_ends_in_an_error() {
        let (mut writer, mut reader) = HostOutgoingBody::new(StreamContext::Response, None, 1, 16);
        writer.take_output_stream().unwrap().write("half".into()).unwrap();
        let mut table = ResourceTable::new();
        table.push(writer).unwrap();
        abort_bodies(&mut table);
        drop(table);
        assert_eq!(reader.frame().await.unwrap().unwrap().into_data().unwrap(), "half");
        assert!(matches!(reader.frame().await, Some(Err(_))));
    }
}
