//! The real board, against the kernel's own mock devices. These tests need root, and a kernel with modules.
#![allow(clippy::unwrap_used)]

#[path = "../linux/common.rs"]
#[allow(dead_code, reason = "it serves other tests too")]
mod common;
mod gpio;
mod i2c;
mod module;

use common::{LONG, assert_says, until, wiring};
