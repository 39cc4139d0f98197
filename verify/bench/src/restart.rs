//! (f) Restart time with a long history, and (g) the footprint of an idle node.
//!
//! The state is a cache of the log. To replay an exact part of the log, we stop the node and copy its state, write more
//! entries, kill the node, and restore the copy. It is as if nothing had been flushed in between.

use crate::{
    Bench,
    aims::{self, Bound, Comparison, Figures, Target},
    node::{Launch, Node, output},
    raw::key,
    say,
    table::{Row, mebibytes, thousands, time},
    writes::{KEYS, put_entries},
};
use anyhow::{Context, Result, ensure};
use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::Duration,
};
use tokio::task::JoinSet;

const HISTORY: u64 = 1_000_000;
const TO_APPLY: u64 = 100_000;
const STATE: &str = "realm/state.redb";
/// Restart time limit, relative to an earlier binary or else to the documented time.
const TIMES_EARLIER: Target = Target::Guard(Bound::AtMost(1.4));
const DOCUMENTED: Duration = Duration::from_millis(2_400);
/// Entries that a writer keeps in flight.
const DEPTH: usize = 64;
/// Idle time before measuring. Longer than the state's idle flush delay.
const IDLE: Duration = Duration::from_secs(8);

/// (f) Benchmarks restarts. If an earlier binary is given, it writes the history, so that both replay the same log.
pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    let writer = bench.earlier.as_ref().unwrap_or(&bench.althing);
    let (history, node) = bench.runtime.block_on(History::write(bench, writer, "restart"))?;
    let launch = history.crash(node)?;
    // Starting a node modifies its directory, so use a fresh copy each time.
    let restart = |althing: &Path| -> Result<f64> {
        let althing = althing.to_owned();
        let data = bench.place("restart-copy");
        output(Command::new("cp").arg("-a").arg(&launch.data).arg(&data))?;
        bench.flush_disk()?;
        let copy = Launch { althing, data, ..launch.clone() };
        let node = bench.runtime.block_on(copy.start())?;
        let took = node.started_in;
        let index = bench.runtime.block_on(node.number("index"))?;
        ensure!(index >= history.entries, "the restart ran {index} of {} entries", history.entries);
        node.process.kill()?;
        fs::remove_dir_all(&copy.data).context("removing a directory")?;
        Ok(took.as_secs_f64())
    };
    let mut ours = Vec::new();
    let mut theirs = Vec::new();
    for _ in aims::rounds(bench) {
        ours.push(restart(&bench.althing)?);
        theirs.push(bench.earlier.as_deref().map_or(Ok(DOCUMENTED.as_secs_f64()), restart)?);
    }
    let name = if bench.earlier.is_some() { "the earlier binary" } else { "the manual" };
    let applied = thousands(history.entries - history.durable);
    let entries = thousands(history.entries);
    let work = format!("a restart that runs {applied} of {entries} entries again");
    let ours = Figures::new("Althing", ours, aims::seconds);
    let theirs = Figures::new(name, theirs, aims::seconds);
    bench.table.compare(Comparison::new(work, ours, theirs, TIMES_EARLIER));
    fs::remove_dir_all(&launch.data).context("removing a directory")
}

/// (g) Measures an idle node's footprint.
pub(crate) fn memory(bench: &mut Bench) -> Result<()> {
    let idle = bench.time(IDLE);
    let fresh = bench.runtime.block_on(fresh(bench, idle))?;
    let at_rest = async |node: &Node| {
        settle(node).await?;
        tokio::time::sleep(idle).await;
        Memory::of(node)
    };
    let (entries, written, restarted) = bench.runtime.block_on(async {
        let (history, node) = History::write(bench, &bench.althing, "history").await?;
        let written = at_rest(&node).await?;
        let node = history.crash(node)?.start().await?;
        let restarted = at_rest(&node).await?;
        node.process.stop()?;
        anyhow::Ok((thousands(history.entries), written, restarted))
    })?;
    let memory = |what: &str, bytes: Memory| {
        Row::new('g', what, mebibytes(bytes.resident)).goes(bytes.parts())
    };
    let size = mebibytes(fs::metadata(&bench.althing)?.len());
    bench.table.extend([
        memory("memory, idle, fresh", fresh.bytes),
        memory(&format!("memory, idle, {entries} entries written"), written),
        memory("memory, idle, restarted on them", restarted),
        Row::new('g', "start, fresh realm", time(fresh.start)),
        Row::new('g', "size of the binary", size),
    ]);
    Ok(())
}

