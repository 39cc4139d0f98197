//! Well-behaved and hostile transforms: the host keeps running, and reports why they ended.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs)]

mod bounds;
mod command;
mod common;
mod policy;
mod stream;
mod v0;
mod v1;
