//! Tests the Linux board without hardware, using a pty and fake sysfs trees.
#![allow(clippy::unwrap_used)]

mod common;
mod dht22;
mod faults;
mod pwm;
mod uart;

use common::{LONG, assert_says, pipe, strip, until, wiring};
