//! Fills a house with files, a trash and histories, by the operations of a client.

use crate::node::Node;
use althing_client::Client;
use althing_operations::Freshness;
use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::json;
use std::time::{SystemTime, UNIX_EPOCH};

/// One file of so many is put, and the others are its copies. A million puts would take too long.
pub(super) const FILES_PER_CHUNK: u64 = 5;
/// The trash has one version for so many files.
const FILES_PER_DELETION: u64 = 10;
const FOLDER_FILES: u64 = 200;
const IN_FLIGHT: usize = 64;
/// An import takes values of at most 200 different hours.
const DAYS_AT_ONCE: usize = 200;
const DAY_US: u64 = 86_400_000_000;

#[derive(Clone, Copy, Default)]
pub(super) struct Size {
    pub(super) files: u64,
    pub(super) series: u64,
    pub(super) days: u64,
}

pub(super) fn folder(file: u64) -> String {
    let album = file / FOLDER_FILES;
    format!("/photos/{}/album-{album:05}/", 2021 + album % 5)
}

pub(super) fn name(file: u64) -> String {
    format!("IMG_{file:07}.jpg")
}

pub(super) fn series(number: u64) -> String {
    format!("house/room-{}/value-{}", number / 5, number % 5)
}

/// Adds the things that a house of the size `to` has beyond one of the size `from`.
pub(super) async fn grow(node: &Node, from: Size, to: Size) -> Result<()> {
    let client = node.client(None).await?;
    let originals = from.files / FILES_PER_CHUNK..to.files / FILES_PER_CHUNK;
    let files = stream::iter(originals).map(|original| add_files(node, &client, original));
    files.buffer_unordered(IN_FLIGHT).try_collect::<()>().await?;
    let histories = stream::iter(from.series..to.series).map(|it| import(&client, it, to.days));
    histories.buffer_unordered(IN_FLIGHT).try_collect().await
}

async fn add_files(node: &Node, client: &Client, original: u64) -> Result<()> {
    let files = original * FILES_PER_CHUNK..(original + 1) * FILES_PER_CHUNK;
    let paths = Vec::from_iter(files.map(|file| folder(file) + &name(file)));
    put_and_copy(node, client, &paths).await?;
    if original.is_multiple_of(FILES_PER_DELETION) {
        let blurred = Vec::from_iter(paths.iter().map(|path| path.replace("IMG", "DSC")));
        put_and_copy(node, client, &blurred).await?;
        for path in blurred {
            client
                .call("action:capsule.remove.v1", json!({"path": path}), Freshness::Local)
                .await?;
        }
    }
    Ok(())
}

async fn put_and_copy(node: &Node, client: &Client, paths: &[String]) -> Result<()> {
    let bytes: [u8; 256] = rand::random();
    let body = stream::iter([Ok(bytes.to_vec().into())]);
    node.endpoint().put(&format!("/v1/capsules{}", paths[0]), body).await?;
    for to in &paths[1..] {
        let input = json!({"from": paths[0], "to": to});
        client.call("action:capsule.copy.v1", input, Freshness::Local).await?;
    }
    Ok(())
}

async fn import(client: &Client, number: u64, days: u64) -> Result<()> {
    let today = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros())? / DAY_US;
    for days in Vec::from_iter(today + 1 - days..=today).chunks(DAYS_AT_ONCE) {
        let values = Vec::from_iter(days.iter().map(|day| (day * number % 300) as f64 / 10.0));
        let input = json!({
            "series": series(number), "unit": "°C", "interval_us": DAY_US, "values": values,
            "times_us": Vec::from_iter(days.iter().map(|day| day * DAY_US)),
            "ranges": Vec::from_iter(values.iter().map(|value| [value - 1.0, value + 1.0])),
        });
        let imported = client.call("action:readings.import.v1", input, Freshness::Local).await?;
        ensure!(imported["added"] == days.len(), "{}: took {imported}", series(number));
    }
    Ok(())
}
