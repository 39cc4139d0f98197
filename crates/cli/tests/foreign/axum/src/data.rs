//! `wasi:keyvalue` and `wasi:config`.

use crate::{
    Outcome,
    wasi::{
        config,
        keyvalue::{atomics, batch, store},
    },
};
use axum::{
    Json, Router,
    body::Bytes,
    extract::Path,
    http::StatusCode,
    routing::{get, post},
};
use std::collections::BTreeMap;

type Pairs = BTreeMap<String, String>;

pub fn add_routes(router: Router) -> Router {
    router
        .route("/keys", get(list))
        .route("/keys/{key}", get(read).put(write).delete(delete))
        .route("/exists/{key}", get(exists))
        .route("/batch", post(read_many).put(write_many).delete(delete_many))
        .route("/count/{key}", post(count))
        .route("/config", get(settings))
        .route("/config/{name}", get(setting))
}

fn bucket() -> Outcome<store::Bucket> {
    Ok(store::open("")?)
}

async fn list() -> Outcome<Json<Vec<String>>> {
    let bucket = bucket()?;
    let mut keys = Vec::new();
    let mut cursor = None;
    loop {
        let page = bucket.list_keys(cursor)?;
        keys.extend(page.keys);
        cursor = page.cursor;
        if cursor.is_none() {
            keys.sort();
            return Ok(Json(keys));
        }
    }
}

async fn read(Path(key): Path<String>) -> Outcome<Result<Vec<u8>, StatusCode>> {
    Ok(bucket()?.get(&key)?.ok_or(StatusCode::NOT_FOUND))
}

async fn write(Path(key): Path<String>, value: Bytes) -> Outcome<()> {
    Ok(bucket()?.set(&key, &value)?)
}

async fn delete(Path(key): Path<String>) -> Outcome<()> {
    Ok(bucket()?.delete(&key)?)
}

async fn exists(Path(key): Path<String>) -> Outcome<String> {
    Ok(bucket()?.exists(&key)?.to_string())
}

async fn read_many(Json(keys): Json<Vec<String>>) -> Outcome<Json<Pairs>> {
    let found = batch::get_many(&bucket()?, &keys)?.into_iter().flatten();
    Ok(Json(found.map(|(key, value)| (key, String::from_utf8_lossy(&value).into())).collect()))
}

async fn write_many(Json(pairs): Json<Pairs>) -> Outcome<()> {
    let pairs: Vec<_> = pairs.into_iter().map(|(key, value)| (key, value.into_bytes())).collect();
    Ok(batch::set_many(&bucket()?, &pairs)?)
}

async fn delete_many(Json(keys): Json<Vec<String>>) -> Outcome<()> {
    Ok(batch::delete_many(&bucket()?, &keys)?)
}

async fn count(Path(key): Path<String>) -> Outcome<String> {
    Ok(atomics::increment(&bucket()?, &key, 1)?.to_string())
}

async fn settings() -> Outcome<Json<Pairs>> {
    Ok(Json(config::store::get_all()?.into_iter().collect()))
}

async fn setting(Path(name): Path<String>) -> Outcome<Result<String, StatusCode>> {
    Ok(config::store::get(&name)?.ok_or(StatusCode::NOT_FOUND))
}
