//! The bytes that are signed, stored and sent.
#![allow(clippy::expect_used, clippy::unwrap_used)]

mod access_token;
mod golden;
mod join_token;
mod prefix;
mod publish;
mod signatures;
