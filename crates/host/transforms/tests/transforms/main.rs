//! Tests that the host survives misbehaving transforms and reports why they failed.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs)]

mod bounds;
mod command;
mod common;
mod policy;
mod stream;
mod v0;
mod v1;
