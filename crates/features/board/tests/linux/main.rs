//! The real board, against the devices of a machine without hardware: a pty, and trees of files in the form of sysfs.
#![allow(clippy::unwrap_used)]

mod common;
mod dht22;
mod faults;
mod pwm;
mod uart;

use common::{LONG, assert_says, pipe, strip, until, wiring};
