//! Restarts a populated node and times typical user actions.

use super::contents::{folder, name, series};
use crate::node::Node;
use althing_client::{Client, Options};
use althing_operations::Freshness;
use anyhow::{Context, Result, ensure};
use futures::future::{try_join, try_join_all};
use serde_json::{Value, json};
use std::{
    path::Path,
    time::{Duration, Instant},
};

/// Short latencies are the median of this many rounds.
const ROUNDS: usize = 11;
const TIMEOUT: Duration = Duration::from_secs(900);
/// The interval for polling background work. Each poll for the name index makes the node read 10,000 paths.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// Measurements after a restart. The first four durations are relative to process start.
pub(super) struct Figures {
    pub(super) first_answer: Duration,
    pub(super) first_list: Duration,
    pub(super) settled: Duration,
    pub(super) indexed: Duration,
    pub(super) list: Duration,
    pub(super) first_screen: Duration,
    pub(super) search: Duration,
    pub(super) collection: Duration,
    pub(super) backup: Duration,
    pub(super) resident_bytes: u64,
    pub(super) heap_bytes: u64,
    pub(super) peak_bytes: u64,
    /// Peak memory of the process that received the files.
    pub(super) upload_peak_bytes: u64,
    pub(super) trash_versions: u64,
    /// Whether the program that extracts photo dates is installed.
    pub(super) has_dates: bool,
}

impl Figures {
    pub(super) async fn after_a_restart(node: Node, backups: &Path) -> Result<Self> {
        // Listing the trash blocks until all deletions have been recorded.
        let client = node.client(None).await?;
        call(&client, "query:trash.list.v1", json!({})).await?;
        let has_dates = node.launch.althing.with_file_name("althing-models").exists();
        if has_dates {
            wait_for_dates(&client).await?;
        }
        drop(client);
        let Node { process, launch, .. } = node;
        let upload_peak_bytes = process.memory_bytes("VmHWM:")?;
        process.stop()?;
        let begun = Instant::now();
        let node = launch.start().await?;
        let options = Options { answer_timeout: TIMEOUT, ..Options::default() };
        let client = Client::connect_with(node.endpoint(), None, options).await?;
        list(&client).await?;
        let first_list = begun.elapsed();
        let settling = async { anyhow::Ok((settle(&client).await?, begun.elapsed())) };
        let indexing = async { wait_for_index(&client).await.map(|()| begun.elapsed()) };
        let ((trash_versions, settled), indexed) = try_join(settling, indexing).await?;
        let archive = format!("{}/", backups.display());
        let backup = async || node.althing(&["backup", &archive, "--unencrypted"]);
        let figures = Self {
            first_answer: node.started_in,
            first_list,
            settled,
            indexed,
            trash_versions,
            has_dates,
            upload_peak_bytes,
            list: median(async || list(&client).await).await?,
            first_screen: median(async || first_screen(&client).await).await?,
            search: median(async || search(&client).await).await?,
            resident_bytes: node.process.resident_bytes()?,
            heap_bytes: node.process.memory_bytes("RssAnon:")?,
            collection: timed(collect(&client)).await?,
            backup: {
                backup().await?;
                timed(backup()).await?
            },
            peak_bytes: node.process.memory_bytes("VmHWM:")?,
        };
        node.process.stop().map(|()| figures)
    }
}

pub(super) async fn call(client: &Client, operation: &str, input: Value) -> Result<Value> {
    client.call(operation, input, Freshness::default()).await.context(operation.to_owned())
}

/// Waits until the node has checked the chunks of all files. Returns the number of versions in the trash.
async fn settle(client: &Client) -> Result<u64> {
    let begun = Instant::now();
    loop {
        let status = call(client, "query:capsule.status.v1", json!({})).await?;
        let report = &status["members"][0]["answer"];
        if report["to_fill"] == 0 && report["to_measure"] == 0 {
            return report["trash_versions"].as_u64().context("the versions in the trash");
        }
        ensure!(begun.elapsed() < TIMEOUT, "the node does not come to rest: {status}");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

/// Waits until the leader has extracted every photo's date, so that the realm is idle and its state is complete.
async fn wait_for_dates(client: &Client) -> Result<()> {
    let mut input = json!({"path": "/photos", "recursive": true});
    let mut begun = Instant::now();
    loop {
        let page = call(client, "query:media.list.v1", input.clone()).await?;
        if page["pending"] != 0 {
            ensure!(begun.elapsed() < TIMEOUT, "the node reads no dates behind {}", input["after"]);
            tokio::time::sleep(POLL_INTERVAL).await;
        } else if page["next"].is_null() {
            return Ok(());
        } else {
            input["after"] = page["next"].clone();
            begun = Instant::now();
        }
    }
}

/// Waits for the name index. An unindexed search stops after 10,000 paths per page, so in a larger realm a single-page
/// result means that the index is ready.
async fn wait_for_index(client: &Client) -> Result<()> {
    let begun = Instant::now();
    while !first_page_of_search(client).await?["next"].is_null() {
        ensure!(begun.elapsed() < TIMEOUT, "the node builds no index of names");
        tokio::time::sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

async fn list(client: &Client) -> Result<()> {
    let input = json!({"prefix": folder(0), "limit": 1_000});
    let page = call(client, "query:capsule.list.v1", input).await?;
    ensure!(page["capsules"][0].is_object(), "the first folder is empty: {page}");
    Ok(())
}

/// Makes the concurrent calls that the web UI makes on load.
async fn first_screen(client: &Client) -> Result<()> {
    let plain = [
        "query:access.key.v1",
        "query:house.show.v1",
        "query:name.list.v1",
        "query:readings.list.v1",
        "query:backup.status.v1",
    ];
    let others = [
        ("query:readings.history.v1", json!({"series": series(0)})),
        ("query:kv.list.v1", json!({"prefix": "/page/sensors", "limit": 1})),
        ("query:log.list.v1", json!({"limit": 1})),
    ];
    let calls = plain.map(|operation| (operation, json!({}))).into_iter().chain(others);
    try_join_all(calls.map(|(operation, input)| call(client, operation, input))).await.map(drop)
}

async fn first_page_of_search(client: &Client) -> Result<Value> {
    call(client, "query:vdfs.search.v1", json!({"path": "/photos", "text": name(7)})).await
}

async fn search(client: &Client) -> Result<()> {
    let page = first_page_of_search(client).await?;
    ensure!(page["next"].is_null(), "the search has not used the index of names");
    let found = page["entries"].as_array().map_or(0, Vec::len);
    ensure!(found == 1, "the search found {found} files");
    Ok(())
}

async fn collect(client: &Client) -> Result<()> {
    let collected = call(client, "action:capsule.gc.v1", json!({})).await?;
    ensure!(collected["members"][0]["answer"]["freed_chunks"] == 0, "gc: {collected}");
    Ok(())
}

pub(super) async fn timed(work: impl Future<Output = Result<()>>) -> Result<Duration> {
    let begun = Instant::now();
    work.await.map(|()| begun.elapsed())
}

pub(super) async fn median(work: impl AsyncFn() -> Result<()>) -> Result<Duration> {
    let mut times = Vec::new();
    for _ in 0..ROUNDS {
        times.push(timed(work()).await?);
    }
    times.sort_unstable();
    Ok(times[ROUNDS / 2])
}
