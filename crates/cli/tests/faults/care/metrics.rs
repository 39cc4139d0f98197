//! Tests monitoring output: metrics match the docs, and diagnostics are valid JSON.

use crate::capsules::{HttpClients as _, alone};
use althing_harness::{User, assert_current};
use serde_json::{Value, json};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{BufRead, BufReader},
};

const DASHBOARD: &str = include_str!("../../../../../docs/grafana.json");

/// The tables in the metrics docs, with their name prefixes. A metric goes in the last table that matches.
const TABLES: [(&str, &[&str]); 6] = [
    ("Realm and log", &[""]),
    ("Requests", &["request", "connections", "streams"]),
    ("Programs and actors", &["realm_guests", "realm_actors"]),
    ("Capsules", &["capsules"]),
    ("Jobs", &["jobs"]),
    ("Readings", &["reading"]),
];

/// Renders the documentation tables from a `/metrics` response. Omits values to keep the output deterministic.
fn tables(text: &str) -> String {
    let mut rows = TABLES.map(|_| BTreeMap::new());
    for family in text.split("# HELP althing_").skip(1) {
        let (name, _) = family.split_once(' ').unwrap();
        let fits = |(_, starts): &(_, &[&str])| starts.iter().any(|start| name.starts_with(start));
        rows[TABLES.iter().rposition(fits).unwrap()].insert(name, row(family));
    }
    let mut made = String::new();
    for ((heading, _), rows) in TABLES.iter().zip(rows) {
        made += &format!("\n## {heading}\n\n| metric | type | meaning |\n|---|---|---|\n");
        made.extend(rows.into_values());
    }
    made
}

/// Renders the row for one metric family: its HELP text, TYPE line and samples. Counters use their sample name.
fn row(family: &str) -> String {
    let mut lines = family.lines();
    let (name, help) = lines.next().unwrap().split_once(' ').unwrap();
    let kind = lines.next().unwrap().strip_prefix(&format!("# TYPE althing_{name} ")).unwrap();
    let ending = if kind == "counter" { "_total" } else { "" };
    let pairs = lines.next().and_then(|sample| sample.split_once('{')).unwrap_or_default().1;
    let labels = pairs.split(',').filter_map(|pair| pair.split_once('='));
    let labels = Vec::from_iter(labels.map(|(label, _)| format!("`{label}`"))).join(", ");
    let labels = if labels.is_empty() { labels } else { format!(" Labels: {labels}.") };
    format!("| `althing_{name}{ending}` | {kind} | {help}{labels} |\n")
}

fn metrics_named(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
    words.filter(|word| word.starts_with("althing_"))
}

#[tokio::test(flavor = "multi_thread")]
async fn all_metrics_are_documented_and_the_dashboard_uses_only_those() {
    let machine = alone(&[]).await;
    let now_us = machine.user.json(&["status"])["clock_us"].clone();
    let reading = json!({
        "value": 4.5, "unit": "°C", "quality": "good", "time_us": now_us, "interval_us": 3_600_000_000_u64,
    });
    machine.user.says(&["kv", "put", "/readings/garden/shed/temperature", &reading.to_string()]);
    let text = String::from_utf8(machine.http().send("/metrics", &[]).ok()).unwrap();

    let page = assert_current("docs/reference/metrics.md", "faults care::metrics", &tables(&text));

    serde_json::from_str::<Value>(DASHBOARD).unwrap();
    assert!(metrics_named(DASHBOARD).count() > 20);
    let has_sample =
        |name: &str| text.lines().any(|line| line.split([' ', '{']).next() == Some(name));
    for name in metrics_named(DASHBOARD).chain(metrics_named(&page)) {
        assert!(has_sample(name) || has_sample(&format!("{name}_count")), "{name} has no value");
    }
    for help in text.lines().filter(|line| line.starts_with("# HELP ")) {
        assert!(help.splitn(4, ' ').nth(3).is_some_and(|words| words.len() > 1), "{help}");
    }
    let mut names = BTreeMap::new();
    for line in text.lines().filter_map(|line| line.strip_prefix("# HELP althing_capsules_")) {
        let (name, help) = line.split_once(' ').unwrap();
        assert_eq!(names.insert(help, name), None, "{name} has the help of another metric");
    }
}

#[test]
fn every_log_line_is_valid_json() {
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
    // The first node has locked the data directory, so the second exits with an error.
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
    assert!(fs::read_to_string(&log).unwrap().contains("is not a known format; use text or json"));
}
