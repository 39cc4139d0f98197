//! Runs the corpus logs on each backend and in each language.
#![allow(clippy::expect_used, clippy::unwrap_used)]

mod backends;
mod common;
mod golden;
mod languages;
