//! A running node, as its clients see it.
//!
//! All files are modules of one program: each program of its own would compile the consensus engine
//! anew.
#![allow(clippy::unwrap_used, clippy::expect_used, missing_docs)]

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
pub mod released;
mod watch;
