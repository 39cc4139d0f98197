//! (p) Puts by token: the node signs for its callers. HTTP stands beside etcd's JSON gateway, and
//! gRPC beside etcd's gRPC. etcd runs without authentication.
//!
//! The speed of a shared machine drifts, so each load of etcd runs right before the loads that are
//! compared with it.

mod http;

use crate::{
    Bench,
    etcd::{self, Etcd},
    load::{self, Done, Sample, Window},
    node::Node,
    process::free_addresses,
    say,
    table::Row,
    writes::{self, VALUE_BYTES, people},
};
use althing_client::{Client, Endpoint, Token};
use althing_operations::Freshness;
use anyhow::{Context, Result};
use futures::future::try_join_all;
use http::{Api, Putter};
use serde_json::{Value, json};
use std::time::{Duration, Instant};

const PUT: &str = "action:kv.put.v1";
/// The aims for each number of clients, in times etcd.
const TIMES_ETCD: [f64; 3] = [1.0, 3.0, 3.0];
/// This section has sixteen loads, and a glimpse needs only one answer for each client.
const GLIMPSE: Window = Window { warm_up: Duration::ZERO, measured: Duration::from_millis(50) };

#[derive(Clone, Copy)]
enum Protocol {
    Http,
    Grpc,
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("p: puts by token");
    let servers = bench.runtime.block_on(Servers::start(bench))?;
    for protocol in [Protocol::Http, Protocol::Grpc] {
        for (clients, aim) in bench.clients.into_iter().zip(TIMES_ETCD) {
            let rows = bench.runtime.block_on(servers.compare(protocol, clients, aim))?;
            rows.into_iter().for_each(|row| bench.table.add(row));
        }
    }
    servers.node.process.stop()?;
    servers.etcd.map_or(Ok(()), |(_, etcd)| etcd.stop())
}

struct Servers {
    node: Node,
    /// A token for each client of the largest load.
    tokens: Vec<String>,
    /// With its name and version.
    etcd: Option<(String, Etcd)>,
    window: Window,
}

impl Servers {
    async fn start(bench: &Bench) -> Result<Self> {
        let node = Node::start(&bench.althing, &bench.place("tokens"), &[]).await?;
        let most = bench.clients.into_iter().max().unwrap_or(1);
        let tokens = (0..most).map(|at| node.token_of_role(&format!("client-{at}"), "writer"));
        let tokens = tokens.collect::<Result<_>>()?;
        let mut etcd = None;
        if let Some(name) = etcd::name(bench, 'p') {
            let (dir, peers) = (bench.place("gateway"), free_addresses::<1>()?);
            etcd = Some((name, Etcd::start(&bench.etcd, &dir, &peers).await?));
        }
        let window = if bench.is_glimpse() { GLIMPSE } else { writes::window(bench) };
        Ok(Self { node, tokens, etcd, window })
    }

    /// The lines for one protocol and one number of clients.
    async fn compare(&self, protocol: Protocol, clients: usize, aim: f64) -> Result<Vec<Row>> {
        let what = match protocol {
            Protocol::Http => format!("puts over HTTP, {}", people(clients)),
            Protocol::Grpc => format!("puts over gRPC, {}", people(clients)),
        };
        let line = |what: String, sample: &Sample| Row::load('p', what, sample).goes(sample.cpu());
        let (mut rows, mut theirs) = (Vec::new(), None);
        if let Some((name, etcd)) = &self.etcd {
            let sample = theirs.insert(self.load_etcd(etcd, protocol, clients).await?);
            rows.push(line(format!("{name}: {what}"), sample));
        }
        let theirs = theirs.as_ref();
        let each = (clients > 1).then_some((clients, "a token each"));
        for (tokens, how) in [(1, "one token")].into_iter().chain(each) {
            let ours = self.load_node(protocol, clients, &self.tokens[..tokens]).await?;
            let limit = theirs.map(|theirs| etcd::times(aim, &ours, theirs));
            rows.push(line(format!("{what}, {how}"), &ours).limit(limit));
            rows.extend(theirs.map(|theirs| etcd::p99('p', &ours, theirs)));
            rows.extend((clients == 1).then(|| etcd::switches('p', &ours, theirs)));
        }
        Ok(rows)
    }

    async fn load_etcd(&self, etcd: &Etcd, protocol: Protocol, clients: usize) -> Result<Sample> {
        match protocol {
            Protocol::Http => {
                let loops = (0..clients).map(|at| Putter::connect(at, etcd.url(0), Api::Etcd));
                self.load(loops, &etcd.ids()).await
            }
            Protocol::Grpc => etcd.load(0, clients, self.window).await,
        }
    }

    async fn load_node(
        &self,
        protocol: Protocol,
        clients: usize,
        tokens: &[String],
    ) -> Result<Sample> {
        let (url, ids) = (&self.node.endpoint().url, [self.node.process.id()]);
        let tokens = tokens.iter().cycle().take(clients).cloned().enumerate();
        match protocol {
            Protocol::Http => {
                let connect = |(at, token)| Putter::connect(at, url, Api::Althing { token });
                self.load(tokens.map(connect), &ids).await
            }
            Protocol::Grpc => {
                self.load(tokens.map(|(at, token)| Caller::connect(at, url, token)), &ids).await
            }
        }
    }

    /// Connects the clients and runs them. The first put of a token opens a session, so that put
    /// comes before the window.
    async fn load<C: load::Client>(
        &self,
        connecting: impl Iterator<Item = impl Future<Output = Result<C>>>,
        servers: &[u32],
    ) -> Result<Sample> {
        let mut clients = Vec::new();
        for client in connecting {
            clients.push(client.await?);
        }
        try_join_all(clients.iter_mut().map(C::next)).await?;
        load::run(clients, self.window, servers).await
    }
}

/// Key and value of a put, as text.
fn pair(client: usize, number: u64) -> (String, String) {
    let mut value = number.to_string();
    value.push_str(&"z".repeat(VALUE_BYTES - value.len()));
    (writes::path(client, number), value)
}

/// The revision of a client's last put.
#[derive(Default)]
struct Revision(u64);

impl Revision {
    /// An answer counts only if it names a newer revision: a repeated answer is no write.
    fn advance(&mut self, revision: Option<u64>, answer: &Value) -> Result<()> {
        let newer = revision.filter(|revision| *revision > self.0);
        self.0 = newer.with_context(|| format!("no revision above {} in {answer}", self.0))?;
        Ok(())
    }
}

/// A connection over gRPC, with a token and without a key.
struct Caller {
    at: usize,
    client: Client,
    number: u64,
    revision: Revision,
}

impl Caller {
    async fn connect(at: usize, url: &str, token: String) -> Result<Self> {
        let client = Client::connect(&Endpoint::new(url, Token::new(&token)), None).await?;
        Ok(Self { at, client, number: 0, revision: Revision::default() })
    }
}

impl load::Client for Caller {
    async fn next(&mut self) -> Result<Done> {
        let (key, value) = pair(self.at, self.number);
        self.number += 1;
        let input = json!({"key": key, "value": value});
        let begun = Instant::now();
        let output = self.client.call(PUT, input, Freshness::default()).await?;
        let took = begun.elapsed();
        self.revision.advance(output["modify"].as_u64(), &output)?;
        Ok(Done { count: 1, took })
    }
}
