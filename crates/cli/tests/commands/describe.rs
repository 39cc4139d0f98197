//! Program descriptions, and how the command line uses them.

use althing_harness::{User, package};
use serde_json::{Value, json};
use std::fs;

#[test]
fn a_contract_lists_its_calls_and_queries() {
    let user = User::new();
    let (component, _) = package("counter");
    let file = component.to_str().unwrap();
    let in_file = user.json(&["describe", file]);
    let bytes = fs::read(file).unwrap();
    let source = b"althing:source";
    assert!(!bytes.windows(source.len()).any(|part| part == source), "it stays with its author");
    let _node = user.up();
    user.deploy("counter");
    let described = user.json(&["describe", "counter"]);
    assert_eq!(described["description"], in_file["description"]);
    let call = &described["description"]["calls"][0];
    assert_eq!(
        (&call["name"], &call["args"]["additionalProperties"]),
        (&json!("increment"), &json!(false))
    );
    let by = json!({
        "type": "integer", "minimum": 0, "maximum": u64::MAX,
        "description": "How much; 1 when left out."
    });
    assert_eq!(call["args"]["properties"]["by"], by);

    let said = user.says(&["describe", "counter"]);
    for line in [
        r#"Calls: althing call counter METHOD '{"ARGUMENT": VALUE}'"#,
        "  increment",
        "    Adds `by` to the counter `name`.",
        "      by    integer from 0, optional. How much; 1 when left out.",
        r#"Queries: althing query counter METHOD '{"ARGUMENT": VALUE}'"#,
    ] {
        assert!(said.lines().any(|said| said == line), "{line}\n{said}");
    }
}

#[test]
fn invalid_arguments_are_not_sent() {
    let user = User::new();
    let _node = user.up();
    user.deploy("counter");
    for (args, words) in [
        (&["call", "counter", "value"][..], "`value` is a query: `althing query counter value`"),
        (&["query", "counter", "reset"], "`reset` is a call: `althing call counter reset`"),
        (&["call", "counter", "increment", r#"{"by": -1}"#], "`by`: -1, wants at least 0"),
        (&["call", "counter", "increment", r#"{"buy": 1}"#], "unknown field `buy`"),
        (&["query", "counter", "list", r#"{"limit": "1"}"#], "`limit`: \"1\", wants integer"),
    ] {
        let (code, kind, message) = user.fails(args);
        assert_eq!((code, kind.as_str()), (2, "invalid"));
        assert!(message.contains(words), "{message}");
    }
    // Rust contracts also accept fields as a list, which the schema does not show.
    assert_eq!(user.says(&["call", "counter", "increment", r#"["a", 2]"#]), "2");
}

#[test]
fn arguments_are_not_validated_without_a_description() {
    let user = User::new();
    let _node = user.up();
    // Renaming the section hides the description.
    let (component, _) = package("counter");
    let name = b"althing:description";
    let mut bytes = fs::read(component).unwrap();
    let at = bytes.windows(name.len()).position(|part| part == name).unwrap();
    bytes[at] = b'A';
    fs::write(user.path("old.wasm"), bytes).unwrap();
    user.write("old.toml", "name = \"old\"");
    user.json(&["deploy", user.path("old.wasm").to_str().unwrap()]);
    assert_eq!(user.json(&["describe", "old"])["description"], Value::Null);
    assert!(user.says(&["describe", "old"]).contains("does not describe its calls"));
    let (code, kind, message) = user.fails(&["call", "old", "value"]);
    assert_eq!((code, kind.as_str()), (8, "guest-failed"));
    assert!(message.contains("unknown method `value`"), "{message}");
}

#[test]
fn a_caller_that_cannot_see_programs_can_still_call() {
    let user = User::new();
    let _node = user.up();
    user.deploy("counter");
    let file = user.path("phone.token");
    let file = file.to_str().unwrap();
    let key = user.json(&["token", "new", "phone", "--out", file])["key"].clone();
    user.says(&["grant", &format!("key:{}", key.as_str().unwrap()), "counter/*"]);
    assert_eq!(user.fails(&["--token-file", file, "describe", "counter"]).1, "denied");
    assert_eq!(user.says(&["--token-file", file, "call", "counter", "increment"]), "1");
    let (code, kind, _) = user.fails(&["--token-file", file, "call", "counter", "value"]);
    assert_eq!((code, kind.as_str()), (8, "guest-failed"));
}

#[test]
fn actors_show_their_schemas() {
    let user = User::new();
    let _node = user.up();
    user.deploy("ledger");
    let described = user.json(&["describe", "ledger"]);
    assert_eq!(described["kind"], "actor");
    let own = user.json(&["actor", "describe", "ledger"]);
    assert!(own["description"]["message"].is_object());
    assert_eq!(described["description"], own["description"]);
}
