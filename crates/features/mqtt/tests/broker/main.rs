//! MQTT integration tests, using in-process realms and Debian's Mosquitto on loopback.
#![allow(dead_code, reason = "the tests of the command line use more of the broker")]
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod credentials;
mod devices;
mod inputs;
mod lease;
mod node;
mod outputs;
mod sessions;
mod troubles;

use althing_harness::mosquitto;
use althing_test_host::until_some as until;
