//! The benchmark suite. Prints results for the performance goals (aims), then the regression guards, then everything
//! else.
//!
//! Nodes, clients and baseline systems all run on one machine, sharing its cores and disk. Temporary files are removed
//! afterwards. Build and run with `cargo xtask bench`.
//!
//! The `aims` section measures ratios to other systems, each with a goal or a regression guard. Its parts can also run
//! individually:
//!
//! ```text
//!   programs   z  a durable counter in each language, vs. workerd and Restate
//!   transfers  P  pipelined transfers between accounts, vs. a stored procedure in PostgreSQL
//!   apps       A  a web app vs. `wasmtime serve`, and its durable counter vs. workerd
//!   keys-3     u  signed puts to three nodes, vs. etcd
//!   keys-1     h  the same to one node
//!   tokens     p  puts by token over HTTP and gRPC, vs. etcd
//!   s3         v  puts and gets of small objects, vs. SeaweedFS and Garage
//!   get        w  a large file from three copies, vs. SeaweedFS
//!   beside     x  key writes during a put at full speed
//!   restore    y  a restore, vs. restic
//!   restart    f  a restart on a long history
//! ```
//!
//! The other sections report absolute measurements, a few of which also have regression guards.
//!
//! ```text
//!   raw        a  the primitives: disk, log, signatures
//!   writes     b  streams of puts      c  calls of a contract over gRPC
//!   inside     d  one instruction inside the process, and the bare engine under it
//!   tiles      T  thumbnails of photos, beside vipsthumbnail
//!   ingest     e  a tree of files
//!   memory     g  memory, start, size
//!   contracts  i  calls in each language, and image startup time
//!   tables     R  an import vs. a hand-written one; migrations of two sizes
//!   live       V  a thousand tabs that follow a query
//!   cluster    j  three nodes: writes, reads, failover, catch-up
//!   actors     k  messages to actors, in the sandbox, the machine and a node
//!   drivers    l  plugins: memory, start, polls, reloads; readings into three nodes, and from a spoke
//!   watch      m  a thousand watchers; HTTPS vs. HTTP; an observer replaying a long log
//!   capsules   n  puts and gets of files, by stage and whole; transforms; restic and rclone
//!   extensions o  a call vs. Extism; loads and reloads; memory; OCR
//!   jobs       q  empty jobs through three nodes and real workers, vs. rq on Redis
//!   placement  r  copies and shards on six nodes; a repair; zfs, wc, a decision
//!   backup     s  full and incremental backups, vs. cp and restic
//!   house      t  a million files and five years of readings, vs. a tenth of that
//!   timeline   L  the listing before the first tile, with 50,000 photos
//!   webdav     W  puts and gets vs. our S3; a listing vs. rclone; memory during a large put
//! ```
//!
//! There are two subcommands. `receipts DIR` measures receipt parsing accuracy. `charts` generates the manual's charts
//! from `docs/internals/bench.md`.

mod actors;
mod aims;
mod backup;
mod capsules;
mod charts;
mod cluster;
mod contracts;
mod drivers;
mod etcd;
mod extensions;
mod house;
mod http;
mod ingest;
mod inside;
mod jobs;
mod keys;
mod live;
mod load;
mod node;
mod process;
mod programs;
mod raw;
mod receipts;
mod restart;
mod s3;
mod seaweed;
mod table;
mod tables;
mod tiles;
mod timeline;
mod tokens;
mod transfers;
mod watch;
mod webdav;
mod world;
mod writes;

use anyhow::{Context, Result, ensure};
use clap::Parser;
use std::{
    collections::BTreeMap,
    fs::File,
    path::{Path, PathBuf},
    process::{Command, ExitCode},
    time::Duration,
};
use table::Table;
use tempfile::TempDir;
use tokio::runtime::Runtime;

/// Concurrent clients in the sections that load a server, for a normal run and for a smoke run.
const CLIENTS: [usize; 3] = [1, 64, 256];
const CLIENTS_FEW: [usize; 3] = [1, 4, 16];
/// Below this scale, a run is only a smoke test (a "glimpse").
const GLIMPSE: f64 = 0.05;

/// Section letters that `aims` expands to.
const AIMS: &str = "zPAuhpvwxyf";

/// Letters and names of the sections.
const SECTIONS: &[(char, &str)] = &[
    ('a', "raw"),
    ('b', "puts"),
    ('c', "calls"),
    ('d', "inside"),
    ('e', "ingest"),
    ('f', "restart"),
    ('g', "memory"),
    ('h', "keys-1"),
    ('i', "contracts"),
    ('j', "cluster"),
    ('k', "actors"),
    ('l', "drivers"),
    ('m', "watch"),
    ('n', "capsules"),
    ('o', "extensions"),
    ('p', "tokens"),
    ('q', "jobs"),
    ('r', "placement"),
    ('s', "backup"),
    ('t', "house"),
    ('u', "keys-3"),
    ('v', "s3"),
    ('w', "get"),
    ('x', "beside"),
    ('y', "restore"),
    ('z', "programs"),
    ('A', "apps"),
    ('P', "transfers"),
    ('R', "tables"),
    ('V', "live"),
    ('T', "tiles"),
    ('L', "timeline"),
    ('W', "webdav"),
];

