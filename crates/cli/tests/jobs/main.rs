//! CLI tests for jobs, workers, leases and the outbox, against real nodes.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod grants;
mod leases;
mod lock;
mod map;
mod operations;
mod outbox;
mod queue;
mod schedules;
mod tasks;
mod wasi;
mod workers;
