//! A realm on one node and on several, as the crate above it uses it.
//!
//! All files are modules of one program: each program of its own would compile the consensus engine
//! anew.
#![allow(missing_docs)]

mod away;
mod cluster;
mod common;
mod compaction;
mod damage;
mod explain;
mod images;
mod intake;
mod jobs;
mod joining;
mod lifecycle;
mod members;
mod merging;
mod moved;
mod new_worlds;
#[path = "common/nodes.rs"]
mod nodes;
mod programs;
mod queries;
mod restore;
mod semantics;
mod snapshots;
