//! Integration tests for single-node and multi-node realms.
//!
//! All tests share one binary, because each additional binary would recompile the consensus engine.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod away;
mod cluster;
mod compaction;
mod damage;
mod intake;
mod joining;
mod moved;
mod restore;
mod shares;
mod snapshots;

use althing_test_realm::{self as common, nodes};
