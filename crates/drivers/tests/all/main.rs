//! Plugins on a simulated board: those that we ship, and those that nobody wants.
//!
//! `cargo xtask guests` builds the interpreter for Python that they need. What is compiled of it is kept beside
//! it, for all tests.
#![allow(missing_docs)]

mod common;
mod faults;
mod outputs;
mod permissions;
mod reload;
mod settings;
mod shipped;
