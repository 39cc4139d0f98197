//! Tests actors in the state machine, using account actors that message each other.
#![allow(unreachable_pub, clippy::unwrap_used, clippy::expect_used, clippy::disallowed_methods)]

mod audit;
mod bank;
#[path = "../common/mod.rs"]
mod common;
mod delivery;
mod explained;
mod fairness;
mod history;
mod keeper;
mod letters;
mod life;
mod limits;
mod programs;
mod property;
mod requests;
mod storms;
mod timers;
mod topic_bounds;
mod topics;
mod upgrades;
mod versions;

use althing_test_guests::{self as guests, account, relay};