/// Benchmarks Althing against its performance goals and regression guards
#[derive(Parser)]
#[command(name = "cargo xtask bench --", version, about)]
struct Args {
    #[command(subcommand)]
    task: Option<Task>,
    /// The sections to run, by name or as letters like `abh`: aims (or its parts programs, transfers, apps,
    /// keys-3, keys-1, tokens, s3, get, beside, restore, restart), raw, puts, calls, inside, ingest, memory,
    /// contracts, cluster, actors, drivers, watch, capsules, extensions, jobs, placement, backup,
    /// tables, live, tiles, house, timeline, webdav [default: all]
    #[arg(hide_default_value = true)]
    sections: Vec<String>,
    /// Run at a tenth of the size; results are not comparable
    #[arg(long)]
    quick: bool,
    /// Scale all workloads by this factor
    #[arg(long, default_value_t = 1.0, conflicts_with = "quick", hide = true)]
    scale: f64,
    /// The size of the realm in MiB; the disk needs four times as much [default: 10240 in the
    /// section backup, 2048 in restore]
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u64).range(1..=1 << 30))]
    backup_mib: Option<u64>,
    /// The built guests
    #[arg(long, default_value = "target/guests")]
    guests: PathBuf,
    /// The `althing` to measure [default: the one beside this program]
    #[arg(long, global = true)]
    althing: Option<PathBuf>,
    /// An earlier `althing`, to compare the restart with [default: the time in the manual]
    #[arg(long, value_name = "ALTHING")]
    earlier: Option<PathBuf>,
    /// The folder into which npm has installed workerd and Restate
    #[arg(long, default_value = "target/tools/peers")]
    peers: PathBuf,
    /// The etcd to compare with
    #[arg(long, default_value = "etcd")]
    etcd: PathBuf,
    /// The NATS server to compare with
    #[arg(long, default_value = "nats-server")]
    nats: PathBuf,
    /// The Redis server for rq
    #[arg(long, default_value = "redis-server")]
    redis: PathBuf,
    /// A Python with the rq to compare with
    #[arg(long, default_value = "/usr/bin/python3")]
    python: PathBuf,
}

#[derive(clap::Subcommand)]
enum Task {
    /// Measure the accuracy of the `receipts` extension on a labelled folder
    Receipts(receipts::Args),
    /// Generate the manual's charts from the tables in docs/internals/bench.md
    Charts,
}

/// State shared by all benchmark sections.
pub(crate) struct Bench {
    pub(crate) althing: PathBuf,
    pub(crate) earlier: Option<PathBuf>,
    pub(crate) guests: PathBuf,
    pub(crate) peers: PathBuf,
    pub(crate) etcd: PathBuf,
    pub(crate) nats: PathBuf,
    pub(crate) redis: PathBuf,
    pub(crate) python: PathBuf,
    pub(crate) backup_mebibytes: Option<u64>,
    /// A temporary directory on the disk under test.
    pub(crate) dir: TempDir,
    /// The letters of the sections that run.
    sections: String,
    scale: f64,
    pub(crate) clients: [usize; 3],
    pub(crate) runtime: Runtime,
    pub(crate) crypto: raw::Crypto,
    /// Saved results that later sections use as baselines.
    pub(crate) loads: BTreeMap<(writes::Load, usize), load::Sample>,
    pub(crate) table: Table,
}

impl Bench {
    /// Whether this is only a smoke run.
    pub(crate) fn is_glimpse(&self) -> bool {
        self.scale < GLIMPSE
    }

    /// Whether the section with this letter runs.
    pub(crate) fn runs(&self, letter: char) -> bool {
        self.sections.contains(letter)
    }

    /// Whether `program` is installed. If not, a note under the table says how to install it.
    pub(crate) fn has_peer(&mut self, program: impl AsRef<Path>, install: &str) -> bool {
        let program = program.as_ref();
        let is_there = Command::new(program).arg("-h").output().is_ok();
        if !is_there {
            self.note_missing(&format!("`{}`", program.display()), install);
        }
        is_there
    }

    pub(crate) fn note_missing(&mut self, peer: &str, install: &str) {
        self.table.note(format!("There is no {peer} to compare with. To install it: `{install}`."));
    }

    /// Flushes the disk, so that the next measurement does not pay for the writes of the last one.
    pub(crate) fn flush_disk(&self) -> Result<()> {
        rustix::fs::syncfs(File::open(self.dir.path())?).context("flushing the disk")
    }

    /// Scales the count `full`, to no less than `min`.
    pub(crate) fn count(&self, full: u64, min: u64) -> u64 {
        ((full as f64 * self.scale) as u64).max(min)
    }

