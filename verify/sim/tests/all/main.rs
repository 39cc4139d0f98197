//! The simulation finds each known bug, and nothing else.
#![allow(clippy::expect_used, clippy::unwrap_used)]

mod bugs;
mod seeds;
