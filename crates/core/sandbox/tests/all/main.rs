//! Integration tests for the sandbox's public API.
//!
//! All files are modules of one test binary, which is linked once.
#![allow(clippy::expect_used, clippy::unwrap_used, missing_docs)]

mod actor_faults;
mod actor_images;
mod actors;
mod boards;
mod bounds;
mod cache;
mod calls;
mod capsules;
mod crypto;
mod deadlines;
mod deleting;
mod determinism;
mod faults;
mod fuzz;
mod guests;
mod images;
mod knobs;
mod languages;
mod meter;
mod meter_adversarial;
mod migration;
mod nested;
mod nesting;
mod observed;
mod placement;
mod report;
mod wasi;
mod wasi_faults;

use althing_test_guests as common;
