//! Tests that the simulation detects injected bugs and passes without them.
#![allow(clippy::expect_used, clippy::unwrap_used)]

mod bugs;
mod seeds;
