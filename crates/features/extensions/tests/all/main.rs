//! The host of extensions, with a realm in this process. The guest is `packages/extensions/probe`, which does what its
//! settings say.
#![allow(clippy::unwrap_used, missing_docs)]

mod authority;
mod events;
mod probe;
mod raw;
mod standby;
mod versions;

use althing_extensions::Extensions;
use althing_test_host::{TestHost, TestNode};
use althing_vdfs::Tree;
use std::path::Path;

const PUT: &str = "action:kv.put.v1";

/// A node with capsules, entries and extensions.
async fn alone() -> TestNode {
    let node = TestHost::new(althing_context::lease::grants()).with_capsules().node().await;
    let capsules = node.storing_capsules().await;
    node.offer(&Tree::new(&capsules), althing_vdfs::operations);
    // Compiling the probe takes seconds, so all tests share the result.
    let compiled = Path::new(env!("CARGO_TARGET_TMPDIR")).join("compiled-extensions");
    node.add(|context| Extensions::new(context, &capsules, compiled));
    node
}
