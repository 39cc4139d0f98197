//! Workload that submits jobs to copy a capsule. Exactly one attempt per job must produce a result.

use super::{
    Work,
    capsules::{Content, difference},
};
use crate::{load::items, lots::Lots};
use althing_client::Client;
use althing_operations::{Freshness, jobs::JobsOverview};
use althing_protocol::{Result, limits};
use althing_testing::until;
use futures::future::BoxFuture;
use serde_json::json;
use std::collections::{BTreeMap, BTreeSet};

const INPUT: &str = "/inputs/copy";
const RESULTS: &str = "/results/";
const CONTENT: Content = Content { seed: 0, length: 2_000 };
/// Maximum time that a job sleeps, so that faults hit jobs while they run.
const SLEEP_MS_MAX: usize = 1_000;

pub(super) struct Jobs {
    requests: u64,
    acknowledged: BTreeSet<u64>,
}

impl Jobs {
    pub(super) async fn new(node: &Client) -> Self {
        until("the input is stored", async || CONTENT.put(node, INPUT).await.is_ok()).await;
        Self { requests: 0, acknowledged: BTreeSet::new() }
    }
}

/// Counts the results per request. Each attempt writes a different key, so duplicates are detectable.
async fn effects(node: &Client) -> BTreeMap<u64, usize> {
    let mut effects = BTreeMap::new();
    for item in items(node, RESULTS).await {
        let (request, name) =
            item["key"].as_str().unwrap()[RESULTS.len()..].split_once('/').unwrap();
        let times = if item["create"] == item["modify"] { 1 } else { 2 };
        if name.starts_with("attempt-") {
            *effects.entry(request.parse().unwrap()).or_default() += times;
        }
    }
    effects
}

impl Work for Jobs {
    fn name(&self) -> &'static str {
        "jobs"
    }

    fn step<'a>(&'a mut self, node: &'a Client, lots: &'a mut Lots) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            self.requests += 1;
            let sleep_ms = if lots.once_in(4) { lots.below(SLEEP_MS_MAX) } else { 0 };
            let job = json!({
                "type": "probe", "inputs": [INPUT], "places": [format!("{RESULTS}{}", self.requests)],
                "arguments": {"put": "attempt-{id}-{attempt}", "copy": true, "sleep_ms": sleep_ms},
                "attempts": limits::JOB_ATTEMPTS_MAX, "backoff_us": 10_000,
            });
            node.call("action:jobs.dispatch.v1", job, Freshness::Linearizable).await?;
            self.acknowledged.insert(self.requests);
            Ok(())
        })
    }

    fn acknowledged(&self) -> usize {
        self.acknowledged.len()
    }

    fn open<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, usize> {
        Box::pin(async move {
            let output = node.call("query:jobs.overview.v1", json!({}), Freshness::Linearizable);
            let overview: JobsOverview = serde_json::from_value(output.await.unwrap()).unwrap();
            overview.counts.open() as usize
        })
    }

    fn differences<'a>(&'a self, node: &'a Client) -> BoxFuture<'a, Vec<String>> {
        Box::pin(async move {
            let effects = effects(node).await;
            let lost = self.acknowledged.iter().filter(|request| !effects.contains_key(request));
            let mut lines = Vec::from_iter(lost.map(|it| format!("request {it}: has no result")));
            for (request, times) in &effects {
                lines.extend((*times > 1).then(|| format!("request {request}: {times} results")));
                let copy = format!("{RESULTS}{request}/copy");
                lines.extend(difference(node, &copy, &[Some(CONTENT)]).await);
            }
            lines
        })
    }
}
