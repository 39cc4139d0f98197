//! Runs etcd as a baseline, with fsync enabled, the same disk and client loop, and one connection per client.

use crate::{
    Bench,
    load::{self, Done, Sample, Window},
    process::{Process, free_addresses},
    table::{Limit, Row, rate},
    writes::pair,
};
use anyhow::{Context, Result, bail, ensure};
use std::{
    fs,
    net::SocketAddr,
    path::Path,
    process::Command,
    time::{Duration, Instant},
};
use tonic::{
    Request, client::Grpc, codegen::http::uri::PathAndQuery, transport::Channel,
    transport::Endpoint,
};
use tonic_prost::ProstCodec;

const START_TIMEOUT: Duration = Duration::from_secs(30);

/// The subset of `etcdserverpb.PutRequest` that we use.
#[derive(Clone, PartialEq, prost::Message)]
struct PutRequest {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    value: Vec<u8>,
}

/// `etcdserverpb.PutResponse`; no fields are used.
#[derive(Clone, PartialEq, prost::Message)]
struct PutResponse {}

/// `etcdserverpb.StatusRequest`.
#[derive(Clone, PartialEq, prost::Message)]
struct StatusRequest {}

/// The subset of `etcdserverpb.StatusResponse` that we use.
#[derive(Clone, PartialEq, prost::Message)]
struct StatusResponse {
    #[prost(message, optional, tag = "1")]
    header: Option<ResponseHeader>,
    #[prost(uint64, tag = "4")]
    leader: u64,
}

/// The subset of `etcdserverpb.ResponseHeader` that we use.
#[derive(Clone, PartialEq, prost::Message)]
struct ResponseHeader {
    #[prost(uint64, tag = "2")]
    member_id: u64,
}

/// Returns etcd's name and version, if installed.
fn name(bench: &mut Bench) -> Option<String> {
    if !bench.has_peer(bench.etcd.clone(), "micromamba install -c conda-forge etcd") {
        return None;
    }
    bench.table.note(
        "etcd flushes its log before it acknowledges. It runs without authentication, and checks no signature.",
    );
    let version = Command::new(&bench.etcd).arg("--version").output().ok()?;
    let version = String::from_utf8_lossy(&version.stdout).into_owned();
    let version = version.lines().next().and_then(|line| line.strip_prefix("etcd Version: "));
    Some(format!("etcd {}", version.unwrap_or("of an unknown version")))
}

/// Builds a regression guard that requires `factor` times etcd's throughput.
pub(crate) fn times(factor: f64, ours: &Sample, etcd: &Sample) -> Limit {
    let aim = factor * etcd.per_second();
    Limit::at_least(format!("{factor} x etcd, {}", rate(aim)), ours.per_second(), aim)
}

/// Builds the row for context switches per request. With one client, each thread handoff causes one sleep, as does each
/// disk wait.
pub(crate) fn switches(section: char, ours: &Sample, etcd: Option<&Sample>) -> Row {
    let each = |sample: &Sample| {
        [sample.switches.slept, sample.switches.preempted].map(|n| n as f64 / sample.count as f64)
    };
    let [slept, preempted] = each(ours);
    let all = slept + preempted;
    let theirs = etcd.map(|etcd| each(etcd).iter().sum::<f64>());
    Row::new(section, "context switches of the server for each of these puts", format!("{all:.1}"))
        .goes(format!("{slept:.1} to sleep, {preempted:.1} preempted"))
        .limit(theirs.map(|theirs| Limit::beside(format!("etcd's, {theirs:.1}"), all, theirs)))
}

/// The members of one cluster, killed on drop.
pub(crate) struct Etcd {
    pub(crate) name: String,
    processes: Vec<Process>,
    urls: Vec<String>,
}

impl Etcd {
    /// Starts `N` members in the directory `place`, if etcd is installed.
    pub(crate) fn start<const N: usize>(bench: &mut Bench, place: &str) -> Result<Option<Self>> {
        let Some(name) = name(bench) else { return Ok(None) };
        let dir = bench.place(place);
        let peers = free_addresses::<N>()?;
        bench.runtime.block_on(Self::launch(name, &bench.etcd, &dir, &peers)).map(Some)
    }

