//! A realm on one node and on several, as the crate above it uses it.
//!
//! All files are modules of one program: each program of its own would compile the consensus engine
//! anew.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod away;
mod cluster;
mod common;
mod compaction;
mod damage;
mod intake;
mod joining;
mod moved;
#[path = "common/nodes.rs"]
mod nodes;
mod restore;
mod shares;
mod snapshots;
