//! Tests for the signing, storage and wire formats.
#![allow(clippy::expect_used, clippy::unwrap_used)]

mod access_token;
mod golden;
mod join_token;
mod prefix;
mod publish;
mod signatures;
