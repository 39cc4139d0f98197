//! (o) Benchmarks extension calls, loading, reloading, memory, OCR, events, AI and email.
//!
//! The guest is `packages/extensions/probe`, in a real node. It has no clock, so timings come from its log timestamps.

mod ai;
mod events;
mod mail;

use crate::{
    Bench,
    node::Node,
    say,
    table::{Limit, Row, mebibytes, thousands, time},
};
use althing_client::Client;
use althing_operations::{Freshness, text::encode_base64};
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::{
    fs,
    process::Command,
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

const PING: &str = "query:node.ping.v1";
const RECEIPT_MAX: Duration = Duration::from_secs(5);
const GIB: f64 = (1 << 30) as f64;

struct House {
    node: Node,
    client: Client,
    component: Vec<u8>,
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("o: extensions");
    let rows = bench.runtime.block_on(async {
        let probe = bench.guests.with_file_name("extensions").join("probe.wasm");
        let component = fs::read(probe).context("`cargo xtask guests` builds it: probe.wasm")?;
        let settings = ["limits.rate_per_second=10000000".to_owned()];
        let node = Node::start(&bench.althing, &bench.place("extensions"), &settings).await?;
        let house = House { client: node.client(None).await?, node, component };
        let mut rows = loads(bench, &house).await?;
        for bytes in [16, 1_024] {
            rows.extend(calls(bench, &house, bytes).await?);
        }
        rows.extend([ocr(bench, &house).await?, idle(bench, &house).await?]);
        house.node.process.stop()?;
        rows.extend(events::rows(bench).await?);
        rows.extend(ai::rows(bench).await?);
        rows.extend(mail::rows(bench).await?);
        anyhow::Ok(rows)
    })?;
    rows.into_iter().for_each(|row| bench.table.add(row));
    Ok(())
}

async fn loads(bench: &Bench, house: &House) -> Result<Vec<Row>> {
    let cold = house.install("loaded", json!([{"log": ["", 1]}])).await?;
    let count = bench.count(1_000, 3);
    let before = house.anonymous_bytes()?;
    let mut loads = Vec::new();
    let mut reloads = Vec::new();
    for _ in 0..count {
        let begun = SystemTime::now();
        house.call("action:extension.reload.v1", json!({"name": "loaded"})).await?;
        reloads.push(begun.elapsed()?);
        loads.push(house.logged("loaded").await?.last().context("a line")?.duration_since(begun)?);
    }
    let memory =
        format!("memory from {} to {}", mebibytes(before), mebibytes(house.anonymous_bytes()?));
    let size = format!("{} KiB: compile and stage", house.component.len() >> 10);
    Ok(vec![
        Row::new('o', "load, cold", time(cold)).goes(size),
        Row::new('o', "load, cached", time(median(loads))).goes("from the request to init"),
        Row::new('o', format!("reload, {} times", thousands(count)), time(median(reloads)))
            .goes(memory),
    ])
}

async fn calls(bench: &Bench, house: &House, bytes: usize) -> Result<Vec<Row>> {
    let payload = json!({"text": "x".repeat(bytes - r#"{"text":""}"#.len())}).to_string();
    // Each burst has a new instance, and ends before the host would lower the guest's priority.
    let name = format!("calls-{bytes}");
    let burst = bench.count(2_000, 10) as u32;
    let before = house.native_time().await?;
    house
        .install(
            &name,
            json!([{"log": ["", 1]}, {"repeat": [PING, payload, burst]}, {"log": ["", 1]}]),
        )
        .await?;
    let bursts = bench.count(50, 2) as u32;
    for _ in 1..bursts {
        house.call("action:extension.reload.v1", json!({"name": name})).await?;
    }
    let lines = house.logged(&name).await?;
    let times = lines.as_chunks().0.iter().map(|[begun, ended]| ended.duration_since(*begun));
    let call = median(times.collect::<Result<_, _>>()?) / burst;
    let native = (house.native_time().await? - before) / (burst * bursts);
    let beside = |what: &str, other: Duration| {
        Row::new('o', what, time(other)).limit(Limit::beside(
            "the call",
            other.as_secs_f64(),
            call.as_secs_f64(),
        ))
    };
    let mut rows = vec![
        Row::new('o', format!("a call with {} bytes", thousands(bytes as u64)), time(call)),
        beside("the same, native", native).goes("no guest, no text, no journal"),
    ];
    rows.extend(
        extism(bench, burst * bursts, &payload)?.map(|peer| beside("the same, Extism", peer)),
    );
    Ok(rows)
}

fn extism(bench: &Bench, calls: u32, payload: &str) -> Result<Option<Duration>> {
    let peer = bench.guests.with_file_name("extism").join("release/extism-peer");
    if !peer.exists() {
        say("o: without Extism, which `cargo xtask bench extensions` builds");
        return Ok(None);
    }
    let ran = Command::new(peer).args([&calls.to_string(), payload]).output()?;
    ensure!(ran.status.success(), "Extism: {}", String::from_utf8_lossy(&ran.stderr));
    Ok(Some(Duration::from_nanos(str::from_utf8(&ran.stdout)?.trim().parse()?)))
}

async fn ocr(bench: &Bench, house: &House) -> Result<Row> {
    let model = bench.guests.with_file_name("models").join("ocr");
    house.node.althing(&["models", "install", "ocr", "--from", &model.to_string_lossy()])?;
    let mut times = Vec::new();
    for number in 1..=bench.count(7, 1) as u32 {
        let scan = althing_receipt_samples::sample(1, 2 * number)?;
        let begun = Instant::now();
        let read = house
            .call("query:ai.ocr.v1", json!({"data_base64": encode_base64(&scan.bytes)}))
            .await?;
        times.push(begun.elapsed());
        ensure!(read["text"] != "", "OCR found no text on {}", scan.name);
    }
    Ok(within("OCR of a scanned receipt", median(times), RECEIPT_MAX).goes("one core"))
}

async fn idle(bench: &Bench, house: &House) -> Result<Row> {
    let count = bench.count(1_000, 2);
    for number in 0..count {
        house.install(&format!("idle-{number}"), json!([])).await?;
    }
    // Extensions do not share code mappings, so this result also applies to distinct components.
    let bytes = house.node.process.resident_bytes()?;
    let per_gib = count as f64 * GIB / bytes as f64;
    let row = Row::new('o', "idle extensions per GiB", thousands(per_gib as u64));
    let whole = format!("{} for the whole node with {}", mebibytes(bytes), thousands(count));
    Ok(row.goes(whole))
}

impl House {
    async fn call(&self, operation: &str, input: Value) -> Result<Value> {
        let output = self.client.call(operation, input, Freshness::Linearizable).await;
        output.with_context(|| operation.to_owned())
    }

    /// Installs the probe with these steps for its `init`. Returns the staging time.
    async fn install(&self, name: &str, init: Value) -> Result<Duration> {
        let bytes = json!({"path": "/.althing/extensions", "upload": name, "data_base64": encode_base64(&self.component)});
        let upload = json!({"name": name, "size": self.call("action:capsule.append.v1", bytes).await?["offset"]});
        let manifest = json!({"name": name, "settings": {"init": init.to_string()}});
        let begun = Instant::now();
        self.call("action:extension.stage.v1", json!({"manifest": manifest, "upload": upload}))
            .await?;
        let staged = begun.elapsed();
        let shown = self.call("action:extension.activate.v1", json!({"name": name})).await?;
        ensure!(shown["state"] == "running", "{name} does not run: {shown}");
        Ok(staged)
    }

    /// Returns the timestamps of an extension's recent log lines.
    async fn logged(&self, name: &str) -> Result<Vec<SystemTime>> {
        let logs = self.call("query:extension.logs.v1", json!({"name": name})).await?;
        let times = logs["lines"]
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(|line| line["time_us"].as_u64());
        Ok(times.map(|us| UNIX_EPOCH + Duration::from_micros(us)).collect())
    }

    /// Returns the total time that pings have spent in the request handler, which is shared with HTTP.
    async fn native_time(&self) -> Result<Duration> {
        let metrics =
            String::from_utf8(self.node.endpoint().get("/metrics").await?.all(1 << 20).await?)?;
        let name = format!("althing_request_seconds_sum{{operation=\"{PING}\"}} ");
        Ok(Duration::from_secs_f64(
            metrics.lines().find_map(|line| line.strip_prefix(&name)).unwrap_or("0").parse()?,
        ))
    }

    fn anonymous_bytes(&self) -> Result<u64> {
        self.node.process.memory_bytes("RssAnon:")
    }
}

fn within(what: &str, took: Duration, most: Duration) -> Row {
    Row::new('o', what, time(took)).limit(Limit::at_most(
        time(most),
        took.as_secs_f64(),
        most.as_secs_f64(),
    ))
}

fn median(mut times: Vec<Duration>) -> Duration {
    times.sort_unstable();
    times.get(times.len() / 2).copied().unwrap_or_default()
}
