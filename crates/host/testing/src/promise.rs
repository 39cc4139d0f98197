//! Times that Althing promises. They say something only on a quiet machine, so only the bench judges them.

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
