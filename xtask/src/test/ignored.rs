//! Lists the ignored tests of the long tier. nextest counts them, but does not show their reasons.

use super::{report, sources};
use crate::Result;

/// Reports each ignored test as not run.
pub(super) fn report() -> Result<()> {
    for source in sources::all()? {
        tests(&source).for_each(|(name, reason)| report::not_run(name, reason));
    }
    Ok(())
}

/// Name and reason of each ignored test in `source`.
fn tests(source: &str) -> impl Iterator<Item = (&str, &str)> {
    source.split("[ignore").skip(1).filter_map(|rest| {
        let (attribute, function) = rest.split_once("]\n")?;
        let name = function.split_once("fn ")?.1.split_once('(')?.0;
        Some((name, attribute.split('"').nth(1).unwrap_or("it is ignored without a reason")))
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn ignored_tests_are_listed_with_optional_reasons() {
        let source = "fn a() {}\n[ignore = \"slow\"]\nasync fn b() {}\n[ignore]\nfn c() {}";
        let found = Vec::from_iter(super::tests(source));
        assert_eq!(found, [("b", "slow"), ("c", "it is ignored without a reason")]);
    }
}
