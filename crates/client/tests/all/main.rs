//! Tests the client against scripted fake nodes.
#![allow(clippy::expect_used, clippy::unwrap_used, missing_docs)]

mod common;
mod keystore;
mod node;
mod outbox;
mod stream;
mod submit;
