//! Benchmarks text classification, embedding and similarity search. All times include request overhead.

use super::{median, within};
use crate::{
    Bench,
    node::Node,
    table::{Row, mebibytes, thousands, time},
};
use althing_client::Client;
use althing_operations::Freshness;
use anyhow::{Result, ensure};
use futures::{StreamExt, TryStreamExt, stream};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const SEARCH: &str = "query:vdfs.search_similar.v1";
const SEARCH_MAX: Duration = Duration::from_millis(50);
/// The largest batch that `vdfs.set_embeddings` accepts.
const BATCH: u64 = 64;
const DIMENSIONS: usize = 384;
const LABELS: [&str; 6] = ["groceries", "travel", "medicine", "rent", "fuel", "clothes"];

pub(super) async fn rows(bench: &Bench) -> Result<Vec<Row>> {
    let node = Node::start(&bench.althing, &bench.place("ai"), &[]).await?;
    let model = bench.guests.with_file_name("models").join("embeddings");
    node.althing(&["models", "install", "embeddings", "--from", &model.to_string_lossy()])?;
    let client = node.client(None).await?;
    let runs = bench.count(51, 3);
    // Use a different text each time to avoid cache hits.
    let text =
        |kind, run| format!("Bakery Sun, {kind} {run}: rye bread 3.40, butter 2.45, total 5.85");
    let input = |run| json!({"text": text("receipt", run), "labels": LABELS});
    let label = timed(&client, "query:ai.classify_text.v1", runs, input).await?;
    let input = |run| json!({"text": text("bill", run)});
    let embedding = timed(&client, "query:ai.generate_embedding.v1", runs, input).await?;
    let mut rows = vec![
        Row::new('o', "a classified text", time(label)).goes("12 words, 6 labels, one core"),
        Row::new('o', "an embedding", time(embedding)).goes("12 words, one core"),
    ];
    rows.extend(search(&node, &client, bench.count(100_000, 100), runs).await?);
    node.process.stop().map(|()| rows)
}

async fn search(node: &Node, client: &Client, count: u64, runs: u64) -> Result<[Row; 2]> {
    let batches = stream::iter((0..count).step_by(BATCH as usize));
    let filled = batches.map(|first| fill(client, first, count.min(first + BATCH)));
    filled.buffer_unordered(4).try_collect::<()>().await?;
    let begun = Instant::now();
    let found = call(client, SEARCH, json!({"embedding": vector(count - 1)})).await?;
    let first = begun.elapsed();
    ensure!(found["results"][0]["entry"]["path"] == path(count - 1), "the search found {found}");
    let input = |run| json!({"text": format!("bread from bakery {run}")});
    let search = timed(client, SEARCH, runs, input).await?;
    let memory = format!("the whole node then has {}", mebibytes(node.process.resident_bytes()?));
    Ok([
        within(&format!("search over {} entries", thousands(count)), search, SEARCH_MAX)
            .goes("with the embedding of the question"),
        Row::new('o', "the first search of a node", time(first)).goes(memory),
    ])
}

async fn fill(client: &Client, first: u64, end: u64) -> Result<()> {
    let puts: Value =
        (first..end).map(|n| json!({"put": {"key": path(n), "value": "x"}})).collect();
    call(client, "action:kv.txn.v1", json!({"success": puts})).await?;
    let entries: Value =
        (first..end).map(|n| json!({"entry": path(n), "embedding": vector(n)})).collect();
    call(client, "action:vdfs.set_embeddings.v1", json!({"entries": entries})).await.map(drop)
}

fn path(number: u64) -> String {
    format!("/notes/{number:06}")
}

/// Generates a synthetic embedding. The values do not affect the speed of an exact scan.
fn vector(number: u64) -> Vec<i8> {
    let mut bytes = [0; DIMENSIONS];
    blake3::Hasher::new().update(&number.to_le_bytes()).finalize_xof().fill(&mut bytes);
    bytes.map(u8::cast_signed).into()
}

/// The median time of a call.
async fn timed(
    client: &Client,
    operation: &str,
    runs: u64,
    input: impl Fn(u64) -> Value,
) -> Result<Duration> {
    let mut times = Vec::new();
    for run in 0..runs {
        let begun = Instant::now();
        call(client, operation, input(run)).await?;
        times.push(begun.elapsed());
    }
    Ok(median(times))
}

async fn call(client: &Client, operation: &str, input: Value) -> Result<Value> {
    Ok(client.call(operation, input, Freshness::Linearizable).await?)
}
