//! Tests that standby members precompile extensions.

use crate::{probe::Probe, raw::module};
use althing_extensions::Extensions;
use althing_test_host::{TestHost, TestNode, until};
use serde_json::json;
use std::fs;

async fn start_extensions(node: &TestNode) {
    let capsules = node.storing_capsules().await;
    node.add(|context| {
        Extensions::new(context, &capsules, node.dir.path().join("compiled"), crate::LEASE_TTL)
    });
}

/// Waits until the cache of `node` has `count` modules, beside the empty component that they share.
async fn until_cached(node: &TestNode, count: usize) {
    let cached = || {
        let files = fs::read_dir(node.dir.path().join("compiled")).into_iter().flatten().flatten();
        files.filter(|file| file.path().extension().is_some_and(|end| end == "image")).count()
    };
    until("the member has compiled it", async || cached() == count + 1).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_follower_compiles_after_an_install_an_upgrade_and_a_start() {
    let nodes = TestHost::new(althing_context::lease::grants()).with_capsules().cluster(3).await;
    for node in &nodes {
        node.storing_capsules().await;
    }
    start_extensions(&nodes[0]).await;
    start_extensions(&nodes[1]).await;
    let idle = Probe { node: &nodes[0], name: "idle" };
    idle.activate(&module("", ""), json!({})).await;
    until_cached(&nodes[1], 1).await;
    start_extensions(&nodes[2]).await;
    until_cached(&nodes[2], 1).await;
    idle.activate(&module("nop", ""), json!({})).await;
    for node in &nodes {
        until_cached(node, 2).await;
    }
}
