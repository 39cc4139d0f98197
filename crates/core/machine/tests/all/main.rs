//! Integration tests that drive the state machine entry by entry.
//!
//! All files are modules of one test binary, which is linked once.
#![allow(
    missing_docs,
    unreachable_pub,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::disallowed_methods
)]

mod calendar;
mod capsules;
#[path = "../common/mod.rs"]
mod common;
mod contracts;
mod explain;
mod families;
mod grants;
mod idempotency;
mod jobs;
mod kv;
mod members;
mod migration;
mod nested;
mod people;
mod programs;
mod proposal;
mod semantics;
mod sessions;

use althing_test_guests::{self as guests, relay};
