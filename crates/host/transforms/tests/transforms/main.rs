//! Transforms that work, and transforms that do their worst: the host goes on, and says why they ended.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs)]

mod bounds;
mod command;
mod common;
mod policy;
mod stream;
mod v0;
mod v1;
