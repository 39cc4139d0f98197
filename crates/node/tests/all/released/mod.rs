//! Checks backward compatibility with released public APIs. `verify/corpus/README.md` describes the lists.

pub mod names;
mod operations;
mod program;
mod sources;

use crate::common::TestNode;
use std::{fs, path::Path};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../..");
const RELEASES: [&str; 3] = ["34baeae", "5919ea28", "5662a800"];

fn read(file: &str) -> String {
    fs::read_to_string(Path::new(ROOT).join(file)).unwrap_or_else(|error| panic!("{file}: {error}"))
}

/// Concatenates `list` across all releases. Later releases list only additions and changes.
fn released(list: &str) -> String {
    let files = RELEASES.map(|release| format!("verify/corpus/releases/{release}/{list}"));
    let present = files.iter().filter(|file| Path::new(ROOT).join(file).exists());
    let text = String::from_iter(present.map(|file| read(file)));
    assert!(text.lines().count() > 20, "{list}: is nearly empty");
    text
}

fn assert_none_lost(list: &str, mut is_there: impl FnMut(&str) -> bool) {
    let list = released(list);
    let lost: Vec<_> = list.lines().filter(|line| !is_there(line)).collect();
    assert!(lost.is_empty(), "{lost:#?}");
}

#[test]
fn released_user_facing_paths_still_exist() {
    assert_none_lost("paths.txt", |path| Path::new(ROOT).join(path).exists());
}

/// Parsing is a sufficient check, because unknown keys are rejected.
#[test]
fn released_config_keys_are_still_accepted() {
    toml::from_str::<althing_node::Settings>(&released("configuration.toml")).unwrap();
}

/// Checks the metrics reference page. A CLI test compares that page with a node's actual output.
#[test]
fn released_metrics_still_exist() {
    let page = read("docs/reference/metrics.md");
    assert_none_lost("metrics.txt", |line| {
        let (name, kind) = line.split_once(' ').unwrap();
        page.contains(&format!("\n| `{name}` | {kind} |"))
    });
}

#[tokio::test]
async fn released_routes_still_exist() {
    let test = TestNode::start().await;
    for line in released("routes.txt").lines() {
        let (path, methods) = line.split_once(' ').unwrap();
        // No route supports PATCH, so this has no side effects and the `Allow` header lists the route's methods.
        let reply = test.request("PATCH", path).send().await;
        let allowed = reply.header("allow").unwrap_or_default().to_uppercase();
        assert!(methods.split(',').all(|method| allowed.contains(method)), "{line}: {reply:?}");
    }
}

/// `doctor` and the CLI rely on the version to detect older nodes.
#[test]
fn version_is_bumped_for_each_release() {
    let releases = fs::read_dir(Path::new(ROOT).join("verify/corpus/releases")).unwrap().count();
    // The first three releases all have the version 0.1.0.
    assert_eq!(env!("CARGO_PKG_VERSION"), format!("0.1.{}", releases - 2));
    for manifest in [
        "clients/python/pyproject.toml",
        "clients/typescript/package.json",
        "sdk/js/package.json",
        "sdk/python/pyproject.toml",
    ] {
        assert!(
            read(manifest).contains(concat!('"', env!("CARGO_PKG_VERSION"), '"')),
            "{manifest}"
        );
    }
}
