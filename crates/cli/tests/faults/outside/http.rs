//! Tests manifests that request network access, using an extension that sends requests to its own node.

use crate::capsules::{HttpClients as _, alone};
use althing_harness::{HTTP_PORT, Machine};
use serde_json::{Value, json};
use std::net::TcpListener;

const PAGE: &str = include_str!("../../../../../docs/guides/extensions/http.md");
const PROBE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../target/extensions/probe.wasm");

/// Extracts the guide's first `language` code block, substituting the test node's address.
fn block(language: &str, origin: &str) -> String {
    let (_, rest) = PAGE.split_once(&format!("```{language}\n")).unwrap();
    rest.split_once("```").unwrap().0.replace("http://127.0.0.1:3000", origin)
}

/// Reloads the probe, which sends its request on startup, and returns the logged response.
fn answer(machine: &Machine) -> String {
    machine.user.says(&["extension", "reload", "rates"]);
    let logs = machine.http().call("query:extension.logs.v1", json!({"name": "rates"}));
    let line = logs["lines"].as_array().unwrap().iter().rfind(|line| line["level"] == "info");
    line.unwrap()["text"].as_str().unwrap().to_owned()
}

#[tokio::test]
async fn domain_access_is_denied_granted_and_revoked_as_documented() {
    // This proxy never responds, so the test fails if it is used.
    let proxy = TcpListener::bind("127.0.0.1:0").unwrap();
    let mut machine = Machine::new(&[]);
    machine.set_variable("http_proxy", format!("http://{}", proxy.local_addr().unwrap()).as_ref());
    machine.set_variable("no_proxy", "".as_ref());
    machine.set_variable("NO_PROXY", "".as_ref());
    machine.start().await;
    let user = &machine.user;
    let origin = &format!("http://{}:{HTTP_PORT}", machine.address);
    let input = json!({"url": format!("{origin}/healthz")}).to_string();
    let steps = json!([{"ask": ["query:http.request.v1", null, input, 1]}]);
    user.write(
        "rates.toml",
        &format!("name = 'rates'\nsettings.init = '{steps}'\n{}", block("toml", origin)),
    );
    let manifest = user.path("rates.toml").display().to_string();
    let asked = user.run_with(&["extension", "install", PROBE, "--manifest", &manifest], b"n\n");
    let question = asked.err;
    assert!(question.contains(&block("text", origin)), "{question}");

    let denial = format!("althing extension grant rates node/http_get --prefix {origin}\"");
    assert!(answer(&machine).contains(&denial), "{}", answer(&machine));
    assert!(
        user.says(&["extension", "audit", "rates"]).contains("lacks a grant for node/http_get")
    );
    for (command, expected) in block("console", origin).lines().zip([r#""status":200"#, &denial]) {
        user.says(&command.split(' ').skip(2).collect::<Vec<_>>());
        assert!(answer(&machine).contains(expected), "{command}: {}", answer(&machine));
    }
    let (_, _, error) =
        user.fails(&["extension", "grant", "rates", "node/http_get", "--prefix", "A.example/v1"]);
    assert!(error.contains("use the prefix https://a.example/v1"), "{error}");
    let said = user.says(&["extension", "grant", "rates", "node/ai_prompt"]);
    assert!(said.contains("may leave the machine"), "{said}");
}

/// The extension is never activated, so these addresses are never contacted.
#[tokio::test]
async fn manifest_request_produces_grants_for_its_listed_addresses() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let probe = std::fs::read(PROBE).unwrap();
    let stage = |operation: &str, mut request: Value| {
        (request["operations"], request["reason"]) = (json!([operation]), "To test.".into());
        http.put("/.althing/extensions?upload=u&offset=0", &probe).ok();
        let manifest = json!({"name": "x", "grants": [request]});
        let upload = json!({"name": "u", "size": probe.len()});
        http.try_call("action:extension.stage.v1", json!({"manifest": manifest, "upload": upload}))
    };
    let domains = ["POST *.A.example:8443/v1/", "HEAD b.example"];
    for (operation, request, expected) in [
        (
            "action:http.*",
            json!({"allowed_domains": domains, "credentials": ["bank"], "path": "in"}),
            "credential_use bank, http_get https://b.example, http_post https://*.a.example:8443/v1, put /in",
        ),
        ("query:credentials.get.v1", json!({"credentials": ["bank"]}), "credential_get bank"),
        ("action:credentials.*", json!({}), "credential_store ext:x/, credential_use ext:x/"),
        (
            "action:mail.fetch.v1",
            json!({"accounts": ["shop"], "credentials": ["post"], "path": "/in"}),
            "credential_use post, mail_fetch shop, get /in, put /in",
        ),
        ("query:ai.classify_text.v1", json!({}), "ai_labels "),
        ("query:ai.classify_text.v1", json!({"prompts": true}), "ai_labels , ai_prompt "),
        ("action:events.*", json!({"topics": ["orders"]}), "events_publish orders"),
    ] {
        let grants = stage(operation, request).json()["staged"]["requests"][0]["grants"].take();
        let short =
            |grant: &Value| ["method", "prefix"].map(|it| grant[it].as_str().unwrap()).join(" ");
        assert_eq!(
            grants.as_array().unwrap().iter().map(short).collect::<Vec<_>>().join(", "),
            expected
        );
    }
    let widest = stage("*", json!({"path": "/in"})).json()["staged"]["requests"].to_string();
    assert!(
        !["http_", "credential_", "mail_", "ai_", "events_"].iter().any(|it| widest.contains(it)),
        "{widest}"
    );
    for (operation, request, words) in [
        ("query:http.request.v1", json!({}), "add a line like allowed_domains"),
        ("query:http.request.v1", json!({"allowed_domains": ["*"]}), "is not a valid destination"),
        (
            "query:kv.get.v1",
            json!({"path": "/a", "allowed_domains": ["a.example"]}),
            "no operation that uses",
        ),
        ("query:credentials.*", json!({"credentials": ["bank"]}), "no operation that uses"),
        ("action:credentials.connect.v1", json!({}), "no grant can allow"),
        (
            "action:mail.fetch.v1",
            json!({"accounts": [""], "path": "/in"}),
            "add a line like accounts",
        ),
    ] {
        stage(operation, request).refused(400, words);
    }
}
