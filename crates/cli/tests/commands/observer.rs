//! An observer hub, which reads a realm over HTTPS from any available member.

use althing_harness::{Running, User, until};
use althing_protocol::AccessToken;
use serde_json::Value;
use std::fs;

/// Flags that make a node accept remote connections.
const REMOTE_FLAGS: [&str; 6] =
    ["--listen", "0.0.0.0:0", "--peers", "127.0.0.1:0", "--set", "http.names=127.0.0.1"];

/// A child process that is expected to exit on its own. Killed on drop in case the test fails first.
struct KillOnDrop(std::process::Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        drop(self.0.kill().and_then(|()| self.0.wait()));
    }
}

fn start(machine: &User, args: &[&str]) -> Running {
    let mut node = machine.start(args);
    node.line();
    node
}

fn founder(settings: &[&str]) -> (User, Running) {
    let machine = User::new();
    let node = start(&machine, &[&["up"], &REMOTE_FLAGS[..], settings].concat());
    (machine, node)
}

/// Creates an observer invitation and returns the printed output.
fn invite(member: &User) -> String {
    member.says(&["invite", "--role", "observer"])
}

/// Starts an observer.
fn hub(invitation: &str) -> (User, Running) {
    hub_with(invitation, &[])
}

fn hub_with(invitation: &str, args: &[&str]) -> (User, Running) {
    let hub = User::new();
    hub.write("token", invitation);
    let token = format!("@{}", hub.path("token").display());
    let node = start(&hub, &[&["observe", &token, "--listen", "127.0.0.1:0"], args].concat());
    (hub, node)
}

fn get(machine: &User, key: &str) -> String {
    machine.says(&["kv", "get", key])
}

fn house(hub: &User) -> Value {
    hub.json(&["status"])["house"].clone()
}

#[test]
fn an_observer_keeps_reading_when_the_leader_dies() {
    let (one, _node_one) = founder(&["--set", "timings.handover_seconds=1"]);
    let members = [2, 3].map(|_| {
        let machine = User::new();
        let token = one.json(&["invite"])["token"].as_str().unwrap().to_owned();
        let node = start(&machine, &[&["join", &token], &REMOTE_FLAGS[..]].concat());
        (machine, node)
    });
    let [(_two, node_two), _three] = members;
    one.says(&["promote", "2", "--priority", "200"]);
    until("the voter of the highest priority leads", || {
        (one.json(&["status"])["leader"] == 2).then_some(())
    });
    one.says(&["kv", "put", "/lamp", "on"]);
    let (hub, _hub_node) = hub(&invite(&one));
    assert_eq!(get(&hub, "/lamp"), "on");
    let (code, _, message) = hub.fails(&["kv", "put", "/lamp", "off"]);
    assert!(code == 5 && message.contains("only an observer"), "{message}");

    drop(node_two);
    one.says(&["kv", "put", "/lamp", "off"]);
    // No acknowledged write is missed, whichever member the hub now uses.
    assert_eq!(get(&hub, "/lamp"), "off");
    let index = one.json(&["kv", "get", "/lamp"])["modify"].as_u64().unwrap();
    until("two of three voters vouch", || {
        let house = house(&hub);
        let is_away = house["machines"][1]["state"] == "away";
        (is_away && house["reads"]["vouched_to"].as_u64()? >= index).then_some(())
    });

    one.says(&["token", "revoke", "observer"]);
    until("it says that nobody answers", || {
        house(&hub)["needs"]
            .to_string()
            .contains("No machine of the realm is responding")
            .then_some(())
    });
    assert_eq!(hub.says(&["kv", "get", "/lamp", "--read", "local"]), "off");
}

#[test]
fn an_observer_starts_from_the_state_if_the_log_was_truncated() {
    let cut = ["log.keep_bytes=1", "data.flush_idle_ms=100"];
    let cut: Vec<_> = cut.iter().flat_map(|setting| ["--set", setting]).collect();
    let (one, _node) = founder(&cut);
    one.deploy("counter");
    one.says(&["call", "counter", "increment", "{\"by\": 3}"]);
    let large = "x".repeat(60_000);
    until("the log is cut", || {
        one.says(&["kv", "put", "/large", &large]);
        (one.json(&["status"])["first_kept"].as_u64()? > 5).then_some(())
    });
    let (hub, node) = hub(&invite(&one));
    assert_eq!(get(&hub, "/large"), large);
    // The observer has also fetched the program.
    let value = |machine: &User| machine.says(&["query", "counter", "value"]);
    assert_eq!(value(&hub), value(&one));
    one.says(&["call", "counter", "increment", "{\"by\": 1}"]);
    assert_eq!(value(&hub), value(&one));

    // After a restart, the observer resumes without being given the token again.
    node.interrupt();
    one.says(&["kv", "put", "/later", "1"]);
    let _node = start(&hub, &["up", "--listen", "127.0.0.1:0"]);
    assert_eq!(get(&hub, "/later"), "1");
}

