//! Tests how jobs are exposed to extensions, `althing status` and metrics.

use althing_harness::{House, until};
use althing_operations::text::encode_base64;
use althing_protocol::{jobs, v1};
use serde_json::{Value, json};
use std::{fs, process::Command};

const PROBE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/extensions/probe.wasm");
const DISPATCH: &str = "action:jobs.dispatch.v1";
const CLOSED: &str = "no grant can allow an extension to do this";
const REQUEST: &str = "{operations = ['action:jobs.*', 'query:jobs.*'], job_types = ['x'], \
                       path = '/out/', reason = 'To test.'}";

fn package(house: &House, request: &str, init: &Value) {
    fs::copy(PROBE, house.user.path("probe.wasm")).expect("`cargo xtask guests` builds it");
    let manifest = format!("name = 'probe'\ngrants = [{request}]\nsettings.init = '{init}'\n");
    house.user.write("probe.toml", &manifest);
}

/// Installs an extension that makes `calls` on startup, and asserts that each response contains the given text.
fn probe(house: &House, calls: &[(&str, Value, &str)]) {
    let steps =
        calls.iter().map(|(name, input, _)| json!({"ask": [name, null, input.to_string(), 1]}));
    package(house, REQUEST, &steps.collect());
    house.says("extension install probe.wasm --grant all");
    let logs = house.json(r#"ops call query:extension.logs.v1 '{"name": "probe"}'"#);
    let lines = logs["lines"].as_array().unwrap().iter().filter(|line| line["level"] == "info");
    let answers: Vec<_> = lines.map(|line| line["text"].as_str().unwrap()).collect();
    assert_eq!(answers.len(), calls.len(), "{logs}");
    for ((name, input, words), answer) in calls.iter().zip(answers) {
        assert!(answer.contains(words), "{name} {input}: {answer}");
    }
}

fn raw(v1::Instruction { method, args, .. }: v1::Instruction) -> Value {
    json!({"instructions": [{"program": "sys", "method": method, "args_base64": encode_base64(&args)}]})
}

#[test]
fn extension_can_dispatch_job_types_listed_in_its_manifest() {
    let house = House::new();
    package(&house, &format!("{{operations = ['{DISPATCH}'], reason = 'r'}}"), &json!([]));
    house.ends("extension install probe.wasm", 2, "job_types = ");
    let calls = [
        (DISPATCH, json!({"type": "x", "places": ["/out"]}), "queued"),
        ("action:jobs.cancel.v1", json!({"id": 1}), "cancelled"),
        ("action:jobs.retry.v1", json!({"id": 1}), "queued"),
        ("query:jobs.show.v1", json!({"id": 1}), "the realm has no worker"),
        (DISPATCH, json!({"type": "xy"}), "sys/jobs.request --prefix xy"),
        (DISPATCH, json!({"type": "x", "places": ["/b"]}), "sys/jobs.request --prefix /b"),
        (DISPATCH, json!({"type": "x", "inputs": ["/secret"]}), "sys/get --prefix /secret"),
    ];
    probe(&house, &calls);
}

#[test]
fn extension_can_never_run_or_manage_jobs_or_define_job_types() {
    let house = House::new();
    house.says("grant any */*");
    let foreign = json!({"id": house.submit("x")});
    let calls = [
        (DISPATCH, json!({"type": "/out/own.wasm"}), "only the names"),
        ("action:jobs.cancel.v1", foreign.clone(), CLOSED),
        ("action:jobs.retry.v1", foreign, CLOSED),
        ("action:jobs.configure.v1", json!({"pause": ["*"]}), CLOSED),
        ("action:jobs.schedule.v1", json!({"name": "n", "cron": "@daily", "type": "x"}), CLOSED),
        ("query:jobs.poll.v1", json!({"worker": "w", "jobs_max": 1}), CLOSED),
        ("action:instruction.submit.v1", raw(jobs::offer(&Default::default())), CLOSED),
        ("action:instruction.submit.v1", raw(jobs::claim(&Default::default())), CLOSED),
        ("action:kv.put.v1", json!({"key": "/.althing/tasks/x", "value": ""}), CLOSED),
    ];
    probe(&house, &calls);
}

fn curl(house: &House, path: &str) -> Command {
    let token = fs::read_to_string(house.user.path("data/callers/local.token")).unwrap();
    let mut curl = Command::new("curl");
    curl.args(["-s", "--noproxy", "*", "--oauth2-bearer", token.trim()]);
    curl.arg(format!("{}{path}", house.url)).stdout(std::process::Stdio::piped());
    curl
}

fn until_measured(house: &House, line: &str) {
    until(line, || {
        let text = String::from_utf8(curl(house, "/metrics").output().unwrap().stdout).unwrap();
        text.lines().any(|one| one.trim_end_matches(".0") == line).then_some(())
    });
}

#[test]
fn status_and_metrics_report_dead_letters_and_refused_schedules() {
    let (house, show) = (House::new(), "ops call query:house.show.v1");
    house.submit("x --deadline 1ms");
    house.soon(show, "One job has failed");
    until_measured(&house, r#"althing_jobs{state="dead"} 1"#);
    house.says("job cancel 1");
    assert_eq!(house.json(show)["needs"], json!([]));
    until_measured(&house, r#"althing_jobs_entered_total{state="dead"} 1"#);
    house.says("job rules --queue-jobs 1");
    house.submit("x");
    house.says("job schedule set often '* * * * * *' x --zone UTC");
    house.soon(show, "One schedule is not creating jobs");
}

#[test]
fn long_poll_does_not_block_requests_and_stops_on_shutdown() {
    let mut house = House::configured("[limits]\nrequests_max = 1");
    let offer = jobs::offer(&v1::JobOffer { name: "w".into(), slots: 1, ..Default::default() });
    house.says(&format!("ops call action:instruction.submit.v1 '{}'", raw(offer)));
    let input = r#"{"worker": "w", "jobs_max": 1, "wait_ms": 20000}"#;
    let poll = curl(&house, "/v1/call/query:jobs.poll.v1").args(["-d", input]).spawn().unwrap();
    until_measured(&house, "althing_jobs_polls 1");
    house.says("kv put /a 1");
    house.down();
    let answer = String::from_utf8(poll.wait_with_output().unwrap().stdout).unwrap();
    assert!(answer.contains("is shutting down"), "{answer}");
}
