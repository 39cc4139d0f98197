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
mod programs;
mod queries;
mod semantics;

use althing_test_realm::nodes;
