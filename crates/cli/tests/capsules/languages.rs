//! Uses `althing test` to check that JavaScript and Python contracts can hold, read and write capsules.

use althing_harness::User;
use std::{fs, path::Path};

/// Replaces the template's files with the contract and its unit test, and runs the scenario.
fn check(language: &str, source: &str, unit_test: &str) {
    let user = User::new();
    let dir = user.path("cutter");
    let at = dir.to_str().unwrap();
    user.json(&["new", "contract", "cutter", "--lang", language, "--dir", at]);
    let ours = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/capsules/languages");
    fs::copy(ours.join(source), dir.join(source)).unwrap();
    fs::copy(ours.join(unit_test), dir.join("tests").join(unit_test)).unwrap();
    let scenario = fs::read_to_string(ours.join("scenario.toml")).unwrap();
    let digits = "0123456789".repeat(1000);
    user.write("cutter/tests/scenario.toml", &scenario.replace("DIGITS", &digits));
    fs::remove_file(dir.join("tests/whole-page.toml")).unwrap();
    user.write("cutter/althing.toml", "name = \"cutter\"\n");

    let tested = user.json(&["test", at]);
    assert_eq!(tested["passed"], true, "{tested}");
    assert_eq!(tested["scenarios"][0]["steps"].as_array().unwrap().len(), 9);
}

#[test]
fn javascript() {
    check("js", "app.js", "app.test.js");
}

#[test]
#[ignore = "builds an interpreter: cargo test -p althing-cli --test capsules languages -- --ignored"]
fn python() {
    check("python", "app.py", "test_app.py");
}
