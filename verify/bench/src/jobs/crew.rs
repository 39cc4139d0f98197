//! Manages `althing worker` processes. Each has its own key and connects to the leader.

use super::{JOB_TYPE, loads::TIMEOUT, package};
use crate::{Bench, cluster::members::Cluster, node::Node, process::Process, raw::key};
use althing_client::Client;
use althing_operations::{Freshness, jobs::JobsOverview};
use anyhow::{Result, ensure};
use serde_json::json;
use std::time::{Duration, Instant};

/// Concurrent jobs per worker, so that one signature covers many claims and results.
const SLOTS: &str = "64";
const POLL: Duration = Duration::from_millis(20);

pub(super) struct Crew<'a> {
    bench: &'a Bench,
    pub(super) node: &'a Node,
    client: Client,
    workers: Vec<Process>,
}

impl<'a> Crew<'a> {
    /// Installs the task and authorises the load generator's key.
    pub(super) async fn new(bench: &'a Bench, cluster: &'a Cluster) -> Result<Self> {
        let package = package(bench);
        let install = ["job", "install", &package.to_string_lossy(), "--name", JOB_TYPE];
        cluster.founder().althing(&install)?;
        let node = cluster.leader().await?;
        node.admit(key(0).public()).await?;
        Ok(Self { bench, node, client: node.client(None).await?, workers: Vec::new() })
    }

    /// Starts workers until there are `count`. Each runs a warm-up job, to keep compilation out of the measurements.
    pub(super) async fn grow(&mut self, count: usize) -> Result<()> {
        for number in self.workers.len()..count {
            let name = format!("worker-{number}");
            let dir = self.bench.place(&name);
            let token = dir.with_extension("token");
            althing_client::write_secret(&token, &self.node.token_of_role(&name, "worker")?)?;
            let mut command = self.node.command();
            command.arg("--token-file").arg(token);
            command.args(["worker", "--name", &name, "--slots", SLOTS, "--dir"]).arg(&dir);
            self.workers.push(Process::start(&mut command, &dir.with_extension("output"))?);
            let job = json!({"type": JOB_TYPE, "requires": [format!("worker={name}")]});
            self.client.call("action:jobs.dispatch.v1", job, Freshness::default()).await?;
        }
        self.finish().await
    }

    pub(super) fn processes(&self) -> Vec<u32> {
        self.workers.iter().map(Process::id).collect()
    }

    /// Waits until all jobs are done. A failed attempt would falsify the figures, so it is an error.
    pub(super) async fn finish(&mut self) -> Result<()> {
        let begun = Instant::now();
        loop {
            self.workers.iter_mut().try_for_each(Process::check)?;
            let JobsOverview { counts, entered, waiting, .. } = overview(&self.client).await?;
            let failed = entered.running - entered.done - counts.running;
            ensure!(failed == 0, "{failed} attempts of the empty task failed");
            if counts.open() == 0 {
                return Ok(());
            }
            ensure!(begun.elapsed() < TIMEOUT, "jobs stay open: {counts:?}, {waiting:?}");
            tokio::time::sleep(POLL).await;
        }
    }
}

pub(super) async fn overview(client: &Client) -> Result<JobsOverview> {
    let answer = client.call("query:jobs.overview.v1", json!({}), Freshness::Linearizable).await?;
    Ok(serde_json::from_value(answer)?)
}
