//! Benchmarks (b) streamed puts and (c) contract calls over gRPC, against a node in a separate process.
//!
//! Each client runs a closed loop with its own connection and session. Clients share sixteen signing keys, and either
//! sign each request or stream batches of 64 per signature.

use crate::{
    Bench, etcd,
    load::{self, Client as _, Done, Sample, Window},
    node::Node,
    raw::key,
    say,
    table::{Limit, Row, rate},
};
use althing_client::{Client, Pending, SubmitStream};
use althing_protocol::{sys, v1};
use anyhow::{Context, Result, bail, ensure};
use std::{
    collections::VecDeque,
    sync::Arc,
    time::{Duration, Instant},
};

/// Number of signing keys shared by the clients.
pub(crate) const KEYS: u64 = 16;
/// Instructions per signature when streaming.
pub(crate) const BATCH: u64 = 64;
/// Batches in flight when there is only one stream, chosen to fill the session window.
const DEPTH_ALONE: usize = 16;
pub(crate) const VALUE_BYTES: usize = 256;
/// Number of keys that each client cycles through.
const KEYS_PER_CLIENT: u64 = 400;
/// Minimum streaming throughput at the middle client count, as a multiple of etcd's with the same number of clients.
const STREAMED_TIMES_ETCD: f64 = 6.0;

/// Identifies a workload whose results later sections use as a baseline.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Load {
    Puts,
    PutsStreamed,
    Etcd,
    ClusterPuts,
    ClusterEtcd,
}

/// Generates a client's instruction with the given sequence number.
pub(crate) type Work = fn(client: usize, number: u64) -> v1::Instruction;

/// The key of a put.
pub(crate) fn path(client: usize, number: u64) -> String {
    format!("/bench/{client:03}/{:03}", number % KEYS_PER_CLIENT)
}

/// Key and value of a put; the same for every server.
pub(crate) fn pair(client: usize, number: u64) -> (Vec<u8>, Vec<u8>) {
    let mut value = vec![0x5a; VALUE_BYTES];
    value[..8].copy_from_slice(&number.to_le_bytes());
    (path(client, number).into_bytes(), value)
}

pub(crate) fn put(client: usize, number: u64) -> v1::Instruction {
    let (key, value) = pair(client, number);
    sys::put(key, value)
}

pub(crate) fn increment(client: usize, _: u64) -> v1::Instruction {
    let args = format!("{{\"name\":\"client-{client:03}\"}}");
    v1::Instruction::new("counter", "increment", args.into_bytes())
}

pub(crate) fn window(bench: &Bench) -> Window {
    Window {
        warm_up: bench.time(Duration::from_secs(2)),
        measured: bench.time(Duration::from_secs(8)),
    }
}

/// (b) Benchmarks streamed puts.
pub(crate) fn puts(bench: &mut Bench) -> Result<()> {
    say("b: streams of puts over gRPC");
    let streamed =
        measure(bench, put, "puts", false, async |pool| pool.streams(&bench.clients).await)?;
    for (clients, sample) in bench.clients.into_iter().zip(streamed) {
        let theirs =
            bench.loads.get(&(Load::Etcd, clients)).filter(|_| clients == bench.clients[1]);
        let limit = theirs.map(|theirs| etcd::times(STREAMED_TIMES_ETCD, &sample, theirs));
        let what = format!("puts, signed by 64, {}", streams(clients));
        bench.table.add(row(bench, 'b', &what, &sample, BATCH).limit(limit));
        bench.loads.insert((Load::PutsStreamed, clients), sample);
    }
    Ok(())
}

