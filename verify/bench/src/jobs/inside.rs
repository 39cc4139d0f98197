//! In-process job benchmarks: running a task without a queue, and claiming a job in the state machine.

use super::{JOB_TYPE, loads::request, median, package, times_row};
use crate::{
    Bench,
    load::{histogram, timed},
    table::{Limit, Row, thousands, time},
    world::World,
};
use althing_protocol::{Error, jobs, limits, v1};
use althing_tasks::{Attempt, Bounds, Engine, Grants, Host};
use anyhow::{Context, Result, anyhow};
use hdrhistogram::Histogram;
use prost::Message as _;
use std::{fs, io, sync::Arc};

const QUEUED_FEW: u64 = 100;
/// Maximum slowdown of a claim when the queue is a thousand times longer.
const GROWTH_MAX: u32 = 2;
const WORKER: &str = "bench";

pub(super) fn bare_task(bench: &Bench) -> Result<Histogram<u64>> {
    let bytes = fs::read(package(bench)).context("`cargo xtask guests` builds task-probe.wasm")?;
    let engine = Engine::new(&bench.place("bare-task"))?;
    let task = engine.load(&bytes)?;
    let job = v1::Job { spec: Some(v1::JobSpec::of(JOB_TYPE)), attempt: 1, ..v1::Job::default() };
    let bounds = Bounds::default();
    let grants = Grants::default();
    let stop = Arc::default();
    timed(bench.count(5_000, 5), || {
        let attempt = Attempt { job: &job, checkpoint: &[], bounds, grants: &grants, stop: &stop };
        task.run(attempt, &mut NoFiles).map(drop).map_err(|why| anyhow!("the empty task: {why:?}"))
    })
}

struct NoFiles;

impl Host for NoFiles {
    fn open(&mut self, input: usize) -> Result<Box<dyn io::Read + Send>, Error> {
        Err(Error::invalid(format!("input {input}: an empty job has no inputs")))
    }

    fn create(&mut self, path: &str) -> Result<Box<dyn io::Write + Send>, Error> {
        Err(Error::invalid(format!("{path}: an empty job writes no files")))
    }

    fn progress(&mut self, _: v1::JobAdvance) {}

    fn log(&mut self, _: &str) {}

    fn checkpoint(&mut self, _: Vec<u8>) -> Result<(), Error> {
        Ok(())
    }
}

pub(super) fn claims(bench: &Bench) -> Result<[Row; 2]> {
    let queued_many = bench.count(100_000, 2 * QUEUED_FEW);
    let few = claims_among(bench, QUEUED_FEW)?;
    let many = claims_among(bench, queued_many)?;
    let what = |queued| format!("a claim in the machine, {} jobs queued", thousands(queued));
    let most = median(&few) * GROWTH_MAX;
    let text = format!("{GROWTH_MAX} x the line above, {}", time(most));
    let flat = Limit::at_most(text, median(&many).as_secs_f64(), most.as_secs_f64());
    Ok([times_row(what(QUEUED_FEW), &few), times_row(what(queued_many), &many).limit(flat)])
}

/// Times single-job claims, replacing each claimed job to keep the queue length constant.
fn claims_among(bench: &Bench, queued: u64) -> Result<Histogram<u64>> {
    let mut world = filled(bench, queued)?;
    let claim = jobs::claim(&v1::JobClaim {
        worker: WORKER.to_owned(),
        jobs_max: 1,
        ttl_us: limits::LEASE_US_MAX,
        ..Default::default()
    });
    let mut times = histogram()?;
    for _ in 0..bench.count(10_000, 5) {
        let (took, output) = world.apply(claim.clone())?;
        times.saturating_record(took.as_nanos() as u64);
        let job = v1::JobsClaimed::decode(&*output)?.jobs.pop().context("a claim got no job")?;
        let held = job.lease.map(|lease| v1::JobHeld { id: job.id, fence: lease.fence });
        world.apply(jobs::complete(&v1::JobComplete { held, ..Default::default() }))?;
        world.apply(request())?;
    }
    Ok(times)
}

/// Creates a state machine with one worker and `queued` jobs.
fn filled(bench: &Bench, queued: u64) -> Result<World> {
    let mut world = World::new(&bench.place(&format!("claims-{queued}")))?;
    let rules = v1::JobRulesChange { queue_jobs: Some(queued), ..Default::default() };
    world.apply(jobs::configure(&rules))?;
    world.apply(jobs::offer(&v1::JobOffer {
        name: WORKER.to_owned(),
        types: vec![v1::JobType { name: JOB_TYPE.to_owned(), ..Default::default() }],
        slots: 1,
        ..Default::default()
    }))?;
    for _ in 0..queued {
        world.apply(request())?;
    }
    Ok(world)
}
