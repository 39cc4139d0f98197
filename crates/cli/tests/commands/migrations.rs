//! Upgrades that could harm a program's data, and the commands that inspect it.

use crate::guests::{actor::Guest, relay};
use althing_harness::User;
use serde_json::json;
use std::fs;

/// The relay's migration runs the previous version as a command, so these versions put their number under the key `k`.
const FIRST: &str = "pk1";
const SECOND: &str = "pk2";

/// Writes a package of the program `p`, and returns its path.
fn package(user: &User, version: &str, component: &[u8]) -> String {
    fs::write(user.path("p.wasm"), component).unwrap();
    user.write("p.toml", &format!("name = \"p\"\nversion = \"{version}\"\n"));
    user.path("p.wasm").display().to_string()
}

fn deploy(user: &User, version: &str, component: &[u8]) -> String {
    user.says(&["deploy", &package(user, version, component)])
}

/// Another build of the migrating relay.
fn rebuilt() -> Vec<u8> {
    [relay::migrating(), vec![0, 3, 1, b'v', 2]].concat()
}

#[track_caller]
fn assert_says(text: &str, words: &str) {
    assert!(text.contains(words), "{text}");
}

#[track_caller]
fn assert_migrated_once(user: &User) {
    assert_eq!(user.json(&["program", "keys", "p"])["items"], json!([{"key": "k", "value": "1"}]));
}

#[test]
fn a_late_migration_is_refused_and_the_remedy_runs_it() {
    let user = User::new();
    let _node = user.up();
    deploy(&user, FIRST, &[relay::relay(), vec![0, 3, 1, b'v', 1]].concat());
    deploy(&user, FIRST, &relay::relay());
    assert_says(&deploy(&user, SECOND, &relay::relay()), "no migration ran");
    user.says(&["call", "p", "run", "pk0", "--raw"]);
    let refusal = |component: &[u8]| user.fails(&["deploy", &package(&user, SECOND, component)]).2;
    assert_says(&refusal(&relay::migrating()), "althing rollback p --to pk1");
    user.says(&["rollback", "p", "--to", FIRST]);
    assert_says(&deploy(&user, SECOND, &relay::migrating()), "migrated from pk1 to pk2");
    assert_says(&refusal(&relay::relay()), "may be older code");
    assert_says(&deploy(&user, SECOND, &rebuilt()), "still pk2, so no migration ran");
    assert_says(&user.says(&["programs", "p"]), "pk2, migrated from pk1");
    assert_says(&user.fails(&["rollback", "p", "--to", FIRST]).2, "--as NEW_VERSION");
    assert_says(&user.fails(&["rollback", "p", "--as", "pk3"]).2, "convert the data twice");
    user.says(&["rollback", "p", "--to", FIRST, "--as", "pk3"]);
    assert_eq!(user.json(&["programs", "p"])["data"]["version"], "pk3");
    assert_says(&user.fails(&["rollback", "p", "--to", FIRST, "--as", "pk4"]).2, "runs now");
    assert_migrated_once(&user);
}

#[test]
fn a_contracts_keys_are_paged_and_need_both_grants() {
    let user = User::new();
    let _node = user.up();
    for version in ["pa1", "pb2", "last"] {
        deploy(&user, version, &relay::migrating());
    }
    let second = json!([{"key": "b", "value": "2"}]);
    assert_eq!(user.json(&["program", "keys", "p", "b"])["items"], second);
    let page = |input: serde_json::Value| {
        user.json(&["ops", "call", "query:program.keys.v1", &input.to_string()])
    };
    let first = page(json!({"program": "p", "limit": 1}));
    assert_eq!(page(json!({"program": "p", "after_base64": first["next"]}))["items"], second);
    for keyspace in ["sys", "sys.grant"] {
        assert_eq!(user.fails(&["program", "keys", keyspace]).1, "not-found");
    }
    for (name, held, lacking) in
        [("ann", "sys/log_read", "sys/program_keys"), ("bob", "sys/program_keys", "sys/log_read")]
    {
        let file = user.path(name).display().to_string();
        user.says(&["token", "new", name, "--grant", held, "--grant", "p/*", "--out", &file]);
        let list = ["program", "keys", "p", "--token-file", &file];
        assert_says(&user.fails(&list).2, lacking);
        user.says(&["grant", name, lacking]);
        user.says(&list);
    }
}

#[test]
fn a_dead_letter_shows_the_exception() {
    const EXCEPTION: &str =
        "TypeError: cannot read property price of undefined, in the shopping list";
    let user = User::new();
    let _node = user.up();
    let handle = format!("(call $log '{EXCEPTION}') unreachable");
    deploy(&user, "1", &Guest { handle: &handle, ..Guest::default() }.component());
    user.says(&["actor", "spawn", "a", "p"]);
    user.run(&["actor", "send", "a", "1"]);
    assert_says(&user.says(&["actor", "letters"]), EXCEPTION);
}
