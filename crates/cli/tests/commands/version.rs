//! Version information.

use althing_harness::User;
use std::process::Command;

#[test]
fn a_build_reports_its_version() {
    let user = User::new();
    let _node = user.up();
    let said = user.says(&["--version"]);
    let build = said.strip_prefix("althing ").unwrap();
    let commit = build.strip_prefix(concat!(env!("CARGO_PKG_VERSION"), " (")).unwrap();
    let commit = commit.strip_suffix(", unoptimised)").unwrap();
    let mut git = Command::new("git");
    let head = git.args(["rev-parse", "HEAD"]).current_dir(env!("CARGO_MANIFEST_DIR")).output();
    assert!(commit.len() >= 8 && head.unwrap().stdout.starts_with(commit.as_bytes()), "{said}");

    assert!(user.says(&["members"]).contains(build));
    assert!(user.run(&["doctor"]).out.contains("unoptimised"));
    let semver = format!("{}+{commit}.unoptimised", env!("CARGO_PKG_VERSION"));
    assert_eq!(user.json(&["status"])["house"]["machines"][0]["version"], semver);
    assert_eq!(user.json(&["ops", "call", "query:node.ping.v1"])["version"], semver);
}