/// The resident memory of a node, in bytes.
struct Memory {
    resident: u64,
    /// File-backed memory. The kernel maps the binary in large blocks, and can reclaim them at any time.
    of_files: u64,
}

impl Memory {
    fn of(Node { process, .. }: &Node) -> Result<Self> {
        Ok(Self {
            resident: process.resident_bytes()?,
            of_files: process.memory_bytes("RssFile:")?,
        })
    }

    fn parts(&self) -> String {
        let own = mebibytes(self.resident.saturating_sub(self.of_files));
        format!("{own} heap and stacks, {} pages of the binary", mebibytes(self.of_files))
    }
}

struct Fresh {
    bytes: Memory,
    start: Duration,
}

/// Measures a newly created node.
async fn fresh(bench: &Bench, idle: Duration) -> Result<Fresh> {
    say("g: a fresh node");
    let data = bench.place("fresh");
    // Creating the realm does not count as startup time.
    Node::start(&bench.althing, &data, &[]).await?.process.stop()?;
    let node = Node::start(&bench.althing, &data, &[]).await?;
    tokio::time::sleep(idle).await;
    let fresh = Fresh { bytes: Memory::of(&node)?, start: node.started_in };
    node.process.stop()?;
    Ok(fresh)
}

/// A long log, and a copy of the state from before its last entries.
struct History {
    entries: u64,
    /// Number of entries applied to the state copy.
    durable: u64,
    copy: PathBuf,
}

impl History {
    /// Writes the history, and returns it with the running node.
    async fn write(bench: &Bench, althing: &Path, name: &str) -> Result<(Self, Node)> {
        // With fewer entries to replay, process startup would dominate the restart time.
        let last = if bench.is_glimpse() { 100 } else { TO_APPLY };
        let all = bench.count(HISTORY, last + 900);
        say(format_args!("   a history of {} entries", thousands(all)));
        let data = bench.place(name);
        let copy = bench.place(name).with_extension("state");
        let keep = [format!("log.keep_entries={}", 2 * HISTORY), bench.flush_idle()];

        let node = Node::start(althing, &data, &keep).await?;
        write(&node, all - last).await?;
        node.process.stop()?;
        fs::copy(data.join(STATE), &copy).context("copying the state")?;

        let node = Node::start(althing, &data, &keep).await?;
        let durable = node.number("index").await?;
        write(&node, last).await?;
        Ok((Self { entries: node.number("index").await?, durable, copy }, node))
    }

    /// Simulates a crash by killing the node and restoring the older state file.
    fn crash(&self, Node { process, launch, .. }: Node) -> Result<Launch> {
        process.kill()?;
        fs::rename(&self.copy, launch.data.join(STATE)).context("putting the state back")?;
        Ok(launch)
    }
}

/// Writes `count` entries of one put each.
pub(crate) async fn write(node: &Node, count: u64) -> Result<()> {
    let mut tasks = JoinSet::new();
    for at in 0..KEYS {
        node.admit(&key(at).public()).await?;
        let client = node.client(Some(key(at))).await?;
        let share = count / KEYS + u64::from(at < count % KEYS);
        tasks.spawn(put_entries(at as usize, client, share, DEPTH));
    }
    while let Some(ended) = tasks.join_next().await {
        ended.context("a writer")??;
    }
    Ok(())
}

/// Waits until all applied entries are on disk.
pub(crate) async fn settle(node: &Node) -> Result<()> {
    while node.number("durable_index").await? < node.number("index").await? {
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    Ok(())
}
