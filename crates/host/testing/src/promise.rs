//! Latency guarantees. They only hold on an idle machine, so only benchmark runs enforce them.

use std::{env, time::Duration};

/// `cargo xtask bench promises` sets this variable, and runs each test that calls [`promise`] alone.
const IS_QUIET: &str = "ALTHING_QUIET_MACHINE";

/// Prints how long `what` took. The calling test must separately assert the behaviour that makes it fast.
///
/// # Panics
/// In benchmark runs, if `took` reaches `bound`.
#[track_caller]
pub fn promise(what: &str, took: Duration, bound: Duration) {
    let measured = format!("{what}: {took:.2?}, promised within {bound:.2?}");
    println!("{measured}");
    assert!(took < bound || env::var_os(IS_QUIET).is_none(), "{measured}");
}
