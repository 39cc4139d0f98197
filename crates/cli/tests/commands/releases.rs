//! Backward compatibility tests: data from earlier releases opens intact, and their operations keep their inputs and
//! outputs.
//!
//! `verify/corpus/releases/` has the data directories of released versions, with those versions' output for them.

use althing_harness::User;
use serde_json::{Value, json};
use std::{collections::BTreeSet, fs, path::PathBuf, process::Command};

const RELEASE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../verify/corpus/releases/6f6f575");

fn file(name: &str) -> PathBuf {
    PathBuf::from(RELEASE).join(name)
}

fn unpack(archive: &str, user: &User) {
    let mut tar = Command::new("tar");
    tar.arg("-xzf").arg(file(archive)).arg("-C").arg(user.path(""));
    assert!(tar.status().unwrap().success(), "{archive}");
}

fn expected(user: &User, name: &str) -> Value {
    serde_json::from_slice(&fs::read(user.path("expected").join(name)).unwrap()).unwrap()
}

/// Recomputes the chains from genesis. Returns the last index.
fn verify(user: &User) -> u64 {
    let verified = user.json(&["log", "verify"]);
    assert_eq!((&verified["agrees"], &verified["from"]), (&json!(true), &json!("genesis")));
    verified["to"].as_u64().unwrap()
}

/// Checks that a worker with its own token can run a host command.
fn runs_a_job(user: &User) {
    user.write("worker.toml", "[worker.commands.greet]\nrun = ['echo', 'hello from job {job}']");
    let [token, config] = ["worker.token", "worker.toml"].map(|name| user.path(name));
    let token = token.to_str().unwrap();
    let config = config.to_str().unwrap();
    user.says(&["token", "new", "greeter", "--role", "worker", "--out", token]);
    let _worker = user.start_for_people(&["--token-file", token, "worker", config]);
    let said = user.says(&["job", "submit", "greet", "--deadline", "1m", "--wait"]);
    assert_eq!(said, "hello from job 1");
}

#[test]
fn released_data_opens_intact() {
    let user = User::new();
    unpack("data.tar.gz", &user);
    let node = user.up();
    for (name, args) in [
        ("kv.json", &["kv", "list"][..]),
        ("grants.json", &["grants"]),
        ("programs.json", &["programs"]),
        ("tags.txt", &["query", "tagger", "tags"]),
        ("counter.txt", &["query", "counter", "value"]),
    ] {
        let now = user.json(args);
        let then = expected(&user, name);
        let now = now.get("output").filter(|_| args[0] == "query").unwrap_or(&now);
        assert_eq!(*now, then, "{name}");
    }
    // Replaying the log from genesis must reproduce the chains computed by the released version.
    verify(&user);

    user.json(&["kv", "put", "/written/later", "1"]);
    user.json(&["call", "counter", "increment"]);
    assert_eq!(user.json(&["query", "counter", "value"])["output"], 6);
    drop(node);
    let node = user.up();
    let (_, _, refusal) = user.fails(&["job", "submit", "greet"]);
    assert!(refusal.contains("althing semantics 2"), "{refusal}");
    assert_eq!(user.json(&["semantics", "2"])["from"], 1);
    runs_a_job(&user);
    user.json(&["call", "counter", "increment"]);
    node.interrupt();
    let _node = user.up();
    assert_eq!(user.says(&["kv", "get", "/written/later"]), "1");
    assert_eq!(user.json(&["query", "counter", "value"])["output"], 7);
    verify(&user);
}

#[test]
fn old_realm_starts_despite_packages_that_need_newer_semantics() {
    let user = User::new();
    unpack("data.tar.gz", &user);
    let packages = user.path("packages");
    fs::create_dir(&packages).unwrap();
    for guest in ["placement", "relay", "wc"] {
        let (component, manifest) = althing_harness::package(guest);
        fs::copy(component, packages.join(format!("{guest}.wasm"))).unwrap();
        fs::copy(manifest, packages.join(format!("{guest}.toml"))).unwrap();
    }
    let (_node, said) = user.up_with(&["--packages", packages.to_str().unwrap()]);
    assert_eq!(said["packages"], serde_json::json!(["relay"]));
    let (_, _, refusal) = user.fails(&["zfs", "list", "--yes"]);
    assert!(refusal.contains("althing semantics 2"), "{refusal}");
}

