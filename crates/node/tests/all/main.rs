//! Integration tests against a running node.
//!
//! All tests share one binary, because each separate binary would recompile the consensus engine.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

mod calls;
mod common;
mod config;
mod data_dir;
mod doctor;
mod door;
mod downloads;
mod encrypted;
mod events;
mod grpc;
mod http;
mod live;
mod openapi;
mod page;
mod people;
mod sign_in;
mod version;
mod watch;
