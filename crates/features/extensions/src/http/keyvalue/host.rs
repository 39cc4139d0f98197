//! The interfaces `store`, `atomics` and `batch`, as guests import them. `draft2` has what its draft changes.

use super::{Storage, draft2, layout::Bucket, storage::Pair};
use crate::{host_calls::HostCalls, http::state::AppState};
use althing_plugins::Level;
use althing_protocol::{Error, Result};
use std::sync::Arc;
use wasmtime::{
    StoreContextMut,
    component::{Component, ComponentType, Linker, LinkerInstance, Lower, Resource, ResourceType},
};

const STORE: &str = "wasi:keyvalue/store@0.2.0-draft";
const ATOMICS: &str = "wasi:keyvalue/atomics@0.2.0-draft";
const BATCH: &str = "wasi:keyvalue/batch@0.2.0-draft";
pub(crate) const INTERFACES: [&str; 6] =
    [STORE, ATOMICS, BATCH, draft2::STORE, draft2::ATOMICS, draft2::BATCH];

#[derive(ComponentType, Lower)]
#[component(variant)]
#[allow(
    dead_code,
    reason = "every bucket exists and is open to its app, but the type needs all cases"
)]
pub(super) enum StoreError {
    #[component(name = "no-such-store")]
    NoSuchStore,
    #[component(name = "access-denied")]
    AccessDenied,
    #[component(name = "other")]
    Other(String),
}

#[derive(ComponentType, Lower)]
#[component(record)]
struct KeyResponse {
    keys: Vec<String>,
    cursor: Option<u64>,
}

pub(super) type Store<'a> = StoreContextMut<'a, AppState>;
pub(super) type Handle = Resource<Bucket>;
pub(super) type Reply<'a, T> =
    Box<dyn Future<Output = wasmtime::Result<(Result<T, StoreError>,)>> + Send + 'a>;

/// Whether `component` can open a bucket. A draft's version matches only exactly.
pub(crate) fn is_imported_by(component: &Component) -> bool {
    let imports = component.component_type();
    imports.imports(component.engine()).any(|(name, _)| [STORE, draft2::STORE].contains(&name))
}

pub(crate) fn define(linker: &mut Linker<AppState>) -> wasmtime::Result<()> {
    let mut store = linker.instance(STORE)?;
    define_store(&mut store)?;
    store.func_wrap_async("[method]bucket.list-keys", list_keys)?;
    linker.instance(ATOMICS)?.func_wrap_async("increment", increment)?;
    let mut batch = linker.instance(BATCH)?;
    define_batch(&mut batch)?;
    batch.func_wrap_async("get-many", get_many)?;
    draft2::define(linker)
}

/// What both drafts have in `batch`.
pub(super) fn define_batch(interface: &mut LinkerInstance<'_, AppState>) -> wasmtime::Result<()> {
    interface.func_wrap_async("set-many", set_many)?;
    interface.func_wrap_async("delete-many", delete_many)
}

/// What both drafts have in `store`.
pub(super) fn define_store(interface: &mut LinkerInstance<'_, AppState>) -> wasmtime::Result<()> {
    interface.resource("bucket", ResourceType::host::<Bucket>(), |mut store, index| {
        store.data_mut().table.delete(Handle::new_own(index))?;
        Ok(())
    })?;
    interface.func_wrap("open", open)?;
    interface.func_wrap_async("[method]bucket.get", get)?;
    interface.func_wrap_async("[method]bucket.set", set)?;
    interface.func_wrap_async("[method]bucket.delete", delete)?;
    interface.func_wrap_async("[method]bucket.exists", exists)
}

fn open(
    mut store: Store<'_>,
    (name,): (String,),
) -> wasmtime::Result<(Result<Handle, StoreError>,)> {
    let state = store.data_mut();
    let opened = match bucket_of(&state.calls, &name) {
        Ok(bucket) => Ok(state.table.push(bucket)?),
        Err(error) => Err(reported(&state.calls, error)),
    };
    Ok((opened,))
}

fn bucket_of(calls: &HostCalls, name: &str) -> Result<Bucket> {
    // However the component got hold of this function, the owner must have been told about its storage.
    if !calls.code.version.has_storage {
        return Err(Error::denied(format!(
            "this version was approved without storage; import {STORE} under that name, and install it again"
        )));
    }
    Bucket::new(&calls.shared_state.name, name)
}

fn get(store: Store<'_>, (handle, key): (Handle, String)) -> Reply<'_, Option<Vec<u8>>> {
    run(store, handle, |storage, bucket| async move { storage.get(bucket, key).await })
}

fn exists(store: Store<'_>, (handle, key): (Handle, String)) -> Reply<'_, bool> {
    run(store, handle, |storage, bucket| async move {
        storage.get(bucket, key).await.map(|value| value.is_some())
    })
}

fn set(store: Store<'_>, (handle, key, value): (Handle, String, Vec<u8>)) -> Reply<'_, ()> {
    set_many(store, (handle, vec![(key, value)]))
}

fn delete(store: Store<'_>, (handle, key): (Handle, String)) -> Reply<'_, ()> {
    delete_many(store, (handle, vec![key]))
}

fn list_keys(store: Store<'_>, (handle, cursor): (Handle, Option<u64>)) -> Reply<'_, KeyResponse> {
    run(store, handle, move |storage, bucket| async move {
        let page = storage.list(bucket, cursor).await;
        page.map(|page| KeyResponse { keys: page.keys, cursor: page.next })
    })
}

fn increment(store: Store<'_>, (handle, key, delta): (Handle, String, u64)) -> Reply<'_, u64> {
    run(
        store,
        handle,
        move |storage, bucket| async move { storage.increment(bucket, key, delta).await },
    )
}

fn get_many(
    store: Store<'_>,
    (handle, keys): (Handle, Vec<String>),
) -> Reply<'_, Vec<Option<Pair>>> {
    let bytes_max = store.data().calls.code.limits().reply_bytes_max as usize;
    run(store, handle, move |storage, bucket| async move {
        storage.get_many(bucket, keys, bytes_max).await
    })
}

fn set_many(store: Store<'_>, (handle, pairs): (Handle, Vec<Pair>)) -> Reply<'_, ()> {
    run(store, handle, |storage, bucket| async move { storage.set(bucket, pairs).await })
}

fn delete_many(store: Store<'_>, (handle, keys): (Handle, Vec<String>)) -> Reply<'_, ()> {
    run(store, handle, |storage, bucket| async move { storage.delete(bucket, keys).await })
}

/// Runs `work` for the bucket of `handle`, on the node's runtime.
pub(super) fn run<T, F>(
    store: Store<'_>,
    handle: Handle,
    work: impl FnOnce(Arc<Storage>, Bucket) -> F,
) -> Reply<'_, T>
where
    T: Send + 'static,
    F: Future<Output = Result<T>> + Send + 'static,
{
    let state = store.data();
    let calls = Arc::clone(&state.calls);
    let storage = Arc::clone(&calls.extensions.storage);
    let work = state.table.get(&handle).map(|bucket| work(storage, bucket.clone()));
    Box::new(async move {
        let work = work?;
        let result = match calls.check_lease() {
            Ok(()) => calls.on_node(work).await,
            Err(error) => Err(error),
        };
        Ok::<_, wasmtime::Error>((result.map_err(|error| reported(&calls, error)),))
    })
}

/// Logs the error too, because many guests turn it into a bare status 500.
pub(super) fn reported(calls: &HostCalls, error: Error) -> StoreError {
    calls.shared_state.note(Level::Warn, &format!("wasi:keyvalue: {}", error.message));
    StoreError::Other(error.message)
}
