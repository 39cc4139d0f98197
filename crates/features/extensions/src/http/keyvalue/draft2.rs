//! What the second draft changes: cursors are text, counters have a sign, and `atomics` can compare and swap.

use super::{
    host::{Handle, Reply, Store, StoreError, define_batch, define_store, reported, run},
    layout::Bucket,
};
use crate::http::state::AppState;
use althing_protocol::{Error, Hash, Result};
use std::sync::Arc;
use wasmtime::component::{ComponentType, Linker, Lower, Resource, ResourceType};

pub(super) const STORE: &str = "wasi:keyvalue/store@0.2.0-draft2";
pub(super) const ATOMICS: &str = "wasi:keyvalue/atomics@0.2.0-draft2";
pub(super) const BATCH: &str = "wasi:keyvalue/batch@0.2.0-draft2";

#[derive(ComponentType, Lower)]
#[component(record)]
struct KeyResponse {
    keys: Vec<String>,
    cursor: Option<String>,
}

/// A key whose value a guest means to swap. It keeps only the value's hash, so that many of them take little memory.
#[derive(Clone)]
struct Cas {
    bucket: Bucket,
    key: String,
    /// `None` for a missing key.
    seen: Option<Hash>,
}

#[derive(ComponentType, Lower)]
#[component(variant)]
enum CasError {
    #[component(name = "store-error")]
    StoreError(StoreError),
    #[component(name = "cas-failed")]
    CasFailed(Resource<Cas>),
}

type Swapped<'a> = Box<dyn Future<Output = wasmtime::Result<(Result<(), CasError>,)>> + Send + 'a>;

pub(super) fn define(linker: &mut Linker<AppState>) -> wasmtime::Result<()> {
    let mut store = linker.instance(STORE)?;
    define_store(&mut store)?;
    store.func_wrap_async("[method]bucket.list-keys", list_keys)?;
    let mut batch = linker.instance(BATCH)?;
    define_batch(&mut batch)?;
    batch.func_wrap_async("get-many", get_many)?;
    let mut atomics = linker.instance(ATOMICS)?;
    atomics.resource("cas", ResourceType::host::<Cas>(), |mut store, index| {
        store.data_mut().table.delete(Resource::<Cas>::new_own(index))?;
        Ok(())
    })?;
    atomics.func_wrap_async("[static]cas.new", new_cas)?;
    atomics.func_wrap_async("[method]cas.current", current)?;
    atomics.func_wrap_async("swap", swap)?;
    atomics.func_wrap_async("increment", increment)
}

fn list_keys(
    store: Store<'_>,
    (handle, cursor): (Handle, Option<String>),
) -> Reply<'_, KeyResponse> {
    run(store, handle, move |storage, bucket| async move {
        let cursor = cursor.map(|cursor| cursor.parse()).transpose();
        let cursor = cursor
            .map_err(|_| Error::invalid("the cursor is none that list-keys gave; start again"))?;
        let page = storage.list(bucket, cursor).await?;
        Ok(KeyResponse { keys: page.keys, cursor: page.next.map(|next| next.to_string()) })
    })
}

fn get_many(
    store: Store<'_>,
    (handle, keys): (Handle, Vec<String>),
) -> Reply<'_, Vec<(String, Option<Vec<u8>>)>> {
    let bytes_max = store.data().calls.code.limits().reply_bytes_max as usize;
    run(store, handle, move |storage, bucket| async move {
        let pairs = storage.get_many(bucket, keys.clone(), bytes_max).await?;
        Ok(keys
            .into_iter()
            .zip(pairs)
            .map(|(key, pair)| (key, pair.map(|(_, value)| value)))
            .collect())
    })
}

fn increment(store: Store<'_>, (handle, key, delta): (Handle, String, i64)) -> Reply<'_, i64> {
    run(store, handle, move |storage, bucket| async move { storage.add(bucket, key, delta).await })
}

fn new_cas(mut store: Store<'_>, (handle, key): (Handle, String)) -> Reply<'_, Resource<Cas>> {
    Box::new(async move {
        let mut cas = Cas { bucket: store.data().table.get(&handle)?.clone(), key, seen: None };
        let read = read(store.data_mut(), &mut cas).await;
        let table = &mut store.data_mut().table;
        Ok((match read {
            Ok(_) => Ok(table.push(cas)?),
            Err(error) => Err(error),
        },))
    })
}

/// The swap then depends on the value that the guest got here.
fn current(mut store: Store<'_>, (handle,): (Resource<Cas>,)) -> Reply<'_, Option<Vec<u8>>> {
    Box::new(async move {
        let mut cas = store.data().table.get(&handle)?.clone();
        let value = read(store.data_mut(), &mut cas).await;
        *store.data_mut().table.get_mut(&handle)? = cas;
        Ok((value,))
    })
}

fn swap(mut store: Store<'_>, (handle, value): (Resource<Cas>, Vec<u8>)) -> Swapped<'_> {
    Box::new(async move {
        let state = store.data_mut();
        let mut cas = state.table.delete(handle)?;
        let calls = Arc::clone(&state.calls);
        let (storage, Cas { bucket, key, seen }) =
            (Arc::clone(&calls.extensions.storage), cas.clone());
        let swapped = async {
            calls.check_lease()?;
            calls.on_node(async move { storage.swap(bucket, key, seen, value).await }).await
        };
        Ok((match swapped.await {
            Ok(true) => Ok(()),
            Ok(false) => match read(state, &mut cas).await {
                Ok(_) => Err(CasError::CasFailed(state.table.push(cas)?)),
                Err(error) => Err(CasError::StoreError(error)),
            },
            Err(error) => Err(CasError::StoreError(reported(&calls, error))),
        },))
    })
}

/// Reads the key of `cas`, which then has seen this value.
async fn read(state: &mut AppState, cas: &mut Cas) -> Result<Option<Vec<u8>>, StoreError> {
    let calls = Arc::clone(&state.calls);
    let (storage, Cas { bucket, key, .. }) = (Arc::clone(&calls.extensions.storage), cas.clone());
    let value = calls.on_node(async move { storage.get(bucket, key).await }).await;
    let value = value.map_err(|error| reported(&calls, error))?;
    cas.seen = value.as_deref().map(Hash::of);
    Ok(value)
}
