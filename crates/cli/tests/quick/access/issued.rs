//! Tests issuing and revoking tokens through the node, as the web UI does.

use super::{Home, bearer, request};
use serde_json::{Value, json};
use std::fs;

const ISSUE: &str = "action:token.issue.v1";
const REVOKE: &str = "action:token.revoke.v1";

impl Home {
    /// Calls `operation` with the token in file `name` and returns the response text.
    pub(super) fn asks(&self, name: &str, operation: &str, input: Value) -> String {
        let token = fs::read_to_string(self.user.path(name)).unwrap();
        let line = format!("POST /v1/call/{operation}");
        let headers = bearer(token.trim());
        let input = input.to_string();
        match request(self.host("address"), &line, &headers, input.as_bytes()) {
            Ok(body) => String::from_utf8(body).unwrap(),
            Err(refusal) => refusal,
        }
    }

    /// Issues a token as the owner and saves it in a file named after the token.
    pub(super) fn issue(&self, input: Value) {
        let made = self.call(ISSUE, input);
        self.user.write(made["name"].as_str().unwrap(), made["token"].as_str().unwrap());
    }

    fn has_token(&self, name: &str) -> bool {
        self.json("token list")["tokens"].as_array().unwrap().iter().any(|it| it["name"] == name)
    }
}

#[test]
fn a_node_issued_guest_sees_only_the_current_files_of_one_folder() {
    let home = Home::new();
    for path in ["/photos/kept", "/photos/regret", "/photos2/other"] {
        home.file(path, "bytes");
    }
    home.issue(json!({"name": "gran", "role": "guest", "prefix": "/photos", "ttl_seconds": 600}));
    home.issue(json!({"name": "star", "role": "guest", "prefix": "/photos/*"}));
    home.token("aunt", "--role guest --prefix /photos");
    home.call("action:folder.snapshot.v1", json!({"folder": "/photos", "name": "evening"}));
    home.call("action:capsule.remove.v1", json!({"path": "/photos/regret"}));

    let list = |name, prefix| home.asks(name, "query:capsule.list.v1", json!({"prefix": prefix}));
    assert!(list("gran", "/photos/").contains("/photos/kept"));
    for (name, prefix) in [("gran", "/photos2/"), ("gran", "/"), ("star", "/photos/")] {
        assert!(list(name, prefix).contains("lacks a grant"), "{name} at {prefix}");
    }
    // A guest created on the command line sees the history since its grant.
    for (operation, past) in
        [("query:trash.list.v1", "regret"), ("query:folder.snapshots.v1", "evening")]
    {
        let input = json!({"path": "/photos/"});
        assert!(home.asks("aunt", operation, input.clone()).contains(past), "{operation}");
        assert!(!home.asks("gran", operation, input).contains(past), "{operation}");
    }
    assert!(home.json("access --of gran")["ends_us"].is_u64());

    home.call(REVOKE, json!({"name": "gran"}));
    assert!(!home.has_token("gran"));
    home.waits_for_denial("as gran kv list /photos/");
}

#[test]
fn issued_token_cannot_exceed_the_callers_permissions() {
    let home = Home::new();
    home.issue(json!({"name": "ann", "role": "operator"}));
    home.issue(json!({"name": "ben", "role": "reader"}));
    home.does("private add /home/ann ann; as ann kv put /home/ann/diary dear");
    let link = json!({"name": "link", "role": "guest", "prefix": "/home/ann/"});
    for (name, input, reason) in [
        ("data/callers/local.token", link.clone(), "reserves it for others"),
        ("ben", json!({"name": "link", "role": "operator"}), "sys/role_add"),
        ("ann", json!({"name": "link", "role": "guest"}), "requires a folder"),
        ("ann", json!({"name": "link", "role": "No Role"}), "use 1 to 64"),
        ("ann", json!({"name": "ben", "role": "reader"}), "exists"),
    ] {
        let answer = home.asks(name, ISSUE, input);
        assert!(answer.contains(reason) && !home.has_token("link"), "{answer}");
    }
    assert!(home.asks("ben", REVOKE, json!({"name": "ann"})).contains("lacks a grant"));
    assert!(home.asks("ann", ISSUE, link).contains("althing_"));

    home.call(REVOKE, json!({"name": "ann"}));
    assert!(!home.has_token("ann"));
    home.waits_for_denial("as ben kv get /home/ann/diary");
}
