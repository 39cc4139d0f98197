//! Tests for the registry and the replicated actions.
#![allow(clippy::expect_used, clippy::unwrap_used)]

mod actor;
mod registry;
mod sys;
