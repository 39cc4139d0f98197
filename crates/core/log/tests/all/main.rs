//! Integration tests for the log, with real files and an in-process network.
//!
//! All files are modules of one test binary, because each separate binary would recompile the consensus engine.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod cluster;
mod damage;
mod directory;
mod failstop;
mod log;
mod members;
mod partition;
mod pipeline;
mod survival;
mod toy;
