//! Plugins, spokes, neighbours and alarms by the command line, against real nodes.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

#[path = "../faults/cluster.rs"]
mod cluster;
#[path = "../common/mod.rs"]
mod common;
#[path = "../faults/machine.rs"]
mod machine;
#[path = "../faults/network.rs"]
mod network;

mod alarms;
mod authors;
mod import;
mod neighbours;
mod prometheus;
mod spokes;
mod voters;