    /// Scales the duration `full`.
    pub(crate) fn time(&self, full: Duration) -> Duration {
        full.mul_f64(self.scale).max(Duration::from_millis(300))
    }

    /// Returns the idle flush setting, scaled down from its one-minute default, for sections that wait for a flush.
    pub(crate) fn flush_idle(&self) -> String {
        format!("data.flush_idle_ms={}", self.time(Duration::from_secs(60)).as_millis())
    }

    /// The data directory for one process.
    pub(crate) fn place(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    pub(crate) fn guest(&self, name: &str) -> PathBuf {
        self.guests.join(format!("{name}.wasm"))
    }
}

/// Prints progress to stderr. Only the table goes to stdout.
pub(crate) fn say(text: impl std::fmt::Display) {
    eprintln!("{text}");
}

fn main() -> ExitCode {
    match run(&Args::parse()) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(args: &Args) -> Result<()> {
    if let Some(Task::Charts) = args.task {
        return charts::write(Path::new(""));
    }
    let sections = sections(&args.sections)?;
    let scale = if args.quick { 0.1 } else { args.scale };
    ensure!(scale > 0.0 && scale <= 1.0, "--scale: wants more than 0 and at most 1");
    let here = std::env::current_exe().context("finding this program")?;
    let beside = here.parent().unwrap_or(Path::new("."));
    let althing = args.althing.clone().unwrap_or_else(|| beside.join("althing"));
    let dir = TempDir::with_prefix_in("althing-bench-", beside).context("making a directory")?;
    let runtime = Runtime::new().context("starting threads")?;
    if let Some(Task::Receipts(folder)) = &args.task {
        let data = dir.path().join("receipts");
        println!("{}", runtime.block_on(receipts::run(folder, &althing, &args.guests, &data))?);
        return Ok(());
    }
    say("signatures");
    let mut bench = Bench {
        althing,
        earlier: args.earlier.clone(),
        guests: args.guests.clone(),
        peers: args.peers.clone(),
        etcd: args.etcd.clone(),
        nats: args.nats.clone(),
        redis: args.redis.clone(),
        python: args.python.clone(),
        backup_mebibytes: args.backup_mib,
        dir,
        sections,
        scale,
        clients: if scale < GLIMPSE { CLIENTS_FEW } else { CLIENTS },
        runtime,
        crypto: raw::Crypto::measure(scale),
        loads: BTreeMap::new(),
        table: if scale < GLIMPSE { Table::glimpse() } else { Table::default() },
    };
    // Baselines run first. The table is sorted by letter.
    type Section = fn(&mut Bench) -> Result<()>;
    let order: &[(&str, Section)] = &[
        ("z", programs::run),
        ("P", transfers::run),
        ("A", programs::apps::run),
        ("u", keys::three),
        ("h", keys::one),
        ("p", tokens::run),
        ("v", s3::run),
        ("x", capsules::loads::beside_put),
        ("y", backup::restore::run),
        ("f", restart::run),
        // Sections w and r share one six-node cluster.
        ("wr", capsules::placement::run),
        ("a", raw::run),
        ("b", writes::puts),
        ("c", writes::calls),
        ("d", inside::run),
        ("i", contracts::run),
        ("e", ingest::run),
        ("g", restart::memory),
        ("j", cluster::run),
        ("k", actors::run),
        ("l", drivers::run),
        ("m", watch::run),
        ("n", capsules::run),
        ("o", extensions::run),
        ("q", jobs::run),
        ("s", backup::run),
        ("t", house::run),
        ("R", tables::run),
        ("V", live::run),
        ("T", tiles::run),
        ("L", timeline::run),
        ("W", webdav::run),
    ];
    for (letters, section) in order {
        if letters.chars().any(|letter| bench.runs(letter)) {
            section(&mut bench).with_context(|| format!("section {letters}"))?;
        }
    }
    println!("{}", bench.table.render(scale));
    Ok(())
}

/// Resolves the requested sections to their letters.
fn sections(asked: &[String]) -> Result<String> {
    if asked.is_empty() {
        return Ok(SECTIONS.iter().map(|(letter, _)| letter).collect());
    }
    let mut letters = String::new();
    for text in asked {
        match SECTIONS.iter().find(|(_, name)| name == text) {
            Some((letter, _)) => letters.push(*letter),
            None if text == "aims" => letters.push_str(AIMS),
            None => letters.push_str(text),
        }
    }
    let known = |c: char| SECTIONS.iter().any(|(letter, _)| *letter == c);
    let names: Vec<_> = SECTIONS.iter().map(|(_, name)| *name).collect();
    ensure!(
        !letters.is_empty() && letters.chars().all(known),
        "sections {letters:?}: wants some of aims, {}, or letters like abh",
        names.join(", ")
    );
    Ok(letters)
}

// A dependency for the sake of its features alone.
#[cfg(test)]
use althing_one_build as _;
