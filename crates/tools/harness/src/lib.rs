//! Runs the binary `althing` for the tests in `crates/cli/tests`, as its users do.
//!
//! | to test | use |
//! |---|---|
//! | commands | [`User`], with a temporary home directory |
//! | commands against one node | [`House`] |
//! | nodes that are killed, paused or upgraded | [`Machine`], and [`Cluster`] for several |
//! | network partitions | [`Network`] |
//! | slow links | [`Wires`] |
//! | web apps and webhooks | [`web::WebClient`] |
//! | a page of the manual | [`page::follow`] |
#![allow(clippy::unwrap_used, clippy::expect_used, reason = "a panic fails the test")]
#![allow(missing_docs, reason = "only our own tests use this crate")]

mod cluster;
mod generated;
mod house;
pub mod lots;
mod machine;
pub mod model_server;
pub mod mosquitto;
pub mod network;
pub mod page;
mod running;
mod switch;
mod user;
mod wait;
pub mod web;
mod wires;

pub use cluster::{Cluster, SHORT_LOG};
pub use generated::assert_current;
pub use house::{House, words};
pub use machine::{HTTP_PORT, Machine, free_address, launched};
pub use network::Network;
pub use running::Running;
pub use user::{
    Ran, User, installed_programs, package, present_binary, share_rust_builds, wasi_tools,
};
pub use wait::{until, until_within};
pub use wires::{Link, Wires};
