//! Tests realm operations on single nodes and clusters.
//!
//! All tests share one binary to save link time.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod common;
mod explain;
mod images;
mod jobs;
mod lifecycle;
mod members;
mod merging;
mod new_worlds;
#[path = "../../../../core/realm/tests/all/common/nodes.rs"]
mod nodes;
mod programs;
mod queries;
mod semantics;
#[path = "../../../../core/realm/tests/all/common/mod.rs"]
mod world;