/// (c) Benchmarks contract calls.
pub(crate) fn calls(bench: &mut Bench) -> Result<()> {
    say("c: calls of a contract over gRPC");
    let (single, streamed) =
        measure(bench, increment, "calls", true, async |pool| pool.both(&bench.clients).await)?;
    let ways = [
        (Load::Puts, "a signature each", 1, single),
        (Load::PutsStreamed, "signed by 64", BATCH, streamed),
    ];
    for (puts, how, per_signature, samples) in ways {
        for (clients, sample) in bench.clients.into_iter().zip(samples) {
            let limit = bench.loads.get(&(puts, clients)).map(|puts| beside("puts", &sample, puts));
            let who = if per_signature == 1 { people(clients) } else { streams(clients) };
            let what = format!("counter calls, {how}, {who}");
            bench.table.add(row(bench, 'c', &what, &sample, per_signature).limit(limit));
        }
    }
    Ok(())
}

/// Compares the rate of `sample` with that of the load `name`.
pub(crate) fn beside(name: &str, sample: &Sample, other: &Sample) -> Limit {
    let text = format!("{name}, {}", rate(other.per_second()));
    Limit::beside(text, sample.per_second(), other.per_second())
}

fn row(bench: &Bench, letter: char, what: &str, sample: &Sample, per_signature: u64) -> Row {
    let crypto = 100.0 * bench.crypto.share(sample, per_signature);
    Row::load(letter, what, sample).goes(format!("crypto {crypto:.0} %, {}", sample.cpu()))
}

pub(crate) fn people(clients: usize) -> String {
    format!("{clients} {}", if clients == 1 { "client" } else { "clients" })
}

pub(crate) fn streams(clients: usize) -> String {
    format!("{clients} {}", if clients == 1 { "stream" } else { "streams" })
}

/// Runs `loads` against a new node.
fn measure<T>(
    bench: &Bench,
    work: Work,
    name: &str,
    calls: bool,
    loads: impl AsyncFnOnce(&Pool) -> Result<T>,
) -> Result<T> {
    bench.runtime.block_on(async {
        let node = Node::start(&bench.althing, &bench.place(name), &[]).await?;
        if calls {
            node.deploy(&bench.guest("counter"))?;
        }
        let pool = Pool::connect(bench, &node, work, vec![node.process.id()]).await?;
        let samples = loads(&pool).await?;
        node.process.stop()?;
        Ok(samples)
    })
}

/// Connected clients of one node, each with a session, and their workload.
pub(crate) struct Pool {
    clients: Vec<Arc<Client>>,
    work: Work,
    window: Window,
    /// The server process ids.
    servers: Vec<u32>,
}

impl Pool {
    pub(crate) async fn connect(
        bench: &Bench,
        node: &Node,
        work: Work,
        servers: Vec<u32>,
    ) -> Result<Self> {
        for number in 0..KEYS {
            node.admit(&key(number).public()).await?;
        }
        let mut clients = Vec::new();
        for at in 0..bench.clients.into_iter().max().unwrap_or(1) {
            let client = Arc::new(node.client(Some(key(at as u64 % KEYS))).await?);
            // Open sessions sequentially, because clients would contend for session numbers.
            Single::new(at, &client, work).next().await?;
            clients.push(client);
        }
        Ok(Self { clients, work, window: window(bench), servers })
    }

    /// Runs the single and the streamed load for each client count.
    pub(crate) async fn both(&self, clients: &[usize]) -> Result<(Vec<Sample>, Vec<Sample>)> {
        let mut single = Vec::new();
        for clients in clients {
            single.push(self.single(*clients, self.window).await?);
        }
        Ok((single, self.streams(clients).await?))
    }

    /// Runs the streamed workload at each client count.
    pub(crate) async fn streams(&self, clients: &[usize]) -> Result<Vec<Sample>> {
        let mut samples = Vec::new();
        for clients in clients {
            samples.push(self.streamed(*clients).await?);
        }
        Ok(samples)
    }

    /// Runs the workload with one signature per request.
    pub(crate) async fn single(&self, clients: usize, window: Window) -> Result<Sample> {
        let chosen = self.clients.iter().take(clients).enumerate();
        let loops = chosen.map(|(at, client)| Single::new(at, client, self.work)).collect();
        load::run(loops, window, &self.servers).await
    }

