//! Tests invitations and member management through the CLI.

use althing_harness::User;
use althing_protocol::{JoinToken, SecretKey};
use data_encoding::BASE64;
use prost::Message as _;
use serde_json::{Value, json};

/// Submits a join request with `token`, using a key derived from the seed `n`.
fn join(user: &User, token: &str, n: u8, address: &str) -> Value {
    let token: JoinToken = token.parse().unwrap();
    let join = token.join(&SecretKey::from_seed(&[n; 32]).public(), address, Vec::new());
    let args = BASE64.encode(&join.encode_to_vec());
    let input = json!({"instructions": [
        {"program": "sys", "method": "member_join", "args_base64": args},
    ]});
    user.json(&["ops", "call", "action:instruction.submit.v1", &input.to_string()])
}

fn ids(listed: &Value) -> Vec<u64> {
    let members = listed["members"].as_array().unwrap().iter();
    members.map(|member| member["id"].as_u64().unwrap()).collect()
}

#[test]
fn membership_lifecycle_from_invite_to_removal() {
    let user = User::new();
    let node = user.up();
    // Only `local` may enable the peer listener.
    let token = user.path("inviter.token").display().to_string();
    user.says(&["token", "new", "inviter", "--grant", "*/*", "--out", &token]);
    let (code, kind, message) = user.fails(&["--token-file", &token, "invite"]);
    assert_eq!((code, kind.as_str()), (5, "conflict"));
    assert!(message.contains("config set peers.listen"), "{message}");
    node.interrupt();
    let peers = ["--peers", "127.0.0.1:0", "--advertise", "desktop.lan:4100"];
    let _node = user.up_with(&peers);
    let invited = user.json(&["invite", "--role", "learner", "--ttl", "10m"]);
    let token: JoinToken = invited["token"].as_str().unwrap().parse().unwrap();
    assert_eq!(token.realm.to_string(), user.json(&["status"])["realm"].as_str().unwrap());
    assert_eq!(token.invite().to_string(), invited["invite"].as_str().unwrap());
    let first = &user.json(&["members"])["members"][0];
    let contact = &token.contacts[0];
    let key = first["key"].as_str().unwrap();
    assert_eq!((contact.address.as_str(), &*contact.key.to_string()), ("desktop.lan:4100", key));

    let taken_back = user.says(&["invite"]);
    assert!(taken_back.starts_with("althing join althing-join-1."), "{taken_back}");
    let uninvite = taken_back.rsplit_once("althing uninvite ").unwrap().1;
    assert_eq!(user.json(&["members"])["invites"].as_array().unwrap().len(), 2);
    user.says(&["uninvite", uninvite]);
    assert_eq!(user.fails(&["uninvite", uninvite]).1, "not-found");
    let listed = user.says(&["members"]);
    assert!(listed.contains("desktop.lan:4100") && listed.contains("INVITATION"), "{listed}");
    assert!(!listed.contains(uninvite), "{listed}");
    assert!(listed.contains("arch="), "{listed}");

    // The node dials its new member, so the test holds that port.
    let port = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    join(&user, invited["token"].as_str().unwrap(), 2, &port.local_addr().unwrap().to_string());
    let listed = user.json(&["members"]);
    assert_eq!((ids(&listed), &listed["invites"]), (vec![1, 2], &json!([])));
    assert_eq!(listed["members"][1]["role"], "learner");
    user.says(&["promote", "2", "--priority", "7"]);
    let second = &user.json(&["members"])["members"][1];
    assert_eq!((&second["role"], &second["priority"]), (&json!("voter"), &json!(7)));
    user.says(&["demote", "2"]);
    assert_eq!(user.json(&["members"])["members"][1]["priority"], 7);

    let (code, _, message) = user.fails(&["demote", "1"]);
    assert_eq!((code, message.contains("last voter")), (5, true), "{message}");
    let (code, _, message) = user.fails(&["member", "remove", "1", "--yes"]);
    assert_eq!((code, message.contains("last voter")), (5, true), "{message}");
    assert_eq!(user.json(&["member", "remove", "2", "--dry-run"])["voters_left"], 1);
    assert_eq!(user.fails(&["member", "remove", "2"]).0, 2, "nobody was asked");
    user.says(&["member", "remove", "2", "--yes"]);
    assert_eq!(user.fails(&["member", "remove", "2", "--yes"]).1, "not-found");
    assert_eq!(ids(&user.json(&["members"])), [1]);
    assert_eq!(ids(&user.json(&["members", "--removed"])), [1, 2]);
}

#[test]
fn names_work_wherever_keys_do() {
    let user = User::new();
    let label = "node.labels={name=\"kitchen \u{202e}pi\"}";
    let _node = user.up_with(&["--set", label]);
    let key = user.json(&["token", "new", "phone"])["key"].as_str().unwrap().to_owned();
    user.says(&["grant", "phone", "sys/get", "--prefix", "/photos"]);
    user.says(&["role", "add", "viewer", "phone"]);
    for list in [&["grants"][..], &["role", "list"]] {
        let listed = user.says(list);
        let row = listed.lines().find(|line| line.contains("phone")).unwrap();
        assert!(!listed.contains(&key) && !row.contains("key:"), "{listed}");
    }
    let grants = user.json(&["grants"]);
    let subject = json!(format!("key:{key}"));
    assert!(grants["grants"].as_array().unwrap().iter().any(|grant| grant["subject"] == subject));

    let members = user.says(&["members"]);
    assert!(members.contains("kitchen \u{fffd}pi") && !members.contains('\u{202e}'), "{members}");
    user.says(&["kv", "put", "/photos/\u{1b}[2J", "x"]);
    let last = user.says(&["log", "tail", "-n", "1"]);
    assert!(last.ends_with("  local  put /photos/\u{fffd}[2J"), "{last}");

    // A keystore key takes precedence over a token of the same name.
    let own = user.json(&["key", "new", "phone"])["key"].clone();
    user.says(&["grant", "key:phone", "sys/put"]);
    let grants = user.json(&["grants"]);
    let last = grants["grants"].as_array().unwrap().last().unwrap();
    assert_eq!(last["subject"], format!("key:{}", own.as_str().unwrap()));
    let (code, kind, message) = user.fails(&["grant", "tablet", "sys/get"]);
    assert_eq!((code, kind.as_str()), (3, "not-found"), "{message}");
}

#[test]
fn page_prints_only_the_url() {
    let user = User::new();
    assert_eq!(user.fails(&["page"]).1, "unavailable");
    let (_node, said) = user.up_with(&[]);
    let address = user.says(&["page"]);
    let (page, token) = address.split_once("/#token=").unwrap();
    assert_eq!(page, said["address"]);
    assert!(token.starts_with("althing_") && !token.contains(char::is_whitespace), "{address}");
    assert_eq!(user.json(&["page"]), json!({ "address": address }));
    let file = user.path("phone.token").display().to_string();
    user.says(&["token", "new", "phone", "--out", &file]);
    let other = user.says(&["--token-file", &file, "page"]);
    assert!(other.starts_with(&format!("{page}/#token=")) && other != address, "{other}");
    user.write("no.token", "two words");
    let file = user.path("no.token").display().to_string();
    assert_eq!(user.fails(&["--token-file", &file, "page"]).1, "invalid");
}
