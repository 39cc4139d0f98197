//! Tests the store's public API and its handling of corrupt files.
//!
//! All files are modules of one test binary, which is linked once.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod common;
mod disk_full;
mod fingerprint;
mod flipped_byte;
mod gaps;
mod isolation;
mod local_tables;
mod model;
mod newer_version;
mod not_ours;
mod power_loss;
mod replace;
mod scope;
mod semantics;
mod snapshot;
mod snapshot_damaged;
mod state_hash;