#[test]
fn old_realm_supports_capsules_and_extensions_after_the_suggested_grants() {
    let user = User::new();
    unpack("data.tar.gz", &user);
    let mut node = user.start_for_people(&["up", "--listen", "127.0.0.1:0"]);
    while !node.text().contains("lacks grants") {}
    let put = || user.run_with(&["capsule", "put", "-", "/letter"], b"abc");
    let refused = put();
    assert!(refused.code != 0 && refused.err.contains("althing grant"), "{refused:?}");
    for command in [node.text(), node.text()] {
        user.says(&command.replace('\'', "").split_whitespace().skip(1).collect::<Vec<_>>());
    }
    assert_eq!(put().err, "");
    assert_eq!(user.says(&["capsule", "get", "/letter"]), "abc");
    let receipts = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/extensions/receipts.wasm");
    user.says(&["extension", "install", receipts, "--grant", "all"]);
    let report = ["capsule", "get", "/reports/receipts/totals.json"];
    althing_harness::until("the extension writes", || (user.run(&report).code == 0).then_some(()));
}

/// The fixture's programs use names that a later version might reserve.
#[test]
fn old_realm_keeps_its_program_names_after_a_semantics_switch() {
    let user = User::new();
    unpack("taken-names.tar.gz", &user);
    fs::rename(user.path("release"), user.path("data")).unwrap();
    let then: Value = serde_json::from_slice(&fs::read(file("taken-names.json")).unwrap()).unwrap();
    let node = user.up();
    assert_eq!(user.json(&["status"])["realm"], then["realm"]);
    assert!(Some(verify(&user)) >= then["index"].as_u64());
    let programs = user.json(&["programs"]);
    let programs = programs["programs"].as_array().unwrap();
    assert!(!programs.is_empty());
    assert!(programs.iter().all(|program| program["active"].is_object()), "{programs:?}");

    // Each of the three programs is a counter, which the release left at 2.
    let mut count = 2;
    let mut writes_at = |semantics: u32| {
        count += 1;
        for program in ["jobs", "readings", "capsules"] {
            user.json(&["call", program, "increment"]);
            assert_eq!(user.json(&["query", program, "value"])["output"], count, "{program}");
        }
        assert_eq!(user.json(&["status"])["semantics"], semantics);
        verify(&user);
    };
    writes_at(1);
    user.json(&["semantics", "2"]);
    runs_a_job(&user);
    writes_at(2);
    // After kill -9, the node replays the entries of both semantics versions.
    drop(node);
    let node = user.up();
    writes_at(2);
    // After a clean stop, the node reads the semantics version from its state file.
    node.interrupt();
    let _node = user.up();
    writes_at(2);
}

/// Collects the path of each property in a schema.
fn properties(schema: &Value, path: &str, found: &mut BTreeSet<String>) {
    for (name, below) in schema["properties"].as_object().into_iter().flatten() {
        let path = format!("{path}.{name}");
        properties(below, &path, found);
        found.insert(path);
    }
}

#[test]
fn released_operations_keep_their_inputs_and_outputs() {
    let user = User::new();
    user.json(&["init"]);
    let _node = user.up();
    let now = user.json(&["ops", "list"]);
    let released: Value =
        serde_json::from_slice(&fs::read(file("operations.json")).unwrap()).unwrap();
    let released = released["operations"].as_array().unwrap();
    assert!(released.len() > 50, "{}", released.len());
    let later = fs::read_to_string(file("../5919ea28/operations.jsonl")).unwrap();
    let later: Vec<_> =
        later.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()).collect();
    for operation in released.iter().chain(&later) {
        let name = operation["name"].as_str().unwrap();
        let same = |other: &&Value| other["name"] == name;
        let found = now["operations"].as_array().unwrap().iter().find(same);
        let found = found.unwrap_or_else(|| panic!("{name}: is gone"));
        assert_eq!(found["kind"].as_str(), name.split(':').next(), "{name}");
        for part in ["input", "output"] {
            let mut then = BTreeSet::new();
            let mut now = BTreeSet::new();
            properties(&operation[part], "", &mut then);
            properties(&found[part], "", &mut now);
            assert_eq!(then.difference(&now).next(), None, "{name}: {part} lost it");
        }
        let required = |operation: &Value| -> BTreeSet<String> {
            let names = operation["input"]["required"].as_array().into_iter().flatten();
            names.filter_map(|name| name.as_str().map(str::to_owned)).collect()
        };
        let more = &required(found) - &required(operation);
        assert!(more.is_empty(), "{name}: asks for {more:?} now");
    }
}