    /// Starts one member for each peer address.
    async fn launch(name: String, etcd: &Path, dir: &Path, peers: &[SocketAddr]) -> Result<Self> {
        fs::create_dir(dir).context("making a directory")?;
        let cluster: Vec<String> =
            peers.iter().enumerate().map(|(at, peer)| format!("m{at}=http://{peer}")).collect();
        let mut processes = Vec::new();
        let mut urls = Vec::new();
        for (at, peer) in peers.iter().enumerate() {
            let [client] = free_addresses()?;
            let name = format!("m{at}");
            let client = format!("http://{client}");
            let peer = format!("http://{peer}");
            let mut command = Command::new(etcd);
            command
                .arg("--data-dir")
                .arg(dir.join(&name))
                .args(["--name", &name, "--log-level", "error"])
                .args(["--listen-client-urls", &client, "--advertise-client-urls", &client])
                .args(["--listen-peer-urls", &peer, "--initial-advertise-peer-urls", &peer])
                .args(["--initial-cluster", &cluster.join(",")]);
            let output = dir.join(name).with_extension("output");
            processes.push(Process::start(&mut command, &output)?);
            urls.push(client);
        }
        for url in &urls {
            connect(url).await?;
        }
        Ok(Self { name, processes, urls })
    }

    /// The index of the leader.
    pub(crate) async fn leader(&self) -> Result<usize> {
        for (at, url) in self.urls.iter().enumerate() {
            let mut grpc = Grpc::new(connect(url).await?);
            grpc.ready().await.context("etcd is gone")?;
            let codec = ProstCodec::<StatusRequest, StatusResponse>::new();
            let path = PathAndQuery::from_static("/etcdserverpb.Maintenance/Status");
            let status = grpc.unary(Request::new(StatusRequest {}), path, codec).await?;
            let status = status.into_inner();
            if status.header.is_some_and(|header| header.member_id == status.leader) {
                return Ok(at);
            }
        }
        bail!("no member of etcd leads")
    }

    /// Runs a put workload against `member`.
    pub(crate) async fn load(
        &self,
        member: usize,
        clients: usize,
        window: Window,
    ) -> Result<Sample> {
        let mut loops = Vec::new();
        for at in 0..clients {
            loops.push(Putter { at, grpc: Grpc::new(connect(self.url(member)).await?), number: 0 });
        }
        load::run(loops, window, &self.ids()).await
    }

    /// Where `member` serves gRPC and the JSON gateway.
    pub(crate) fn url(&self, member: usize) -> &str {
        &self.urls[member]
    }

    /// The ids of the members' processes.
    pub(crate) fn ids(&self) -> Vec<u32> {
        self.processes.iter().map(Process::id).collect()
    }
}

/// Connects, retrying until a first put succeeds.
async fn connect(url: &str) -> Result<Channel> {
    let begun = Instant::now();
    loop {
        let tried = async {
            let channel = Endpoint::from_shared(url.to_owned())?.connect().await?;
            Putter { at: 0, grpc: Grpc::new(channel.clone()), number: 0 }.put().await?;
            anyhow::Ok(channel)
        };
        match tried.await {
            Ok(channel) => return Ok(channel),
            Err(error) => {
                let late = begun.elapsed() > START_TIMEOUT;
                ensure!(!late, "etcd does not answer: {error:#}");
                tokio::time::sleep(Duration::from_millis(50)).await;
            }
        }
    }
}

/// A client of `etcdserverpb.KV`.
struct Putter {
    at: usize,
    grpc: Grpc<Channel>,
    number: u64,
}

impl Putter {
    async fn put(&mut self) -> Result<()> {
        let (key, value) = pair(self.at, self.number);
        self.number += 1;
        self.grpc.ready().await.context("etcd is gone")?;
        let codec = ProstCodec::<PutRequest, PutResponse>::new();
        let path = PathAndQuery::from_static("/etcdserverpb.KV/Put");
        self.grpc.unary(Request::new(PutRequest { key, value }), path, codec).await?;
        Ok(())
    }
}

impl load::Client for Putter {
    async fn next(&mut self) -> Result<Done> {
        let begun = Instant::now();
        self.put().await?;
        Ok(Done { count: 1, took: begun.elapsed() })
    }
}
