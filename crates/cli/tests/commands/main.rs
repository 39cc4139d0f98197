//! CLI tests against real nodes, one module per area.
#![allow(clippy::expect_used, clippy::unwrap_used, dead_code, missing_docs)]

mod actor_usage;
mod actors;
mod authors;
mod cli;
mod cluster;
mod compiled;
mod config;
mod describe;
mod dev;
mod kill;
mod members;
mod migrations;
mod observer;
mod programs;
mod readings;
mod receipts;
mod releases;
mod scenarios;
mod snapshot;
mod version;
mod watch;

use althing_test_guests::{self as guests, account};
