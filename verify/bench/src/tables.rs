//! (R) Tables on three nodes: an import beside a hand-written one, the calls meanwhile, and migrations of two sizes.

use crate::{
    Bench,
    cluster::members::Cluster,
    load::histogram,
    node::{self, Node},
    say,
    table::{Limit, Row, mebibytes, thousands, time},
};
use althing_client::Client;
use althing_operations::Freshness;
use anyhow::{Context, Result};
use serde_json::{Value, json};
use std::{
    fs, path,
    process::Command,
    time::{Duration, Instant},
};
use tokio::task::spawn_blocking;

const EUROS: &str = include_str!("../../../docs/examples/booking/contract/app.js");
const CENTS: &str = include_str!("../contracts/cents.js");
const BY_HAND: &str = include_str!("../contracts/by-hand.js");

const ROWS: u64 = 100_000;
/// As many as fit into the fuel of one call.
const BY_HAND_BATCH: usize = 200;
const IMPORT_SHARE_MAX: f64 = 0.2;
const SLOWDOWN_MAX: f64 = 5.0;
const TENFOLD_MAX: f64 = 11.0;

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("R: tables");
    let rows = bench.runtime.block_on(measure(bench))?;
    bench.table.extend(rows);
    Ok(())
}

async fn measure(bench: &Bench) -> Result<Vec<Row>> {
    let [euros, cents] = [build(bench, "euros", EUROS)?, build(bench, "cents", CENTS)?];
    let cluster = Cluster::start(bench, "tables", &[]).await?;
    let (node, count) = (cluster.founder(), bench.count(ROWS, 100));
    node.deploy(&bench.guest("counter"))?;
    node.althing(&["deploy", &build(bench, "by-hand", BY_HAND)?])?;
    for program in ["small", "large"] {
        node.althing(&["deploy", &euros, "--as", program])?;
    }
    let client = node.client(None).await?;

    let imported = beside_calls(node, &client, import(bench, node, "small", count)?).await?;
    let alone =
        watch(node, &client, tokio::time::sleep(bench.time(Duration::from_secs(5)))).await?;
    let by_hand = import_by_hand(&client, count).await?;
    let share = imported.took.as_secs_f64() / by_hand.as_secs_f64();
    let slowdown = imported.slow_call.as_secs_f64() / alone.slow_call.as_secs_f64();

    let upgrade = |program| {
        let mut command = node.command();
        command.args(["upgrade", &cents, "--as", program]);
        command
    };
    // The first upgrade would also compile the component.
    node.althing(&["deploy", &cents])?;
    node::output(&mut import(bench, node, "large", 10 * count)?)?;
    let small = beside_calls(node, &client, upgrade("small")).await?;
    let large = beside_calls(node, &client, upgrade("large")).await?;
    let tenfold = large.took.as_secs_f64() / small.took.as_secs_f64();
    cluster.stop()?;

    let row = |what: &str, count, took| {
        Row::new('R', format!("{what} {} rows", thousands(count)), time(took))
    };
    let migration = |count, run: &Run| {
        let (memory, call) = (mebibytes(run.memory_bytes), time(run.slow_call));
        row("migrate", count, run.took)
            .goes(format!("own memory {memory}; p99 of other calls {call}"))
    };
    Ok(vec![
        row("import by hand, JavaScript,", count, by_hand),
        row("import", count, imported.took).limit(Limit::at_most(
            "a fifth",
            share,
            IMPORT_SHARE_MAX,
        )),
        Row::new('R', "p99 of other calls meanwhile", time(imported.slow_call))
            .goes(format!("alone {}", time(alone.slow_call)))
            .limit(Limit::at_most("5 times alone", slowdown, SLOWDOWN_MAX)),
        migration(count, &small),
        migration(10 * count, &large).limit(Limit::at_most(
            "11 times a tenth",
            tenfold,
            TENFOLD_MAX,
        )),
    ])
}

/// Builds a contract in JavaScript whose version is its name, and returns its package.
fn build(bench: &Bench, name: &str, source: &str) -> Result<String> {
    let dir = bench.place(name);
    let tools = path::absolute(bench.guests.with_file_name("tools"))?;
    let althing = |args: &[&str]| {
        node::output(Command::new(&bench.althing).env("ALTHING_TOOLS", &tools).args(args).arg(&dir))
    };
    althing(&["new", "contract", name, "--lang", "js", "--dir"])?;
    let manifest = format!("name = '{name}'\nversion = '{name}'\nlimits.fuel_max = 500_000_000");
    fs::write(dir.join("althing.toml"), manifest)?;
    fs::write(dir.join("app.js"), source)?;
    althing(&["build"])?;
    let package = dir.join("build").join(name).with_extension("wasm");
    Ok(package.to_str().context("a path that is no text")?.to_owned())
}

fn booking(number: u64) -> Value {
    let start = 28_000_000 + number / 20 * 60;
    let (member, machine) = (format!("m{}", number * 7 % 500), format!("machine-{}", number % 20));
    json!({"member": member, "machine": machine, "start": start, "end": start + 45, "euros": 11.25})
}

/// The command that imports `count` rows into `program`.
fn import(bench: &Bench, node: &Node, program: &str, count: u64) -> Result<Command> {
    let line = |number| {
        let mut row = booking(number);
        row["paid"] = true.into();
        format!("{row}\n")
    };
    let file = bench.place(&format!("{program}.jsonl"));
    fs::write(&file, String::from_iter((0..count).map(line)))?;
    let mut command = node.command();
    command.args(["program", "import", program, "bookings", "--number-from", "1"]).arg(file);
    Ok(command)
}

async fn import_by_hand(client: &Client, count: u64) -> Result<Duration> {
    let rows = Vec::from_iter((0..count).map(booking));
    let begun = Instant::now();
    for rows in rows.chunks(BY_HAND_BATCH) {
        call(client, "by-hand", "load", json!({ "rows": rows })).await?;
    }
    Ok(begun.elapsed())
}

async fn call(client: &Client, program: &str, method: &str, args: Value) -> Result<Value> {
    let input = json!({"program": program, "method": method, "args": args});
    Ok(client.call("action:program.call.v1", input, Freshness::default()).await?)
}

/// Some work, and what it did to the node.
struct Run {
    took: Duration,
    /// The 99th percentile of another program's calls.
    slow_call: Duration,
    /// The node's highest anonymous memory.
    memory_bytes: u64,
}

async fn beside_calls(node: &Node, client: &Client, mut command: Command) -> Result<Run> {
    let mut ran = None;
    let work = async { ran = Some(spawn_blocking(move || node::output(&mut command)).await) };
    let run = watch(node, client, work).await?;
    ran.transpose()?.transpose()?;
    Ok(run)
}

/// Calls the counter until `work` is done.
async fn watch(node: &Node, client: &Client, work: impl Future<Output = ()>) -> Result<Run> {
    let (begun, mut times, mut memory_bytes) = (Instant::now(), histogram()?, 0);
    let calls = async {
        loop {
            let sent = Instant::now();
            call(client, "counter", "increment", json!({})).await?;
            times.saturating_record(sent.elapsed().as_nanos() as u64);
            memory_bytes = node.process.memory_bytes("RssAnon:")?.max(memory_bytes);
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::select! {
        failed = calls => return failed,
        () = work => {}
    }
    let slow_call = Duration::from_nanos(times.value_at_quantile(0.99));
    Ok(Run { took: begun.elapsed(), slow_call, memory_bytes })
}