#[test]
fn a_light_observer_keeps_only_the_requested_keys() {
    let cut = ["--set", "log.keep_bytes=1", "--set", "data.flush_idle_ms=100"];
    let (one, _node) = founder(&cut);
    one.deploy("counter");
    for (key, value) in [("/kept/early", "1"), ("/kept/gone", "1"), ("/other", "1")] {
        one.says(&["kv", "put", key, value]);
    }
    let large = "x".repeat(60_000);
    until("the log is cut", || {
        one.says(&["kv", "put", "/large", &large]);
        (one.json(&["status"])["first_kept"].as_u64()? > 10).then_some(())
    });
    let (hub, node) = hub_with(&invite(&one), &["--light", "--prefix", "/kept"]);
    one.says(&["kv", "put", "/kept/late", "2"]);
    one.says(&["kv", "del", "/kept/gone"]);
    one.says(&["call", "counter", "increment", "{\"by\": 3}"]);
    for hub_has in [("/kept/late", "2"), ("/kept/early", "1")] {
        assert_eq!(get(&hub, hub_has.0), hub_has.1);
    }
    assert_eq!(hub.fails(&["kv", "get", "/kept/gone"]).1, "not-found");
    let (_, kind, message) = hub.fails(&["kv", "get", "/other"]);
    assert!(kind == "conflict" && message.contains("/kept"), "{message}");
    assert_eq!(hub.fails(&["query", "counter", "value"]).1, "conflict");
    assert_eq!(one.run_with(&["file", "put", "-", "/kept/file"], b"abc").code, 0);
    assert!(hub.fails(&["file", "list", "/kept/"]).2.contains("an observer has none"));
    assert_eq!(hub.json(&["kv", "get", "/kept/file"])["capsule_bytes"], 3);
    let index = one.json(&["status"])["index"].as_u64().unwrap();
    until("the voter vouches", || {
        (house(&hub)["reads"]["vouched_to"].as_u64()? >= index).then_some(())
    });

    node.interrupt();
    one.says(&["kv", "put", "/kept/late", "3"]);
    let _node = start(&hub, &["up", "--listen", "127.0.0.1:0"]);
    assert_eq!(get(&hub, "/kept/late"), "3");
}

/// The only voter reverts to an older copy of its disk, and writes different entries.
#[test]
fn an_observer_stops_when_the_log_forks() {
    let (one, node) = founder(&[]);
    one.says(&["kv", "put", "/a", "1"]);
    let invitation = invite(&one);
    let address = one.json(&["page"])["address"].as_str().unwrap().to_owned();
    let port = address.split(['/', '#', ':']).find_map(|part| part.parse::<u16>().ok()).unwrap();
    node.interrupt();
    let data = one.path("data");
    let copy = one.path("copy");
    let copied = std::process::Command::new("cp").arg("-a").args([&data, &copy]).status().unwrap();
    assert!(copied.success());
    let listen = format!("0.0.0.0:{port}");
    let up = ["up", "--listen", &listen, "--peers", "127.0.0.1:0", "--set", "http.names=127.0.0.1"];

    let node = start(&one, &up);
    one.says(&["kv", "put", "/b", "2"]);
    let hub = User::new();
    let mut hub_node = {
        let mut observe =
            hub.command(&["observe", &invitation, "--listen", "127.0.0.1:0", "--json"]);
        KillOnDrop(observe.stderr(fs::File::create(hub.path("said")).unwrap()).spawn().unwrap())
    };
    until("it reads along", || (hub.run(&["kv", "get", "/b"]).out.trim_end() == "2").then_some(()));
    node.interrupt();
    fs::remove_dir_all(&data).unwrap();
    fs::rename(&copy, &data).unwrap();
    let _node = start(&one, &up);
    for n in 0..20 {
        one.says(&["kv", "put", "/b", &n.to_string()]);
    }
    // The observer exits within a second of detecting the fork, so its status cannot be queried reliably.
    assert_eq!(until("it ends", || hub_node.0.try_wait().unwrap()).code(), Some(9));
    let said = fs::read_to_string(hub.path("said")).unwrap();
    assert!(said.contains("realm: stopped: what this node read"), "{said}");
}

#[test]
fn an_observer_shows_a_guest_no_file_names() {
    let (one, _node) = founder(&[]);
    one.write("file", "text");
    one.says(&["file", "put", one.path("file").to_str().unwrap(), "/photos/a"]);
    let token = one.path("guest").display().to_string();
    one.says(&["token", "new", "gran", "--role", "guest", "--prefix", "/photos", "--out", &token]);
    let (hub, _hub_node) = hub(&invite(&one));
    assert!(hub.says(&["kv", "list", "/photos/"]).contains("/photos/a"));
    // Without the members' addresses, the command asks the local node.
    let token: AccessToken = fs::read_to_string(&token).unwrap().trim().parse().unwrap();
    hub.write("guest", token.secret());
    let file = hub.path("guest").display().to_string();
    let (code, _, message) = hub.fails(&["--token-file", &file, "kv", "list", "/photos/"]);
    assert!(code == 4 && message.contains("sys/list"), "{message}");
}
