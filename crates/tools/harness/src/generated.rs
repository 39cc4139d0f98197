//! Pages of the manual whose last part a test makes from the code.

use althing_testing::checkout;
use std::{env, fs};

/// The text before this mark is written by hand.
const MARK: &str = "<!-- Generated";

/// Compares the part of `page` after its mark with `made`, and returns the whole page. With `ALTHING_BLESS=1`, writes
/// that part first. `test` is the target of the calling test, and a filter that selects it.
pub fn assert_current(page: &str, test: &str, made: &str) -> String {
    let bless = format!("ALTHING_BLESS=1 cargo test --workspace --test {test}");
    let file = checkout().join(page);
    let old = fs::read_to_string(&file).unwrap();
    let (prose, _) = old.split_once(MARK).unwrap_or_else(|| panic!("{page}: lacks `{MARK}`"));
    let new = format!("{prose}{MARK} from here on: {bless} -->\n{made}");
    if old != new {
        let line = old.lines().zip(new.lines()).take_while(|(old, new)| old == new).count() + 1;
        let may_write = env::var_os("ALTHING_BLESS").is_some_and(|value| value == "1");
        assert!(may_write, "{page}:{line}: differs from the code; run `{bless}`");
        fs::write(file, &new).unwrap();
    }
    new
}
