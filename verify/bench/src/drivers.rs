//! (l) Plugins: memory, startup, polls and reloads of Python drivers, and the memory of a voter with a JavaScript
//! driver. `readings` measures sending readings to other machines.
//!
//! A node runs the plugins as in production. They measure nothing, so the results show only our overhead.

mod readings;

use crate::{
    Bench,
    cluster::members::Cluster,
    node::Node,
    process::cpu_of,
    say,
    table::{Limit, Row, mebibytes, time},
};
use althing_operations::Freshness;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::{
    fs,
    os::unix::fs::symlink,
    path::{Path, PathBuf},
    time::{Duration, Instant, SystemTime, UNIX_EPOCH},
};

const SOURCE: &str = "from althing.plugin import Reading\n\ndef poll():\n    return \
     [Reading('temperature', 21.5, 'C')]\n";
/// The numbers of concurrent plugins to measure.
const COUNTS: [u64; 4] = [1, 5, 20, 100];
const FURTHER_BYTES_MAX: f64 = 5.0 * 1_048_576.0;
const SETTINGS: [&str; 2] = ["board.kind=machine", "polling.interval_seconds=1"];
const CYCLE: Duration = Duration::from_secs(1);
const RELOADS: u64 = 5;
/// Generous, because the first run has to compile an interpreter.
const TIMEOUT: Duration = Duration::from_secs(300);

/// A node without sensor hardware. Its plugins can access only system metrics.
struct Machine {
    node: Node,
    plugins: PathBuf,
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("l: plugins");
    let runtime = tokio::runtime::Runtime::new()?;
    let built = bench.guests.with_file_name("plugins");
    let rows = runtime.block_on(async {
        let mut rows = python(bench, &built).await?;
        rows.push(javascript(bench, &built).await?);
        rows.push(readings::into_three_nodes(bench).await?);
        rows.push(readings::from_a_spoke(bench).await?);
        anyhow::Ok(rows)
    })?;
    rows.into_iter().for_each(|row| bench.table.add(row));
    Ok(())
}

async fn python(bench: &Bench, built: &Path) -> Result<Vec<Row>> {
    // A first run fills the compilation cache, so that no result includes the compiler's memory.
    let machine = Machine::start(bench, "plugins", built).await?;
    machine.fill(1).await?;
    fs::remove_file(machine.plugins.join("plugin-0.py"))?;
    machine.node.process.stop()?;
    let machine = Machine::start(bench, "plugins", built).await?;
    let mut rows = Vec::new();
    let mut before = machine.anonymous_bytes()?;
    let mut running = 0;
    for count in COUNTS.into_iter().map(|count| bench.count(count, count.min(2))) {
        if count <= running {
            continue;
        }
        let devices = machine.fill(count).await?;
        let now = machine.anonymous_bytes()?;
        let each = now.saturating_sub(before) as f64 / (count - running) as f64;
        // Only guard the largest count, because allocator slack hides the cost of a few plugins.
        let limit =
            (count == COUNTS[3]).then(|| Limit::at_most("5 MiB each", each, FURTHER_BYTES_MAX));
        let what = format!("memory of a plugin in Python, {count} at once");
        rows.push(Row::new('l', what, mebibytes(each as u64)).goes("anonymous").limit(limit));
        if running == 0 {
            let start = median(&devices, "start_us");
            rows.push(Row::new('l', "start from the cache, Python", time(start)));
        }
        (before, running) = (now, count);
    }
    let devices = machine.devices().await?;
    let poll = median(&devices, "poll_us");
    rows.push(Row::new('l', "a poll, Python", time(poll)));

    let begun = Instant::now();
    let id = [machine.node.process.id()];
    let spent = cpu_of(&id)?;
    tokio::time::sleep(bench.time(Duration::from_secs(20))).await;
    let busy = (cpu_of(&id)? - spent).as_secs_f64() / begun.elapsed().as_secs_f64();
    let what = format!("{running} plugins, polled and recorded each second");
    rows.push(Row::new('l', what, format!("{:.0} % of a core", busy * 100.0)));
    rows.push(reload(bench, &machine).await?);
    machine.node.process.stop()?;
    Ok(rows)
}

