//! Multi-node tests using real processes, each with its own home directory.

use althing_harness::{Ran, Running, User, until};
use althing_protocol::JoinToken;
use serde_json::{Value, json};
use std::{
    io::{Read as _, Write as _},
    net::TcpStream,
};

const PEERS: [&str; 2] = ["--peers", "127.0.0.1:0"];

/// Starts the first node of a realm, listening for peers.
fn found() -> (User, Running) {
    let machine = User::new();
    let (node, said) = machine.up_with(&PEERS);
    assert!(said["peers"].as_str().unwrap().starts_with("127.0.0.1:"), "{said}");
    (machine, node)
}

fn invite(machine: &User, args: &[&str]) -> String {
    machine.json(&[&["invite"], args].concat())["token"].as_str().unwrap().to_owned()
}

/// Builds `join` arguments that use free ports.
fn joining<'a>(token: &'a str, args: &[&'a str]) -> Vec<&'a str> {
    [&["join", token, "--listen", "127.0.0.1:0"], &PEERS[..], args].concat()
}

/// Joins a new machine and grants it full permissions.
fn join(first: &User, member: u64) -> (User, Running) {
    let machine = User::new();
    // Save the entire output, as a shell redirect would.
    machine.write("token", &first.says(&["invite"]));
    let file = format!("@{}", machine.path("token").display());
    let mut node = machine.start(&joining(&file, &[]));
    let said = node.line();
    assert_eq!(said["member"], json!(member), "{said}");

    // A machine needs no grant for its own node's status.
    assert_eq!(machine.json(&["status"])["member"], json!(member));
    let (code, _, message) = machine.fails(&["kv", "put", "/early", "1"]);
    assert_eq!((code, message.contains("althing grant key:")), (4, true), "{message}");
    let denied = machine.run(&["kv", "put", "/early", "1"]);
    assert!(denied.err.contains("ALTHING_TOKEN_FILE"), "{denied:?}");
    let local = format!("key:{}", said["local"].as_str().unwrap());
    assert!(said["grant"].as_str().unwrap().contains(&local), "{said}");
    first.says(&["grant", &local, "*/*"]);
    (machine, node)
}

/// Returns each member's id and live state.
fn now(machine: &User) -> Vec<(u64, String)> {
    let listed = machine.json(&["members"]);
    let members = listed["members"].as_array().unwrap().iter();
    let now = |member: &Value| {
        (member["id"].as_u64().unwrap(), member["live"]["is"].as_str().unwrap().to_owned())
    };
    members.map(now).collect()
}

fn until_they_vote(machine: &User, count: usize) {
    until("all vote", || {
        let now = now(machine);
        let vote = now.iter().all(|(_, is)| is == "voter" || is == "leader");
        (now.len() == count && vote).then_some(())
    });
}

fn get(machine: &User, key: &str) -> String {
    machine.says(&["kv", "get", key])
}

#[test]
fn a_token_is_accepted_and_revoked_on_every_node() {
    let (one, node_one) = found();
    let (two, _node_two) = join(&one, 2);
    let file = one.path("phone.token");
    let file = file.to_str().unwrap();
    let may = ["--grant", "sys/get|put", "--prefix", "/phone"];
    one.says(&[&["token", "new", "phone", "--out", file], &may[..]].concat());
    let address = |machine: &User| {
        let page = machine.json(&["page"])["address"].as_str().unwrap().to_owned();
        page.split_once("/#").unwrap().0.to_owned()
    };
    let phone = User::new();
    for (n, node) in [&one, &two].into_iter().enumerate() {
        let at = ["--url", &address(node), "--token-file", file];
        phone.says(&[&at[..], &["kv", "put", &format!("/phone/{n}"), "1"]].concat());
        let (code, _, message) = phone.fails(&[&at[..], &["kv", "put", "/lamp", "1"]].concat());
        assert_eq!((code, message.contains("lacks a grant")), (4, true), "{message}");
    }
    // The token's name and expiry are replicated too.
    let tokens = two.json(&["token", "list"])["tokens"].to_string();
    assert!(tokens.contains("phone"), "{tokens}");
    two.says(&["token", "revoke", "phone"]);
    for node in [&one, &two] {
        let at = ["--url", &address(node), "--token-file", file];
        until("the token has ended", || {
            let (_, kind, message) = phone.fails(&[&at[..], &["kv", "get", "/phone/0"]].concat());
            (kind == "denied" && message.contains("is not valid here")).then_some(())
        });
    }
    drop(node_one);
}

#[test]
fn three_node_cluster_survives_failure_restart_and_departures() {
    let (one, node_one) = found();
    let (two, _node_two) = join(&one, 2);
    let (three, node_three) = join(&one, 3);
    until_they_vote(&one, 3);
    for (n, writer) in [&one, &two, &three].into_iter().enumerate() {
        let key = format!("/from/{n}");
        let value = n.to_string();
        writer.says(&["kv", "put", &key, &value]);
        for reader in [&one, &two, &three] {
            assert_eq!(get(reader, &key), value);
        }
    }
    let labels = &three.json(&["members"])["members"][0]["labels"];
    assert_eq!(labels["arch"], std::env::consts::ARCH);

    // Kill one node. The others keep working and report the failure.
    drop(node_one);
    two.says(&["kv", "put", "/without", "one"]);
    assert_eq!(get(&three, "/without"), "one");
    until("the silence of member 1", || {
        let listed = three.json(&["members"]);
        let silent_ms = listed["members"][0]["live"]["heard_ms_ago"].as_u64().unwrap_or(u64::MAX);
        (listed["leader"] != 1 && silent_ms > 3_000).then_some(())
    });
    // The current leader only began polling after that member died.
    until("words about the silence of member 1", || {
        let house = three.json(&["status"])["house"].clone();
        (house["needs"][0]["id"] == "member-1-away").then(|| {
            assert_eq!((&house["answering"], &house["spare"]), (&json!(2), &json!(0)), "{house}");
            assert_eq!(house["sentence"], "One thing needs you.");
        })
    });
    let listed = three.says(&["members"]);
    let dead = listed.lines().nth(1).unwrap();
    assert!(dead.starts_with('1') && dead.contains("silent for "), "{listed}");
    assert!(three.says(&["status"]).contains("Try: althing status --without 1"));
    let (code, _, message) = two.fails(&["demote", "3"]);
    assert_eq!((code, message.contains("are not responding: 1")), (5, true), "{message}");

    // The killed node restarts on a different port and catches up.
    let (node_one, _) = one.up_with(&PEERS);
    assert_eq!(get(&one, "/without"), "one");
    until_they_vote(&one, 3);
    let led = until("a level member 1", || {
        let ran = two.run(&["transfer-leader", "1", "--json"]);
        (ran.code == 0).then(|| serde_json::from_str::<Value>(&ran.out).unwrap())
    });
    assert_eq!(led, json!({"leader": 1}));
    assert_eq!(one.json(&["status"])["leads"], true);
    assert_eq!(two.json(&["status"])["leader"], 1);

    // One member leaves permanently.
    assert_eq!(three.json(&["leave", "--dry-run"])["voters_left"], 2);
    assert_eq!(three.fails(&["leave"]).0, 2, "nobody was asked");
    assert_eq!(three.json(&["leave", "--yes"])["member"], 3);
    node_three.end();
    until_they_vote(&one, 2);
    let again = three.run(&["up", "--listen", "127.0.0.1:0"]);
    let words = "conflict: this node is no longer a member (it was member 3 until entry";
    assert_eq!((again.code, again.err.contains(words)), (5, true), "{again:?}");
    two.says(&["kv", "put", "/after", "three"]);
    assert_eq!(get(&one, "/after"), "three");

    // The leader leaves too. The last member stays.
    one.says(&["leave", "--yes"]);
    node_one.end();
    two.says(&["kv", "put", "/after", "one"]);
    assert_eq!(now(&two), [(2, "leader".to_owned())]);
    let (code, _, message) = two.fails(&["leave", "--yes"]);
    assert_eq!((code, message.contains("last voter")), (5, true), "{message}");
    assert_eq!(get(&two, "/after"), "one");
}

/// Whether a node passes a load balancer's readiness check.
fn is_ready(said: &Value) -> bool {
    let address = said["address"].as_str().unwrap().strip_prefix("http://").unwrap();
    let mut stream = TcpStream::connect(address).unwrap();
    write!(stream, "GET /readyz HTTP/1.1\r\nhost: {address}\r\nconnection: close\r\n\r\n").unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.starts_with("HTTP/1.1 200")
}

#[test]
fn node_reports_missing_quorum() {
    let one = User::new();
    let (_node_one, said) = one.up_with(&PEERS);
    let (two, node_two) = join(&one, 2);
    one.says(&["promote", "2"]);
    until_they_vote(&one, 2);
    assert!(is_ready(&said));
    drop(node_two);
    until("one to miss the other", || (!is_ready(&said)).then_some(()));
    let waits_for = one.json(&["status"])["waits_for"].clone();
    assert_eq!(waits_for, "a leader; too few voters can reach each other");
    let listed = one.json(&["members"]);
    assert!(listed["leader"].is_null() && listed["unsettled"].is_string(), "{listed}");
    assert_eq!(listed["members"].as_array().unwrap().len(), 2);

    let (_node_two, said_two) = two.up_with(&PEERS);
    until("both to be ready", || (is_ready(&said) && is_ready(&said_two)).then_some(()));
    two.says(&["kv", "put", "/together", "again"]);
    assert_eq!(get(&one, "/together"), "again");
}

/// Tries a join that must fail and leave nothing behind. Returns the exit code and the message.
fn refused(machine: &User, token: &str) -> (i32, String) {
    let (code, _, message) = machine.fails(&joining(token, &["--exit"]));
    assert!(!machine.path("data").exists(), "{message}");
    (code, message)
}

#[test]
fn invalid_join_tokens_are_rejected() {
    let (one, _node) = found();
    let stranger = User::new();
    let is_refused = |token: &str, code: i32, words: &str| {
        let (found, message) = refused(&stranger, token);
        assert_eq!((found, message.contains(words)), (code, true), "{words}: {message}");
    };
    // Join as a learner, with the token on stdin. The same machine may repeat the join.
    let token = invite(&one, &["--role", "learner"]);
    let learner = User::new();
    for _ in 0..2 {
        let ran = learner.run_with(&joining("-", &["--exit", "--json"]), token.as_bytes());
        let said: Value = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"));
        assert_eq!((ran.code, &said["member"]), (0, &json!(2)), "{ran:?}");
    }
    is_refused(&token, 5, "member 2 joined with it");
    // A removed member's key can never rejoin.
    one.says(&["member", "remove", "2", "--yes"]);
    let ran = learner.run(&joining(&invite(&one, &[]), &["--exit"]));
    assert_eq!((ran.code, ran.err.contains("was member 2 until")), (4, true), "{ran:?}");
    let garbled = format!("{}{}", &token[..token.len() - 9], "AAAAAAAAA");
    is_refused(&garbled, 2, "its checksum does not match");
    is_refused(&token[..60], 2, "is truncated");
    is_refused("hello", 2, "does not begin with althing-join-1.");
    assert!(!learner.says(&["up", "--help"]).contains(&token));

    // Another realm's token, sent to this realm, or used with this realm's directory.
    let (other, _other_node) = found();
    let mut foreign: JoinToken = invite(&other, &[]).parse().unwrap();
    let own: JoinToken = token.parse().unwrap();
    let (code, _, message) = learner.fails(&joining(&foreign.text(), &["--exit"]));
    assert_eq!((code, message.contains("the token is for realm")), (5, true), "{message}");
    foreign.contacts.clone_from(&own.contacts);
    is_refused(&foreign.text(), 3, "is not on this node, which has realm");

    // The token expects a different key at this address.
    let mut moved: JoinToken = invite(&one, &[]).parse().unwrap();
    moved.contacts[0].key = moved.invite();
    let ran: Ran = stranger.run(&joining(&moved.text(), &["--exit"]));
    assert_eq!((ran.code, ran.err.contains("has the key")), (9, true), "{ran:?}");

    // A failed attempt keeps the machine's key, and the next attempt reuses it.
    let expiring = invite(&one, &["--ttl", "1s"]);
    let log_us = || one.json(&["status"])["clock_us"].as_u64().unwrap();
    let expires_us = log_us() + 1_000_000;
    until("the invitation's end", || (log_us() > expires_us).then_some(()));
    let (code, _, message) = stranger.fails(&joining(&expiring, &["--exit"]));
    assert_eq!((code, message.contains("has expired")), (4, true), "{message}");
    assert_eq!(now(&one).len(), 1, "the learner has left, and nobody came in");
}

#[test]
fn founder_key_can_grant_from_a_machine_without_grants() {
    let ((first, _first), second) = (found(), User::new());
    let mut node = second.start(&joining(&invite(&first, &[]), &[]));
    let local = format!("key:{}", node.line()["local"].as_str().unwrap());
    assert!(second.run(&["members"]).err.contains("--key founder"));

    let data = second.path("data");
    first.says(&["--data", data.to_str().unwrap(), "--key", "founder", "grant", &local, "*/*"]);
    second.says(&["kv", "put", "/a", "1"]);
}
