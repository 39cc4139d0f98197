//! Tests MCP tool visibility, access checks and malformed input. See `crates/features/mcp/tests` for tests with a real
//! client.

use crate::capsules::alone;
use althing_harness::{HTTP_PORT, Machine};
use serde_json::{Value, json};
use std::{fs, process::Command};

const LIST: &str = r#"{"jsonrpc": "2.0", "id": 1, "method": "tools/list"}"#;

/// Creates a token, and returns the path of its file.
fn token(machine: &Machine, name: &str, flags: &[&str]) -> String {
    let file = machine.user.path(name).display().to_string();
    machine.user.says(&[&["token", "new", name, "--out", &file], flags].concat());
    file
}

fn tools(machine: &Machine, token: &str) -> Vec<String> {
    let listed = machine.user.json(&["--token-file", token, "mcp", "tools"]);
    let tools = listed["tools"].as_array().unwrap().iter();
    tools.map(|tool| tool["name"].as_str().unwrap().to_owned()).collect()
}

/// Posts `body` and returns the response body followed by the status code.
fn post(machine: &Machine, headers: &[&str], body: &str) -> String {
    let mut curl = Command::new("curl");
    curl.args(["--silent", "--noproxy", "*", "--max-time", "120", "--write-out", " %{http_code}"]);
    let usual = ["content-type: application/json", "accept: application/json, text/event-stream"];
    curl.args(usual.iter().chain(headers).flat_map(|header| ["--header", header]));
    curl.args(["--data-binary", body]).arg(format!("http://{}:{HTTP_PORT}/mcp", machine.address));
    String::from_utf8(curl.output().unwrap().stdout).unwrap()
}

#[tokio::test]
async fn token_sees_only_enabled_tools_that_its_grants_allow() {
    let machine = alone(&[]).await;
    let user = &machine.user;
    let local = machine.data().join("callers/local.token").display().to_string();
    let has = |token: &str, name: &str| tools(&machine, token).iter().any(|tool| tool == name);
    assert!(has(&local, "kv_put") && has(&local, "vdfs_search"));
    for closed in ["credentials_get", "keys_export", "grant_add", "token_create", "http_request"] {
        assert!(!has(&local, closed), "{closed}");
    }

    let picks = ["kv_*", "house_show", "program_call", "policy_set", "http_request"];
    user.says(&[&["mcp", "pick"], &picks[..]].concat());
    let cases: [(&[&str], &[&str]); 6] = [
        (&["--grant", "sys/put", "--prefix", "/a"], &["kv_put", "kv_txn"]),
        (&["--grant", "sys/get|status", "--prefix", "/a"], &["kv_get"]),
        (&["--role", "reader"], &["house_show", "kv_get", "kv_list"]),
        (&["--grant", "counter/add"], &["program_call"]),
        (&["--grant", "node/http_post"], &["http_request"]),
        // An exclusive grant denies this token access to `/.althing`.
        (&["--grant", "sys/get|put"], &["kv_cas", "kv_get", "kv_put", "kv_txn"]),
    ];
    for (number, (flags, expected)) in cases.into_iter().enumerate() {
        let token = token(&machine, &format!("t{number}"), flags);
        assert_eq!(tools(&machine, &token), expected, "{flags:?}");
    }

    let writer = token(&machine, "writer", &["--role", "writer"]);
    assert_eq!(user.fails(&["--token-file", &writer, "mcp", "pick", "*"]).1, "denied");
    assert!(user.fails(&["mcp", "pick", "kv_gett"]).2.contains("\"kv_gett\": does not exist"));
    assert!(user.fails(&["mcp", "pick", "query:kv.get.v1"]).2.contains("is kv_get"));
    assert!(user.fails(&[&["mcp", "pick"], &["kv_get"; 513][..]].concat()).2.contains("than 512"));
    assert!(has(&local, "policy_set") && !has(&local, "vdfs_search"), "a refusal changes nothing");

    // A corrupt tool selection must not fall back to the default tools.
    user.says(&["kv", "put", "/.althing/mcp/picks", "kv_get"]);
    assert!(user.fails(&["mcp", "tools"]).2.contains("althing mcp pick"));
    user.says(&["mcp", "pick", "--none"]);
    assert!(tools(&machine, &local).is_empty());
}