/// Measures the time from editing a plugin to the new version's first poll, with other plugins running.
async fn reload(bench: &Bench, machine: &Machine) -> Result<Row> {
    let mut longest = Duration::ZERO;
    for version in 0..bench.count(RELOADS, 1) {
        fs::write(
            machine.plugins.join("plugin-0.py"),
            SOURCE.replace("21.5", &version.to_string()),
        )?;
        let changed = SystemTime::now().duration_since(UNIX_EPOCH)?;
        longest = longest.max(machine.measured(version as f64).await?.saturating_sub(changed));
    }
    let limit = Limit::at_most("a cycle, 1 s", longest.as_secs_f64(), CYCLE.as_secs_f64());
    Ok(Row::new('l', "from a changed file to its first poll, at most", time(longest)).limit(limit))
}

async fn javascript(bench: &Bench, built: &Path) -> Result<Row> {
    let mut cluster = Cluster::start(bench, "plugin-js", &SETTINGS.map(str::to_owned)).await?;
    let node = cluster.take(cluster.founder().process.id())?;
    let launch = node.launch.clone();
    let plugins = node.launch.data.join("plugins");
    fs::create_dir_all(&plugins)?;
    fs::copy(built.join("gps.wasm"), plugins.join("gps.wasm")).context("the plugin gps")?;
    let machine = Machine { node, plugins };
    machine.running(1).await?;
    // The second run uses the compiled plugin, so the result excludes the compiler's memory.
    machine.node.process.stop()?;
    let machine = Machine { node: launch.start().await?, plugins: machine.plugins };
    machine.running(1).await?;
    let bytes = machine.node.process.resident_bytes()?;
    machine.node.process.stop()?;
    cluster.stop()?;
    Ok(Row::new('l', "one of three voters, with a driver in JavaScript", mebibytes(bytes)))
}

impl Machine {
    async fn start(bench: &Bench, name: &str, built: &Path) -> Result<Self> {
        let data = bench.place(name);
        let settings = SETTINGS.map(str::to_owned);
        let is_new = !data.exists();
        let node = Node::start(&bench.althing, &data, &settings).await?;
        let plugins = data.join("plugins");
        if is_new {
            fs::create_dir_all(plugins.join("interpreters"))?;
            let interpreter = plugins.join("interpreters/python.wasm");
            let python = built.join("python.wasm").canonicalize();
            symlink(python.context("`cargo xtask guests` builds it: python.wasm")?, interpreter)?;
        }
        Ok(Self { node, plugins })
    }

    /// Adds plugins until there are `count`, and waits until all run.
    async fn fill(&self, count: u64) -> Result<Value> {
        for number in 0..count {
            let path = self.plugins.join(format!("plugin-{number}.py"));
            if !path.exists() {
                fs::write(path, SOURCE)?;
            }
        }
        self.running(count).await
    }

    /// Waits until `count` plugins have been polled a few times.
    async fn running(&self, count: u64) -> Result<Value> {
        let begun = Instant::now();
        loop {
            let devices = self.devices().await?;
            let plugins = devices["plugins"].as_array().map_or(&[][..], Vec::as_slice);
            let polled = plugins.iter().filter(|plugin| plugin["polls"].as_u64() > Some(2));
            if polled.count() as u64 == count {
                return Ok(devices);
            }
            ensure!(begun.elapsed() < TIMEOUT, "{count} plugins do not run: {devices:#}");
            tokio::time::sleep(Duration::from_millis(200)).await;
        }
    }

    /// Waits for a reading with `value`. Returns its timestamp, since the Unix epoch.
    async fn measured(&self, value: f64) -> Result<Duration> {
        let client = self.node.client(None).await?;
        let begun = Instant::now();
        loop {
            let listed = client.call("query:readings.list.v1", json!({}), Freshness::Local).await?;
            let mut readings = listed["readings"].as_array().into_iter().flatten();
            if let Some(reading) = readings.find(|reading| reading["value"] == value) {
                return Ok(Duration::from_micros(reading["time_us"].as_u64().context("its time")?));
            }
            ensure!(begun.elapsed() < TIMEOUT, "no plugin measures {value}");
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    async fn devices(&self) -> Result<Value> {
        let client = self.node.client(None).await?;
        Ok(client.call("query:device.list.v1", json!({}), Freshness::Local).await?)
    }

    /// Returns the node's anonymous resident memory in bytes.
    fn anonymous_bytes(&self) -> Result<u64> {
        self.node.process.memory_bytes("RssAnon:")
    }
}

fn median(devices: &Value, field: &str) -> Duration {
    let plugins = devices["plugins"].as_array().map_or(&[][..], Vec::as_slice);
    let mut times: Vec<u64> = plugins.iter().filter_map(|plugin| plugin[field].as_u64()).collect();
    times.sort_unstable();
    Duration::from_micros(times.get(times.len() / 2).copied().unwrap_or_default())
}
