//! Tests the extension host in an in-process realm. The guest, `packages/extensions/probe`, is scripted through its
//! settings.
#![allow(clippy::unwrap_used, missing_docs)]

mod app_records;
mod apps;
mod authority;
mod events;
mod probe;
mod raw;
mod standby;
mod versions;

use althing_extensions::Extensions;
use althing_test_host::{TestHost, TestNode};
use althing_testing::compiled;
use althing_vdfs::Tree;
use std::time::Duration;

const LEASE_TTL: Duration = Duration::from_secs(10);
const PUT: &str = "action:kv.put.v1";

/// A node with capsules, entries and extensions.
async fn alone() -> TestNode {
    let node = TestHost::new(althing_context::lease::grants()).with_capsules().node().await;
    let capsules = node.storing_capsules().await;
    node.offer(&Tree::new(&capsules), althing_vdfs::operations);
    node.add(|context| Extensions::new(context, &capsules, compiled(), LEASE_TTL));
    node
}
