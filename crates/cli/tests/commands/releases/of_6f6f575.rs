//! The archives of 6f6f575, which could not take backups yet. `expected/` has that release's output for its data.

use super::archive::{pinned, read_json, unpacked, wait_for_switch};
use althing_harness::{User, until, words};
use althing_protocol::SEMANTICS;
use serde_json::{Value, json};
use std::fs;

const ARCHIVE: &str = "6f6f575/data.tar.gz";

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

fn command_for_missing_grants(user: &User) -> Option<String> {
    let house = user.json(&["ops", "call", "query:house.show.v1"]);
    let mut problems = house["needs"].as_array().unwrap().iter();
    let problem = problems.find(|problem| problem["id"] == "grants-missing")?;
    Some(problem["command"].as_str().unwrap().to_owned())
}

#[test]
fn data_opens_whole() {
    let user = unpacked(ARCHIVE);
    let node = user.up();
    wait_for_switch(&user);
    for (name, args) in [
        ("kv.json", &["kv", "list"][..]),
        ("grants.json", &["grants"]),
        ("programs.json", &["programs"]),
        ("tags.txt", &["query", "tagger", "tags"]),
        ("counter.txt", &["query", "counter", "value"]),
    ] {
        let now = user.json(args);
        let then = read_json(&user, &format!("expected/{name}"));
        let now = now.get("output").filter(|_| args[0] == "query").unwrap_or(&now);
        assert_eq!(*now, then, "{name}");
    }
    // The bank's hourly timer is overdue, and adds a step at any moment.
    let then = read_json(&user, "expected/history.json")["steps"].take();
    let history = until("the timer fires", || {
        let steps = user.json(&["actor", "history", "bank"])["steps"].take();
        (steps != then).then_some(steps)
    });
    assert_eq!(history.as_array().unwrap().split_last().unwrap().1, then.as_array().unwrap());
    let bank = user.json(&["actor", "state", "bank", "--step", "6"]);
    assert_eq!(bank["state"], read_json(&user, "expected/bank.json")["state"]);
    // Replaying the log from genesis must reproduce the chains computed by the released version.
    verify(&user);

    user.json(&["kv", "put", "/written/later", "1"]);
    user.json(&["call", "counter", "increment"]);
    assert_eq!(user.json(&["query", "counter", "value"])["output"], 6);
    drop(node);
    let node = user.up();
    runs_a_job(&user);
    user.json(&["call", "counter", "increment"]);
    node.interrupt();
    let _node = user.up();
    assert_eq!(user.says(&["kv", "get", "/written/later"]), "1");
    assert_eq!(user.json(&["query", "counter", "value"])["output"], 7);
    verify(&user);
}

#[test]
fn packages_that_need_newer_semantics_do_not_prevent_the_switch() {
    let user = unpacked(ARCHIVE);
    let packages = user.path("packages");
    fs::create_dir(&packages).unwrap();
    for guest in ["placement", "relay", "wc"] {
        let (component, manifest) = althing_harness::package(guest);
        fs::copy(component, packages.join(format!("{guest}.wasm"))).unwrap();
        fs::copy(manifest, packages.join(format!("{guest}.toml"))).unwrap();
    }
    let flags = ["--packages", packages.to_str().unwrap()];
    // This start skips the packages whose turn comes before the switch.
    let (node, _) = user.up_with(&flags);
    wait_for_switch(&user);
    node.interrupt();
    let (_node, said) = user.up_with(&flags);
    assert_eq!(said["packages"], json!(["placement", "relay", "wc"]));
}

#[test]
fn files_and_extensions_work_after_the_suggested_grants() {
    let user = unpacked(ARCHIVE);
    let _node = user.up();
    wait_for_switch(&user);
    let put = || user.run_with(&["file", "put", "-", "/letter"], b"abc");
    let refused = put();
    assert!(refused.code != 0 && refused.err.contains("althing status"), "{refused:?}");
    let commands = command_for_missing_grants(&user).unwrap();
    for command in commands.split(" && ") {
        user.says(&words(command.strip_prefix("althing ").unwrap()));
    }
    until("the problem ends", || command_for_missing_grants(&user).is_none().then_some(()));
    assert_eq!(put().err, "");
    assert_eq!(user.says(&["file", "get", "/letter"]), "abc");
    let receipts = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/extensions/receipts.wasm");
    user.says(&["extension", "install", receipts, "--grant", "all"]);
    let report = ["file", "get", "/reports/receipts/totals.json"];
    until("the extension writes", || (user.run(&report).code == 0).then_some(()));
}

/// The fixture's programs use names that a later version might reserve.
#[test]
fn programs_keep_their_names_after_the_switch() {
    let user = unpacked("6f6f575/taken-names.tar.gz");
    fs::rename(user.path("release"), user.path("data")).unwrap();
    let then: Value =
        serde_json::from_slice(&fs::read(pinned("6f6f575/taken-names.json")).unwrap()).unwrap();
    let node = user.up();
    wait_for_switch(&user);
    assert_eq!(user.json(&["status"])["realm"], then["realm"]);
    assert!(Some(verify(&user)) >= then["index"].as_u64());
    let programs = user.json(&["programs"]);
    let programs = programs["programs"].as_array().unwrap();
    assert!(!programs.is_empty());
    assert!(programs.iter().all(|program| program["active"].is_object()), "{programs:?}");

    // Each of the three programs is a counter, which the release left at 2.
    let mut count = 2;
    let mut writes = || {
        count += 1;
        for program in ["jobs", "readings", "capsules"] {
            user.json(&["call", program, "increment"]);
            assert_eq!(user.json(&["query", program, "value"])["output"], count, "{program}");
        }
        assert_eq!(user.json(&["status"])["semantics"], SEMANTICS);
        verify(&user);
    };
    runs_a_job(&user);
    writes();
    // After kill -9, the node runs its last entries again.
    drop(node);
    let node = user.up();
    writes();
    // After a clean stop, the node reads the semantics version from its state file.
    node.interrupt();
    let _node = user.up();
    writes();
}
