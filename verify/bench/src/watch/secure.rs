//! Reads over HTTPS compared with plain HTTP, on the same port of the same node.

use crate::{
    Bench,
    load::{self, Done},
    node::Node,
    say,
    table::{Limit, Row, rate},
    writes::window,
};
use althing_client::{Client, Endpoint, Token};
use althing_operations::Freshness;
use anyhow::{Context, Result};
use serde_json::json;
use std::time::Instant;

const CLIENTS: u64 = 64;
/// The minimum HTTPS rate, as a fraction of the HTTP rate.
const RATIO_MIN: f64 = 0.8;

pub(super) fn run(bench: &mut Bench, node: &Node) -> Result<()> {
    let token = Token::new(&node.token("secure")?);
    let encrypted = Endpoint::of_token(&token)?.pop().context("a token that names no node")?;
    let plain = Endpoint::new(&node.endpoint().url, token);
    let clients = bench.count(CLIENTS, 4);
    let measure = |what: &str, endpoint: &Endpoint| {
        say(format_args!("m: reads over {what}"));
        bench.runtime.block_on(async {
            let mut readers = Vec::new();
            for _ in 0..clients {
                readers.push(Reader(Client::connect(endpoint, None).await?));
            }
            load::run(readers, window(bench), &[node.process.id()]).await
        })
    };
    let http = measure("HTTP", &plain)?;
    let https = measure("HTTPS", &encrypted)?;
    let aim = RATIO_MIN * http.per_second();
    let limit = format!("{RATIO_MIN} x HTTP, {}", rate(aim));
    let limit = Limit::at_least(limit, https.per_second(), aim);
    let rows = [
        Row::load('m', format!("reads over HTTP, {clients} clients"), &http).goes(http.cpu()),
        Row::load('m', "the same over HTTPS", &https).goes(https.cpu()).limit(limit),
    ];
    rows.into_iter().for_each(|row| bench.table.add(row));
    Ok(())
}

struct Reader(Client);

impl load::Client for Reader {
    async fn next(&mut self) -> Result<Done> {
        let begun = Instant::now();
        self.0.call("query:kv.list.v1", json!({ "limit": 1 }), Freshness::Local).await?;
        Ok(Done { count: 1, took: begun.elapsed() })
    }
}
