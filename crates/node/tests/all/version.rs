//! Checks the version numbers in the repository.

use althing_testing::checkout;
use std::fs;

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Nodes and the CLI tell releases apart by their version.
#[test]
fn version_is_bumped_for_each_release() {
    let releases = fs::read_dir(checkout().join("verify/corpus/releases")).unwrap().count();
    // The first three releases all have the version 0.1.0.
    assert_eq!(VERSION, format!("0.1.{}", releases - 2));
}

#[test]
fn clients_and_sdks_have_the_same_version() {
    for manifest in [
        "clients/python/pyproject.toml",
        "clients/typescript/package.json",
        "sdk/js/package.json",
        "sdk/python/pyproject.toml",
    ] {
        let text = fs::read_to_string(checkout().join(manifest)).unwrap();
        assert!(text.contains(&format!("\"{VERSION}\"")), "{manifest}");
    }
}
