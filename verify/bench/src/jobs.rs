//! (q) Benchmarks jobs with three nodes on loopback and `althing worker` processes running an empty task.
//!
//! The baseline is rq on one Redis server, which also flushes before acknowledging. Both queues get the same workloads
//! and retain finished jobs.

mod crew;
mod inside;
mod loads;
mod rq;

use crate::{
    Bench,
    cluster::members::Cluster,
    load::Sample,
    say,
    table::{Limit, Row, rate, time},
};
use anyhow::Result;
use crew::Crew;
use hdrhistogram::Histogram;
use std::{path::PathBuf, time::Duration};

const JOB_TYPE: &str = "empty";
/// The paced workload runs at half this rate, or half the queue's peak rate if that is lower.
const PACED_FROM_PER_SECOND: f64 = 1_000.0;

/// Workload sizes, shared by both queues.
struct Plan {
    workers: [usize; 2],
    /// Requests per batch at full load.
    batch: u64,
    /// Number of outstanding jobs at full load.
    open: u64,
    /// Duration of the paced workload.
    paced: Duration,
}

impl Plan {
    fn of(bench: &Bench) -> Self {
        let (workers, batch, open) =
            if bench.is_glimpse() { ([1, 2], 4, 8) } else { ([1, 8], 64, 1_024) };
        Self { workers, batch, open, paced: bench.time(Duration::from_secs(6)) }
    }

    fn pace(&self, full_per_second: f64) -> Pace {
        let per_second = full_per_second.min(PACED_FROM_PER_SECOND) / 2.0;
        Pace { per_second, jobs: (per_second * self.paced.as_secs_f64()).ceil() as u64 }
    }
}

/// A workload that sends individual requests at a fixed rate.
#[derive(Clone, Copy)]
struct Pace {
    per_second: f64,
    jobs: u64,
}

/// Results for one queue and worker count.
struct Figures {
    workers: usize,
    per_second: f64,
    pace: Pace,
    claims: Histogram<u64>,
}

impl Figures {
    /// Builds the results rows for the full and paced workloads.
    fn rows(&self, queue: &str) -> [Row; 2] {
        let workers =
            format!("{} worker{}", self.workers, if self.workers == 1 { "" } else { "s" });
        [
            Row::new('q', format!("{queue}: empty jobs, {workers}"), rate(self.per_second)),
            times_row(format!("{queue}: request to claim, {workers}"), &self.claims)
                .goes(format!("at {}", rate(self.pace.per_second))),
        ]
    }
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("q: jobs");
    let plan = Plan::of(bench);
    let bare = inside::bare_task(bench)?;
    let (own, alone) = bench.runtime.block_on(measure(bench, &plan))?;
    let mut rows: Vec<Row> =
        own.iter().flat_map(|(figures, full)| own_rows(figures, full)).collect();
    if let Some(name) = rq::name(bench) {
        for (peer, (own, _)) in rq::measure(bench, &plan)?.iter().zip(&own) {
            rows.extend(compared(&name, peer, own));
        }
    }
    rows.extend(overhead(&bare, &alone, &own[0].1));
    rows.extend(inside::claims(bench)?);
    rows.into_iter().for_each(|row| bench.table.add(row));
    Ok(())
}

/// Runs both workloads at each worker count, and measures job latency on an idle queue.
async fn measure(bench: &Bench, plan: &Plan) -> Result<(Vec<(Figures, Sample)>, Histogram<u64>)> {
    let cluster = Cluster::start(bench, "jobs", &[]).await?;
    let mut crew = Crew::new(bench, &cluster).await?;
    crew.grow(1).await?;
    let alone = loads::alone(crew.node, bench.count(200, 2)).await?;
    let mut measured = Vec::new();
    for workers in plan.workers {
        crew.grow(workers).await?;
        let servers = [cluster.processes(), crew.processes()].concat();
        let full = loads::full(bench, plan, crew.node, &servers).await?;
        crew.finish().await?;
        let pace = plan.pace(full.per_second());
        let claims = loads::paced(crew.node, pace).await?;
        crew.finish().await?;
        measured.push((Figures { workers, per_second: full.per_second(), pace, claims }, full));
    }
    drop(crew);
    cluster.stop()?;
    Ok((measured, alone))
}

fn own_rows(own: &Figures, sample: &Sample) -> [Row; 2] {
    let [full, paced] = own.rows("3 nodes");
    [full.goes(sample.cpu()), paced]
}

fn compared(name: &str, peer: &Figures, own: &Figures) -> [Row; 2] {
    let [full, paced] = peer.rows(name);
    let ours = format!("Althing's {}", rate(own.per_second));
    [
        full.limit(Limit::beside(ours, peer.per_second, own.per_second)),
        paced.limit(beside("Althing's", median(&peer.claims), median(&own.claims))),
    ]
}

fn overhead(bare: &Histogram<u64>, alone: &Histogram<u64>, full: &Sample) -> [Row; 3] {
    let task = median(bare);
    let over = |row: Row, took: Duration| {
        let more = format!("{} of overhead", time(took.saturating_sub(task)));
        row.goes(more).limit(beside("bare,", took, task))
    };
    let cpu = full.cpu_server.div_f64(full.count as f64);
    [
        times_row("the bare task", bare).goes("a new instance, no queue"),
        over(times_row("one job alone, request to result", alone), median(alone)),
        over(Row::new('q', "cpu of 3 nodes and 1 worker for a job, full load", time(cpu)), cpu),
    ]
}

fn beside(name: &str, took: Duration, other: Duration) -> Limit {
    Limit::beside(format!("{name} {}", time(other)), took.as_secs_f64(), other.as_secs_f64())
}

fn times_row(what: impl Into<String>, times: &Histogram<u64>) -> Row {
    let p99 = Duration::from_nanos(times.value_at_quantile(0.99));
    Row::new('q', what, time(median(times))).times(median(times), p99)
}

fn median(times: &Histogram<u64>) -> Duration {
    Duration::from_nanos(times.value_at_quantile(0.5))
}

/// Returns the path of the probe task, which is a no-op without arguments.
fn package(bench: &Bench) -> PathBuf {
    bench.guests.with_file_name("tasks").join("task-probe.wasm")
}
