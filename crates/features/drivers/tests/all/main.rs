//! Shipped and misbehaving plugins on a simulated board.
//!
//! All tests share the compiled interpreter for Python, in `target/compiled`.
#![allow(clippy::unwrap_used, missing_docs)]

mod common;
mod faults;
mod foreign;
mod outputs;
mod permissions;
mod python;
mod reload;
mod settings;
mod shipped;
