//! Job queue workloads. Claims and results are timed when the client receives their log entry.

use super::{JOB_TYPE, Pace, Plan, crew::overview};
use crate::{
    Bench,
    load::{self, Done, Sample, histogram},
    node::Node,
    raw::key,
    writes::{check, window},
};
use althing_client::{Client, LogEntry, Pending, SubmitStream};
use althing_protocol::{jobs, v1};
use anyhow::{Context, Result, bail};
use futures::{StreamExt, stream::BoxStream};
use hdrhistogram::Histogram;
use prost::Message as _;
use serde_json::Value;
use std::{
    collections::{HashMap, VecDeque},
    sync::Arc,
    time::{Duration, Instant},
};

/// Timeout for one job.
pub(super) const TIMEOUT: Duration = Duration::from_secs(120);

pub(super) fn request() -> v1::Instruction {
    jobs::request(&v1::JobRequest { spec: Some(v1::JobSpec::of(JOB_TYPE)), ..Default::default() })
}

/// Runs jobs one at a time. Returns the times from request to result.
pub(super) async fn alone(node: &Node, jobs: u64) -> Result<Histogram<u64>> {
    let (client, mut results) = connect(node, "jobs.done").await?;
    let mut times = histogram()?;
    for _ in 0..jobs {
        let begun = Instant::now();
        check(&client.submit(vec![request()]).await?, 1)?;
        results.next().await?;
        times.saturating_record(begun.elapsed().as_nanos() as u64);
    }
    Ok(times)
}

/// Sends individually signed requests without waiting for responses. Returns the times from request to claim.
pub(super) async fn paced(node: &Node, pace: Pace) -> Result<Histogram<u64>> {
    let (client, mut claims) = connect(node, "jobs.running").await?;
    let stream = client.submit_stream().await?;
    let send = async {
        let mut ticks = tokio::time::interval(Duration::from_secs_f64(1.0 / pace.per_second));
        let mut sent = Vec::new();
        for _ in 0..pace.jobs {
            ticks.tick().await;
            sent.push((Instant::now(), stream.send(vec![request()]).await?));
        }
        anyhow::Ok(sent)
    };
    let listen = async {
        let mut claimed = HashMap::new();
        for _ in 0..pace.jobs {
            claimed.insert(claims.next().await?, Instant::now());
        }
        anyhow::Ok(claimed)
    };
    let (sent, claimed) = tokio::try_join!(send, listen)?;
    let mut times = histogram()?;
    for (begun, pending) in sent {
        let id = job_of(pending).await?;
        let at = claimed.get(&id).with_context(|| format!("the claim of job {id}"))?;
        times.saturating_record((*at - begun).as_nanos() as u64);
    }
    Ok(times)
}

async fn job_of(pending: Pending) -> Result<u64> {
    match pending.await?.pop().and_then(|outcome| outcome.result) {
        Some(v1::outcome::Result::Output(output)) => Ok(v1::JobStatus::decode(&*output)?.id),
        other => bail!("a request made no job: {other:?}"),
    }
}

/// Keeps the queue filled, and counts the results.
pub(super) async fn full(bench: &Bench, plan: &Plan, node: &Node, ids: &[u32]) -> Result<Sample> {
    let (client, results) = connect(node, "jobs.done").await?;
    let shared = Arc::new(client.submit_stream().await?);
    let stream = Arc::clone(&shared);
    let open = VecDeque::new();
    let mut filler = Filler { stream, results, batch: plan.batch, jobs_max: plan.open, open };
    // Skip the initial burst of requests, so that only the steady state is measured.
    for _ in 0..plan.open / plan.batch {
        load::Client::next(&mut filler).await?;
    }
    let sample = load::run(vec![filler], window(bench), ids).await?;
    // Drain in-flight requests so that they do not affect the next workload.
    Arc::into_inner(shared).context("the load still runs")?.finish().await;
    Ok(sample)
}

/// Sends a batch of requests for each batch of results.
struct Filler {
    stream: Arc<SubmitStream>,
    results: Events,
    batch: u64,
    jobs_max: u64,
    open: VecDeque<(Instant, Pending)>,
}

impl load::Client for Filler {
    async fn next(&mut self) -> Result<Done> {
        while self.open.len() as u64 * self.batch < self.jobs_max {
            let requests = vec![request(); self.batch as usize];
            self.open.push_back((Instant::now(), self.stream.send(requests).await?));
        }
        let (begun, pending) = self.open.pop_front().context("no batch is open")?;
        check(&pending.await?, self.batch)?;
        for _ in 0..self.batch {
            self.results.next().await?;
        }
        Ok(Done { count: self.batch, took: begun.elapsed() })
    }
}

/// Connects a signing client and subscribes to future `topic` events.
async fn connect(node: &Node, topic: &'static str) -> Result<(Client, Events)> {
    let listener = node.client(None).await?;
    let log = listener.log(overview(&listener).await?.index + 1, true).await?;
    Ok((node.client(Some(key(0))).await?, Events { log, topic, unread: VecDeque::new() }))
}

/// Reads job events from the log, avoiding the event stream's 10 ms batching delay, which workers do not incur.
struct Events {
    log: BoxStream<'static, althing_protocol::Result<LogEntry>>,
    topic: &'static str,
    unread: VecDeque<v1::Event>,
}

impl Events {
    /// Waits for the next event and returns its job id.
    async fn next(&mut self) -> Result<u64> {
        let deadline = tokio::time::Instant::now() + TIMEOUT;
        loop {
            if let Some(event) = self.unread.pop_front() {
                let data: Value = serde_json::from_slice(&event.data)?;
                return data["id"].as_u64().context("the job of an event");
            }
            let next = tokio::time::timeout_at(deadline, self.log.next()).await;
            let entry = next.context("awaiting a job")?.context("the log has ended")??;
            // Skip duplicate instructions, which repeat an earlier entry's outcome.
            let outcomes = v1::Result::decode(entry.result())?.outcomes.into_iter();
            let events = outcomes.filter(|one| one.index == entry.index).flat_map(|one| one.events);
            self.unread.extend(events.filter(|event| event.topic == self.topic));
        }
    }
}
