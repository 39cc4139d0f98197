//! The registry, and the operations that become instructions.
#![allow(clippy::expect_used, clippy::unwrap_used)]

mod actor;
mod registry;
mod sys;
