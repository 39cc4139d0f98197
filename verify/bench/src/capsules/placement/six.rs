//! Six nodes with the shipped placement program.

use crate::{
    Bench, capsules,
    cluster::members::Cluster,
    node::{Launch, Node, status},
};
use althing_operations::Freshness;
use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use std::fs;
use walkdir::WalkDir;

const METRICS_BYTES_MAX: usize = 1 << 20;

/// A six-node cluster. The founding node receives all puts and is never killed.
pub(super) struct Six(Cluster);

impl Six {
    pub(super) fn start(bench: &Bench) -> Result<Self> {
        let cluster = bench.runtime.block_on(Cluster::start_of::<6>(bench, "placement", &[]))?;
        cluster.founder().deploy(&bench.guest("placement"))?;
        Ok(Self(cluster))
    }

    pub(super) fn founder(&self) -> &Node {
        self.0.founder()
    }

    /// Sets a policy with this scheme, and returns a path under it.
    pub(super) fn prepare(&self, bench: &Bench, scheme: &str) -> Result<String> {
        let prefix = format!("/{}", scheme.replace('+', "-"));
        let file = bench.place("scheme.json");
        let placement = json!({"program": "placement", "args": {"scheme": scheme}});
        fs::write(&file, json!({"dedupe": false, "placement": placement}).to_string())?;
        self.founder().althing(&["policy", "set", &prefix, &file.to_string_lossy()])?;
        Ok(format!("{prefix}/file"))
    }

    pub(super) fn ask(&self, bench: &Bench, operation: &str, input: Value) -> Result<Value> {
        bench.runtime.block_on(async {
            let client = self.founder().client(None).await?;
            Ok(client.call(operation, input, Freshness::Linearizable).await?)
        })
    }

    /// Waits until all capsules are fully replicated and no background work is pending.
    pub(super) fn settle(&self, bench: &Bench) -> Result<()> {
        capsules::settle(bench, self.founder())
    }

    pub(super) fn disk_bytes(&self) -> Result<u64> {
        let dirs = self.0.nodes().iter().map(|node| node.launch.data.join("capsules"));
        let files = dirs.filter(|dir| dir.exists()).flat_map(WalkDir::new);
        files.map(|file| Ok(file?.metadata()?.len())).sum()
    }

    /// Returns the total chunk bytes transferred between the running nodes.
    pub(super) fn sent_bytes(&self, bench: &Bench) -> Result<u64> {
        self.counted(bench, "peer_sent_bytes")
    }

    /// Sums a capsule metric over the running nodes.
    pub(super) fn counted(&self, bench: &Bench, counter: &str) -> Result<u64> {
        let name = format!("althing_capsules_{counter}_total ");
        let of = async |node: &Node| {
            let text = node.endpoint().get("/metrics").await?.all(METRICS_BYTES_MAX).await?;
            let text = String::from_utf8(text)?;
            let value = text.lines().find_map(|line| line.strip_prefix(&name));
            Ok(value.with_context(|| format!("the metric {name}"))?.parse::<u64>()?)
        };
        self.0.nodes().iter().map(|node| bench.runtime.block_on(of(node))).sum()
    }

    fn holders(&self, bench: &Bench, path: &str) -> Result<Vec<u64>> {
        let explained = self.ask(bench, "query:capsule.explain.v1", json!({"path": path}))?;
        serde_json::from_value(explained["layout"]["members"].clone())
            .with_context(|| format!("the holders in {explained}"))
    }

    /// Picks a node that stores no part of the capsule at `path`, if possible, to avoid local disk reads.
    pub(super) fn reader(&self, bench: &Bench, path: &str) -> Result<&Node> {
        let holders = self.holders(bench, path)?;
        for node in self.0.nodes() {
            if !holders.contains(&bench.runtime.block_on(node.number("member"))?) {
                return Ok(node);
            }
        }
        Ok(self.founder())
    }

    /// Kills the first `count` members that hold the capsule at `path`, and waits for a leader.
    pub(super) fn kill_holders(
        &mut self,
        bench: &Bench,
        path: &str,
        count: usize,
    ) -> Result<Vec<Launch>> {
        let holders = self.holders(bench, path)?;
        let mut ranked = Vec::new();
        for node in &self.0.nodes()[1..] {
            let member = bench.runtime.block_on(node.number("member"))?;
            let rank = holders.iter().position(|holder| *holder == member);
            ranked.extend(rank.map(|rank| (rank, node.process.id())));
        }
        ranked.sort_unstable();
        let mut dead = Vec::new();
        for (_, process) in ranked.into_iter().take(count) {
            let Node { process, launch, .. } = self.0.take(process)?;
            process.kill()?;
            dead.push(launch);
        }
        ensure!(dead.len() == count, "{path}: only the members {holders:?} hold it");
        let client = bench.runtime.block_on(self.founder().client(None))?;
        bench.runtime.block_on(status(&client, Freshness::Linearizable))?;
        Ok(dead)
    }

    pub(super) fn revive(&mut self, bench: &Bench, launch: &Launch) -> Result<()> {
        bench.runtime.block_on(launch.start()).map(|node| self.0.add(node))
    }

    pub(super) fn stop(self) -> Result<()> {
        self.0.stop()
    }
}
