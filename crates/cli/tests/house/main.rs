//! CLI tests for plugins, spokes, MQTT devices and alarms, against real nodes.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs, dead_code)]

mod alarms;
mod authors;
mod automations;
mod control;
mod devices;
mod examples;
mod extensions;
mod import;
mod leases;
mod mayhem;
mod neighbours;
mod plug;
mod prometheus;
mod recovery;
mod settings;
mod spokes;
mod voters;

use althing_harness::{lots, mosquitto};
