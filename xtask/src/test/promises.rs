//! `cargo xtask bench promises`: enforces the time limits that normal test runs only report. See
//! `althing_testing::promise`.

use super::{runner::tested, sources};
use crate::{
    Result, browser,
    checkout::{cargo, debug_althing},
    command::run,
    counts::Runner,
    tools,
};

/// Runs the tests that call `promise` one at a time, then times the web UI's first paint.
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
    fn finds_only_functions_that_call_promise() {
        let source = "fn promise() {}\nfn a() {\n    promise(x);\n}\nasync fn b() {}";
        assert_eq!(Vec::from_iter(super::promising(source)), ["a"]);
    }
}