#[tokio::test]
async fn server_rejects_unauthorised_and_malformed_requests_and_keeps_running() {
    let machine = alone(&[]).await;
    let file = token(&machine, "assistant", &["--role", "reader"]);
    let bearer = format!("authorization: Bearer {}", fs::read_to_string(&file).unwrap().trim());
    let large = machine.user.path("large");
    fs::write(&large, vec![b' '; 16 << 20]).unwrap();
    let large = format!("@{}", large.display());
    let deep = "[".repeat(50_000);
    for (headers, body, status) in [
        (&[][..], LIST, "401"),
        (&["authorization: Bearer wrong"], LIST, "401"),
        (&[&*bearer, "origin: http://page.example"], LIST, "403"),
        (&[&*bearer, "host: page.example"], LIST, "403"),
        (&[&*bearer], "", "400"),
        (&[&*bearer], "<html>", "400"),
        (&[&*bearer], &deep, "400"),
        (&[&*bearer], &large, "413"),
        (&[&*bearer], LIST, "200"),
    ] {
        let answer = post(&machine, headers, body);
        assert!(answer.ends_with(status), "{headers:?} {body:.20}: {answer:.500}");
    }

    let serve = |input: &[u8]| machine.user.run_with(&["--token-file", &file, "mcp"], input);
    let hello = json!({"jsonrpc": "2.0", "id": 0, "method": "initialize", "params": {
        "protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"},
    }});
    let lines =
        [format!("\u{feff}{hello}").into_bytes(), b"\xff{".into(), deep.into(), LIST.into()];
    let ran = serve(&[lines.join(&b"\r\n"[..]), b"\r\n".into()].concat());
    let answers: Vec<Value> =
        ran.out.lines().map(|line| serde_json::from_str(line).unwrap()).collect();
    let listed = answers.iter().find(|answer| answer["id"] == 1);
    assert!(
        ran.code == 0 && listed.is_some_and(|one| one["result"]["tools"].is_array()),
        "{ran:?}"
    );
    let utf16: Vec<u8> = format!("{hello}\r\n").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let ran = serve(&utf16);
    assert!(ran.code == 0 && ran.out.is_empty() && ran.err.contains("JSON in UTF-8"), "{ran:?}");
}

#[tokio::test]
async fn tool_schemas_are_valid_for_strict_clients() {
    fn arrays_have_items(part: &Value) -> bool {
        let is_array = |kind: &Value| *kind == "array";
        let kinds = part["type"].as_array().cloned().unwrap_or_else(|| vec![part["type"].clone()]);
        let mut below = part.as_object().into_iter().flat_map(|fields| fields.values());
        (!kinds.iter().any(is_array) || part.get("items").is_some())
            && below.all(arrays_have_items)
            && part.as_array().into_iter().flatten().all(arrays_have_items)
    }
    let machine = alone(&[]).await;
    machine.user.says(&["mcp", "pick", "*"]);
    let token = fs::read_to_string(machine.data().join("callers/local.token")).unwrap();
    let answer = post(&machine, &[&format!("authorization: Bearer {}", token.trim())], LIST);
    let answer: Value = serde_json::from_str(answer.strip_suffix(" 200").unwrap()).unwrap();
    let tools = answer["result"]["tools"].as_array().unwrap();
    assert!(tools.len() > 100);
    for tool in tools {
        let schema = &tool["inputSchema"];
        assert!(schema["type"] == "object" && schema["properties"].is_object(), "{tool}");
        assert!(["oneOf", "anyOf", "allOf"].iter().all(|key| schema.get(key).is_none()), "{tool}");
        assert!(arrays_have_items(schema), "{tool}");
    }
}
