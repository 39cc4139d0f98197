//! (p) Puts by token: the node signs for its callers. HTTP is compared with etcd's JSON gateway, and gRPC with etcd's
//! gRPC. etcd runs without authentication.

pub(crate) mod http;

use crate::{
    Bench,
    aims::{self, Bound, Comparison, Rounds, Target},
    etcd::{self, Etcd},
    load::{self, Done, Sample, Window},
    node::Node,
    say,
    writes::{self, VALUE_BYTES, people},
};
use althing_client::{Client, Endpoint, Token};
use althing_operations::Freshness;
use anyhow::{Context, Result};
use http::{Api, Keys, Putter};
use serde_json::{Value, json};
use std::time::Instant;

const PUT: &str = "action:kv.put.v1";
/// For each client count, the targets as multiples of etcd's rate: with a shared token, and with a token each.
const HTTP_TARGETS: [[Option<Target>; 2]; 3] =
    [[aim(2.0), None], [aim(4.0), guard(1.15)], [aim(4.0), guard(1.05)]];
const GRPC_TARGETS: [[Option<Target>; 2]; 3] =
    [[guard(0.4), None], [guard(0.7), None], [guard(0.7), None]];
/// The rate of writers who share one key, as a fraction of the rate with a key each.
const ONE_KEY: Target = Target::Aim(Bound::AtLeast(0.8));

const fn aim(least: f64) -> Option<Target> {
    Some(Target::Aim(Bound::AtLeast(least)))
}

const fn guard(least: f64) -> Option<Target> {
    Some(Target::Guard(Bound::AtLeast(least)))
}

#[derive(Clone, Copy)]
pub(crate) enum Protocol {
    Http,
    Grpc,
}

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("p: puts by token");
    let node = bench.runtime.block_on(Node::start(&bench.althing, &bench.place("tokens"), &[]))?;
    let tokens =
        (0..bench.clients[2]).map(|at| node.token_of_role(&format!("client-{at}"), "writer"));
    let tokens = tokens.collect::<Result<_>>()?;
    let servers = Servers { node, tokens, etcd: Etcd::start::<1>(bench, "gateway")? };
    for (protocol, targets) in [(Protocol::Http, HTTP_TARGETS), (Protocol::Grpc, GRPC_TARGETS)] {
        for (clients, targets) in bench.clients.into_iter().zip(targets) {
            servers.compare(bench, protocol, clients, targets)?;
        }
    }
    servers.one_key(bench)?;
    servers.node.process.stop()
}

struct Servers {
    node: Node,
    /// One token per client, enough for the largest workload.
    tokens: Vec<String>,
    etcd: Option<Etcd>,
}

impl Servers {
    /// Compares Althing with etcd for one protocol and client count.
    fn compare(
        &self,
        bench: &mut Bench,
        protocol: Protocol,
        clients: usize,
        [one, each]: [Option<Target>; 2],
    ) -> Result<()> {
        let mut ways = vec![(1, one, Rounds::new("one token"))];
        ways.extend((clients > 1).then(|| (clients, each, Rounds::new("a token each"))));
        // Measure variants without a target only if the `puts` section runs too.
        ways.retain(|(_, target, _)| target.is_some() || bench.runs('b'));
        if ways.is_empty() {
            return Ok(());
        }
        let mut theirs = Rounds::new(self.etcd.as_ref().map_or("etcd", |etcd| etcd.name.as_str()));
        let window = aims::window(bench);
        for _ in aims::rounds(bench) {
            for (tokens, _, ours) in &mut ways {
                let load =
                    load_node(&self.node, protocol, clients, &self.tokens[..*tokens], window);
                ours.push(bench.runtime.block_on(load)?);
            }
            if let Some(etcd) = &self.etcd {
                theirs.push(bench.runtime.block_on(load_etcd(etcd, protocol, clients, window))?);
            }
        }
        let work = match protocol {
            Protocol::Http => format!("puts over HTTP, {}", people(clients)),
            Protocol::Grpc => format!("puts over gRPC, {}", people(clients)),
        };
        bench.table.extend(theirs.row('p', &work));
        for (_, target, ours) in ways {
            bench.table.extend(ours.row('p', &work));
            let lone = ours.middle().filter(|_| clients == 1);
            bench.table.extend(lone.map(|ours| etcd::switches('p', ours, theirs.middle())));
            if let Some(target) = target {
                let work = format!("one node, {work}, {}", ours.name);
                bench.table.compare(Comparison::new(work, ours.rates(), theirs.rates(), target));
            }
        }
        Ok(())
    }

    /// Compares writers of one key with writers of their own keys.
    fn one_key(&self, bench: &mut Bench) -> Result<()> {
        let (clients, window) = (bench.clients[1], aims::window(bench));
        let (url, ids) = (&self.node.endpoint().url, [self.node.process.id()]);
        let connect = async |at, keys| {
            Putter::connect(at, url, Api::Althing { token: self.tokens[0].clone() })
                .await
                .map(|putter| putter.writing(keys))
        };
        let mut sides = [(Keys::Shared, "one key"), (Keys::Own, "their own keys")]
            .map(|(keys, name)| (keys, Rounds::new(name)));
        for _ in aims::rounds(bench) {
            for (keys, rounds) in &mut sides {
                rounds.push(bench.runtime.block_on(async {
                    let putters = load::connect((0..clients).map(|at| connect(at, *keys))).await?;
                    load::run(putters, window, &ids).await
                })?);
            }
        }
        let work = format!("one node, {clients} writers of one key");
        bench.table.extend(sides[0].1.row('p', &work));
        let [shared, own] = sides.map(|(_, rounds)| rounds.rates());
        bench.table.compare(Comparison::new(work, shared, own, ONE_KEY));
        Ok(())
    }
}

async fn load_etcd(
    etcd: &Etcd,
    protocol: Protocol,
    clients: usize,
    window: Window,
) -> Result<Sample> {
    match protocol {
        Protocol::Http => {
            let loops = (0..clients).map(|at| Putter::connect(at, etcd.url(0), Api::Etcd));
            load::run(load::connect(loops).await?, window, &etcd.ids()).await
        }
        Protocol::Grpc => etcd.load(0, clients, window).await,
    }
}

/// Runs a key put workload with `clients` clients sharing `tokens`.
pub(crate) async fn load_node(
    node: &Node,
    protocol: Protocol,
    clients: usize,
    tokens: &[String],
    window: Window,
) -> Result<Sample> {
    let url = &node.endpoint().url;
    let ids = [node.process.id()];
    let tokens = tokens.iter().cycle().take(clients).cloned().enumerate();
    match protocol {
        Protocol::Http => {
            let connect = |(at, token)| Putter::connect(at, url, Api::Althing { token });
            load::run(load::connect(tokens.map(connect)).await?, window, &ids).await
        }
        Protocol::Grpc => {
            let loops = tokens.map(|(at, token)| Caller::connect(at, url, token));
            load::run(load::connect(loops).await?, window, &ids).await
        }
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
    /// A response counts only if it has a newer revision, since a repeated response is not a write.
    fn advance(&mut self, revision: Option<u64>, answer: &Value) -> Result<()> {
        let newer = revision.filter(|revision| *revision > self.0);
        self.0 = newer.with_context(|| format!("no revision above {} in {answer}", self.0))?;
        Ok(())
    }
}

/// A gRPC client that uses a token rather than a signing key.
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
