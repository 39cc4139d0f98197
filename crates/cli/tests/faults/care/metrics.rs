//! A node's output for the programs that watch it: metrics as the docs list them, and diagnostics as JSON.

use crate::{capsules::alone, common::User};
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{BufRead, BufReader},
};

const LIST: &str = include_str!("../../../../../docs/reference/metrics.md");
const DASHBOARD: &str = include_str!("../../../../../docs/grafana.json");

/// Names and types in the tables of the docs.
fn documented() -> BTreeMap<String, String> {
    let row = |line: &str| {
        let (name, rest) = line.strip_prefix("| `")?.split_once("` | ")?;
        let kind = rest.split_once(" | ")?.0;
        Some((name.to_owned(), kind.to_owned()))
    };
    LIST.lines().filter_map(row).collect()
}

/// Names and types in an answer of `/metrics`. A counter has the name of its samples.
fn served(text: &str) -> BTreeMap<String, String> {
    let family = |line: &str| {
        let (name, kind) = line.strip_prefix("# TYPE ")?.split_once(' ')?;
        let ending = if kind == "counter" { "_total" } else { "" };
        Some((format!("{name}{ending}"), kind.to_owned()))
    };
    text.lines().filter_map(family).collect()
}

fn metrics_named(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    words.filter(|word| word.starts_with("althing_"))
}

#[tokio::test(flavor = "multi_thread")]
async fn the_docs_list_each_metric_and_the_dashboard_uses_no_other() {
    let machine = alone(&[]).await;
    let now_us = machine.user.json(&["status"])["clock_us"].clone();
    let reading = json!({
        "value": 4.5, "unit": "°C", "quality": "good", "time_us": now_us, "interval_us": 3_600_000_000_u64,
    });
    machine.user.says(&["kv", "put", "/readings/garden/shed/temperature", &reading.to_string()]);
    let text = String::from_utf8(machine.http().send("/metrics", &[]).ok()).unwrap();

    let (documented, served) = (documented(), served(&text));
    let missing = |from: &BTreeMap<String, String>, all: &BTreeMap<String, String>| {
        let lacks = |(name, kind): &(String, String)| from.get(name) != Some(kind);
        all.clone().into_iter().filter(lacks).collect::<Vec<_>>()
    };
    assert_eq!(
        missing(&served, &documented),
        [],
        "in docs/reference/metrics.md, but not in /metrics"
    );
    assert_eq!(
        missing(&documented, &served),
        [],
        "in /metrics, but not in docs/reference/metrics.md"
    );

    serde_json::from_str::<Value>(DASHBOARD).unwrap();
    assert!(metrics_named(DASHBOARD).count() > 20);
    let has_sample =
        |name: &str| text.lines().any(|line| line.split([' ', '{']).next() == Some(name));
    for name in metrics_named(DASHBOARD).chain(metrics_named(LIST)) {
        assert!(has_sample(name) || has_sample(&format!("{name}_count")), "{name} has no value");
    }
    for help in text.lines().filter(|line| line.starts_with("# HELP ")) {
        assert!(help.splitn(4, ' ').nth(3).is_some_and(|words| words.len() > 1), "{help}");
    }
}

#[test]
fn each_diagnostic_of_a_node_is_a_line_of_json() {
    let user = User::new();
    let log = user.path("node.log");
    let up = |format: &str| {
        let mut command = user.command(&["up", "--listen", "127.0.0.1:0", "-vv"]);
        let stderr = File::options().create(true).append(true).open(&log).unwrap();
        command.env("ALTHING_DIAGNOSTICS", format).stderr(stderr).spawn().unwrap()
    };
    let mut node = up("JSON");
    let mut stdout = BufReader::new(node.stdout.take().unwrap());
    stdout.read_line(&mut String::new()).unwrap();
    // The first node has the folder, so the second one ends with an error.
    let second = up("json").wait().unwrap();
    node.kill().unwrap();
    node.wait().unwrap();
    assert!(!second.success());

    let text = fs::read_to_string(&log).unwrap();
    let parse = |line| serde_json::from_str(line).unwrap_or_else(|e| panic!("{e}: {line}"));
    let lines: Vec<Value> = text.lines().map(parse).collect();
    let guests = lines.iter().find(|line| line["message"] == "guests").expect(&text);
    assert_eq!(
        (&guests["level"], &guests["target"]),
        (&json!("info"), &json!("althing_realm::start"))
    );
    assert!(guests["fields"]["query_instances"].is_u64(), "{guests}");
    humantime::parse_rfc3339(guests["time"].as_str().unwrap()).unwrap();
    assert!(lines.iter().any(|line| line["error"]["message"].is_string()), "{text}");

    assert_eq!(up("xml").wait().unwrap().code(), Some(2));
    assert!(fs::read_to_string(&log).unwrap().contains("is no format; use text or json"));
}
