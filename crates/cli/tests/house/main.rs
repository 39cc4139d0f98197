//! Plugins, spokes, neighbours and alarms by the command line, against real nodes.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

#[path = "../faults/cluster.rs"]
mod cluster;
#[path = "../common/mod.rs"]
mod common;
#[path = "../faults/machine.rs"]
mod machine;
#[path = "../../../features/mqtt/tests/broker/mosquitto.rs"]
mod mosquitto;
#[path = "../faults/network.rs"]
mod network;

mod alarms;
mod authors;
mod automations;
mod import;
mod neighbours;
mod prometheus;
mod spokes;
mod voters;

use althing_test_host::until_some as until;
