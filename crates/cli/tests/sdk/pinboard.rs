//! Checks the `--web` template's handler on a node. Tests add it to a component that they build anyway.

use althing_harness::User;
use serde_json::{Value, json};
use std::process::Command;

/// What the handler needs at the end of the manifest.
pub(crate) const MANIFEST: &str = r#"
[http]
hooks = ["/pin", "/message"]

[[grants]]
operations = ["query:kv.get.v1", "action:kv.put.v1"]
path = "/apps/pinboard"
reason = "To store the message."
"#;

/// Pins a message through a webhook of `app`, and reads it back.
pub(crate) fn check(user: &User, node_url: &str, app: &str) {
    let input = json!({"app": app, "label": "bell"}).to_string();
    let hook = user.json(&["ops", "call", "action:hook.create.v1", &input]);
    let (_, secret_path) = hook["urls"][0].as_str().unwrap().split_once("/hooks/").unwrap();
    let (prefix, _) = secret_path.rsplit_once('/').unwrap();
    let curl = |path: &str, args: &[&str]| {
        let url = format!("{node_url}/hooks/{prefix}{path}");
        let output = Command::new("curl").args(["-s", "--noproxy", "*", &url]).args(args).output();
        String::from_utf8(output.unwrap().stdout).unwrap()
    };
    for answer in [curl("/pin", &["-d", "text=a+l%C3%B6af"]), curl("/message", &[])] {
        let message = serde_json::from_str::<Value>(&answer).ok();
        assert_eq!(message, Some(json!({"text": "a löaf", "by": "bell"})), "{answer}");
    }
    let refused = curl("/pin", &["-d", "text=", "-w", " %{http_code} %{content_type}"]);
    assert!(refused.ends_with("characters. 400 text/plain; charset=utf-8"), "{refused}");
}