    /// Runs the workload as streams of signed batches.
    async fn streamed(&self, clients: usize) -> Result<Sample> {
        say(format_args!("   signed by {BATCH}, {}", streams(clients)));
        let depth = if clients == 1 { DEPTH_ALONE } else { 1 };
        let mut loops = Vec::new();
        for (at, client) in self.clients.iter().take(clients).enumerate() {
            loops.push(Streamed::open(at, client, self.work, BATCH, depth).await?);
        }
        load::run(loops, self.window, &self.servers).await
    }
}

/// A client that signs each request individually.
struct Single {
    at: usize,
    client: Arc<Client>,
    work: Work,
    number: u64,
}

impl Single {
    fn new(at: usize, client: &Arc<Client>, work: Work) -> Self {
        Self { at, client: Arc::clone(client), work, number: 0 }
    }
}

impl load::Client for Single {
    async fn next(&mut self) -> Result<Done> {
        let instruction = (self.work)(self.at, self.number);
        self.number += 1;
        let begun = Instant::now();
        let outcomes = self.client.submit(vec![instruction]).await?;
        let took = begun.elapsed();
        check(&outcomes, 1)?;
        Ok(Done { count: 1, took })
    }
}

/// A client that pipelines signed batches over a stream.
struct Streamed {
    at: usize,
    stream: SubmitStream,
    work: Work,
    batch: u64,
    depth: usize,
    number: u64,
    in_flight: VecDeque<(Instant, Pending)>,
}

impl Streamed {
    async fn open(
        at: usize,
        client: &Client,
        work: Work,
        batch: u64,
        depth: usize,
    ) -> Result<Self> {
        let stream = client.submit_stream().await?;
        Ok(Self { at, stream, work, batch, depth, number: 0, in_flight: VecDeque::new() })
    }

    async fn fill(&mut self) -> Result<()> {
        while self.in_flight.len() < self.depth {
            let numbers = self.number..self.number + self.batch;
            let batch = numbers.map(|number| (self.work)(self.at, number)).collect();
            self.number += self.batch;
            let begun = Instant::now();
            let pending = self.stream.send(batch).await?;
            self.in_flight.push_back((begun, pending));
        }
        Ok(())
    }
}

impl load::Client for Streamed {
    async fn next(&mut self) -> Result<Done> {
        self.fill().await?;
        let (begun, pending) = self.in_flight.pop_front().context("nothing is in flight")?;
        let outcomes = pending.await?;
        let took = begun.elapsed();
        check(&outcomes, self.batch)?;
        Ok(Done { count: self.batch, took })
    }
}

/// Puts `count` entries of one instruction each, `depth` in flight.
pub(crate) async fn put_entries(at: usize, client: Client, count: u64, depth: usize) -> Result<()> {
    let stream = client.submit_stream().await?;
    let mut in_flight = VecDeque::with_capacity(depth);
    for number in 0..count {
        if in_flight.len() == depth {
            let first: Pending = in_flight.pop_front().context("nothing is in flight")?;
            check(&first.await?, 1)?;
        }
        in_flight.push_back(stream.send(vec![put(at, number)]).await?);
    }
    for pending in in_flight {
        check(&pending.await?, 1)?;
    }
    stream.finish().await;
    Ok(())
}

/// Fails unless all `count` writes succeeded.
pub(crate) fn check(outcomes: &[v1::Outcome], count: u64) -> Result<()> {
    ensure!(outcomes.len() as u64 == count, "{} outcomes for {count}", outcomes.len());
    for outcome in outcomes {
        match &outcome.result {
            Some(v1::outcome::Result::Output(_)) => {}
            Some(v1::outcome::Result::Failure(failure)) => bail!("refused: {}", failure.message),
            None => bail!("an outcome without a result"),
        }
    }
    Ok(())
}
