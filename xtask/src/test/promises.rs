//! `cargo xtask bench promises`: enforces the timings that the tiers only print. See `althing_testing::promise`.

use super::{runner::tested, sources};
use crate::{
    Result, browser,
    checkout::{cargo, debug_althing},
    command::run,
    counts::Runner,
    tools,
};

/// Runs each test that makes a promise, one at a time, and then times the first paint of the page.
pub(crate) fn judge() -> Result<()> {
    (tools::MOSQUITTO.provide)()?;
    browser::provide()?;
    browser::install()?;
    let sources = sources::all()?;
    let names: Vec<_> = sources.iter().flat_map(|source| promising(source)).collect();
    let mut tests = cargo();
    tests.args(["test", "--quiet", "--locked", "--workspace", "--no-fail-fast", "--test=*", "--"]);
    tests.args(["--test-threads=1", "--nocapture"]).args(&names).env("ALTHING_QUIET_MACHINE", "1");
    let counts = tested(Runner::Cargo, &mut tests)?;
    run(&mut browser::script("first-paint", &debug_althing()?))?;
    if counts.failed > 0 || counts.passed < names.len() as i64 {
        return Err(format!("{} of {} tests have kept their promise", counts.passed, names.len()));
    }
    Ok(())
}

/// The functions in `source` that call `promise`.
fn promising(source: &str) -> impl Iterator<Item = &str> {
    let functions = source.split("fn ").skip(1).filter_map(|rest| rest.split_once('('));
    functions.filter(|(_, body)| body.contains("    promise(")).map(|(name, _)| name)
}

#[cfg(test)]
mod tests {
    #[test]
    fn only_the_callers_are_found() {
        let source = "fn promise() {}\nfn a() {\n    promise(x);\n}\nasync fn b() {}";
        assert_eq!(Vec::from_iter(super::promising(source)), ["a"]);
    }
}
