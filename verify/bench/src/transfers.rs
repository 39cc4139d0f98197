//! (P) Pipelined transfers: each client keeps many payments in flight on one connection. The peer is PostgreSQL.
//!
//! A client pays from its own account to a random other one. Each payment is a durable transaction of its own.

mod postgres;

use crate::{
    Bench,
    aims::{self, Bound, Comparison, Figures, Rounds, Target},
    capsules::{start, stop},
    http::Connection,
    load::{self, Done, Window},
    node::{self, Node},
    say,
    table::rate,
    writes::people,
};
use althing_operations::Freshness;
use anyhow::{Context, Result, ensure};
use postgres::Postgres;
use serde::{Deserialize, de::IgnoredAny};
use serde_json::json;
use std::time::{Duration, Instant};

const CALL: &str = "action:program.call.v1";
const IN_FLIGHT: usize = 40;
const PAYEES: u32 = 100_000;
/// What each client has at the start, which never runs out.
const FUNDS: u64 = 1 << 40;
/// Whole seconds, because pgbench takes no others.
const ROUND: Duration = Duration::from_secs(3);
const TIMES_POSTGRES: Target = Target::Aim(Bound::AtLeast(5.0));

pub(crate) fn run(bench: &mut Bench) -> Result<()> {
    say("P: pipelined transfers");
    let clients = bench.clients[1];
    let node = start(bench, "transfers", &[])?;
    node.deploy(&bench.guest("token"))?;
    let tokens = bench.runtime.block_on(open_accounts(&node, clients))?;
    let postgres = Postgres::start(bench, clients)?;

    let measured = if bench.is_glimpse() { aims::window(bench).measured } else { ROUND };
    let window = Window { measured, ..aims::window(bench) };
    let (mut ours, mut theirs) = (Rounds::new("Althing"), Vec::new());
    for _ in aims::rounds(bench) {
        bench.flush_disk()?;
        ours.push(bench.runtime.block_on(async {
            let payers = load::connect(tokens.iter().map(|it| Payer::connect(&node, it))).await?;
            load::run(payers, window, &[node.process.id()]).await
        })?);
        if let Some(postgres) = &postgres {
            bench.flush_disk()?;
            theirs.push(postgres.rate(clients, measured)?);
        }
    }
    let work = format!("transfers, {} with {IN_FLIGHT} in flight", people(clients));
    bench.table.extend(ours.row('P', &work));
    let theirs = Figures::new("PostgreSQL", theirs, rate);
    bench.table.compare(Comparison::new(work, ours.rates(), theirs, TIMES_POSTGRES));
    postgres.map_or(Ok(()), Postgres::stop)?;
    stop(node)
}

/// Returns a token for each client, whose key has an account with funds.
async fn open_accounts(node: &Node, clients: usize) -> Result<Vec<String>> {
    let owner = node.client(None).await?;
    let call = |method, args| {
        let input = json!({"program": "token", "method": method, "args": args});
        owner.call(CALL, input, Freshness::default())
    };
    call("init", json!({"name": "Crown", "symbol": "CR"})).await?;
    let mut tokens = Vec::new();
    for at in 0..clients {
        let new = ["token", "new", &format!("payer-{at}"), "--role", "operator", "--json"];
        let made = node::output(node.command().args(new))?;
        let account = format!("key:{}", node::text(&made, "key")?);
        call("mint", json!({"to": account, "amount": FUNDS.to_string()})).await?;
        tokens.push(node::text(&made, "token")?);
    }
    Ok(tokens)
}

struct Payer {
    connection: Connection,
    /// The request's head, up to the length of its body.
    head: String,
}

/// The result of a call that has succeeded.
#[derive(Deserialize)]
struct Paid {
    #[serde(rename = "output")]
    _output: IgnoredAny,
}

impl Payer {
    async fn connect(node: &Node, token: &str) -> Result<Self> {
        let host = node.endpoint().url.trim_start_matches("http://");
        let head = format!(
            "POST /v1/calls/{CALL} HTTP/1.1\r\nhost: {host}\r\nauthorization: Bearer {token}\r\ncontent-length: "
        );
        Ok(Self { connection: Connection::open(host).await?, head })
    }
}

impl load::Client for Payer {
    async fn next(&mut self) -> Result<Done> {
        let inputs = [(); IN_FLIGHT].map(|()| {
            let payee = rand::random_range(0..PAYEES);
            let args = format!(r#"{{"to":"program:shop-{payee}","amount":"1"}}"#);
            format!(r#"{{"program":"token","method":"transfer","args":{args}}}"#)
        });
        let body = format!("[{}]", inputs.join(","));
        let head = format!("{}{}\r\n\r\n", self.head, body.len());
        let begun = Instant::now();
        let answer = self.connection.ask(&head, body.as_bytes()).await?;
        let paid: Vec<Paid> = serde_json::from_slice(answer)
            .with_context(|| format!("a transfer failed: {}", String::from_utf8_lossy(answer)))?;
        ensure!(paid.len() == IN_FLIGHT, "{} results for {IN_FLIGHT} transfers", paid.len());
        Ok(Done { count: IN_FLIGHT as u64, took: begun.elapsed() })
    }
}
