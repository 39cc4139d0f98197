//! Timings that Althing promises. They are meaningful only on an idle machine, so only the bench enforces them.

use std::{env, time::Duration};

/// `cargo xtask bench promises` sets this variable, and runs each test that calls [`promise`] alone.
const IS_QUIET: &str = "ALTHING_QUIET_MACHINE";

/// Prints the time that `what` took. The test itself must assert the cause that makes it quick.
///
/// # Panics
/// In the bench, unless `took` is less than `bound`.
#[track_caller]
pub fn promise(what: &str, took: Duration, bound: Duration) {
    let measured = format!("{what}: {took:.2?}, promised within {bound:.2?}");
    println!("{measured}");
    assert!(took < bound || env::var_os(IS_QUIET).is_none(), "{measured}");
}
