//! Populates a realm with files, trash and sensor history through client operations.

use crate::{http::Connection, node::Node};
use althing_client::Client;
use althing_operations::Freshness;
use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt, future::try_join_all, stream};
use serde_json::json;
use std::{
    cell::RefCell,
    iter,
    time::{SystemTime, UNIX_EPOCH},
};

/// One deleted file is added to the trash per this many files.
const FILES_PER_DELETION: u64 = 10;
const FOLDER_FILES: u64 = 200;
/// The number of concurrent puts that a node accepts.
const IN_FLIGHT: usize = 64;
/// An import may cover at most 200 distinct hours.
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

/// Grows the realm from size `from` to size `to`.
pub(super) async fn grow(node: &Node, from: Size, to: Size) -> Result<()> {
    let client = node.client(None).await?;
    let files = RefCell::new(from.files..to.files);
    let next_file = || files.borrow_mut().next();
    try_join_all((0..IN_FLIGHT).map(|_| add_files(node, &client, iter::from_fn(next_file))))
        .await?;
    let histories = stream::iter(from.series..to.series).map(|it| import(&client, it, to.days));
    histories.buffer_unordered(IN_FLIGHT).try_collect().await
}

/// Puts files with unique content sequentially. A connection per file would exhaust the ports.
async fn add_files(node: &Node, client: &Client, files: impl Iterator<Item = u64>) -> Result<()> {
    let host = node.endpoint().url.trim_start_matches("http://");
    let token = node.endpoint().token.expose();
    let mut connection = Connection::open(host).await?;
    let mut put = async |path: &str| {
        let bytes: [u8; 256] = rand::random();
        let head = format!(
            "PUT /v1/capsules{path} HTTP/1.1\r\nHost: {host}\r\nAuthorization: Bearer {token}\r\n\
             Content-Length: {}\r\n\r\n",
            bytes.len()
        );
        connection.ask(&head, &bytes).await.map(drop)
    };
    for file in files {
        let path = folder(file) + &name(file);
        put(&path).await?;
        if file.is_multiple_of(FILES_PER_DELETION) {
            let blurred = path.replace("IMG", "DSC");
            put(&blurred).await?;
            let input = json!({"path": blurred});
            client.call("action:capsule.remove.v1", input, Freshness::Local).await?;
        }
    }
    Ok(())
}

async fn import(client: &Client, number: u64, days: u64) -> Result<()> {
    let today = u64::try_from(SystemTime::now().duration_since(UNIX_EPOCH)?.as_micros())? / DAY_US;
    for days in Vec::from_iter(today + 1 - days..=today).chunks(DAYS_AT_ONCE) {
        let values: Vec<_> = days.iter().map(|day| (day * number % 300) as f64 / 10.0).collect();
        let input = json!({
            "series": series(number), "unit": "°C", "interval_us": DAY_US, "values": values,
            "times_us": days.iter().map(|day| day * DAY_US).collect::<Vec<_>>(),
            "ranges": values.iter().map(|value| [value - 1.0, value + 1.0]).collect::<Vec<_>>(),
        });
        let imported = client.call("action:readings.import.v1", input, Freshness::Local).await?;
        ensure!(imported["added"] == days.len(), "{}: took {imported}", series(number));
    }
    Ok(())
}
