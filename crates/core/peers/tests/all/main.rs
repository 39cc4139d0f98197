//! Integration tests for connections between nodes.
//!
//! All files are modules of one test binary, which is linked once.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod dialling;
mod keys;
mod lines;
mod panics;
mod pressure;
mod rubbish;
mod silence;
mod streams;
mod support;
mod talk;
mod windows;
