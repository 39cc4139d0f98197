//! Tests writes under a lease, and their visibility to log consumers.

use althing_harness::{House, User};
use serde_json::{Value, json};

/// Retries a lease expiry test with increasing TTLs, in seconds. `trial` returns `None` if the machine was too slow and
/// the lease expired early.
#[track_caller]
pub(crate) fn with_growing_ttl<T>(trial: impl FnMut(u64) -> Option<T>) -> T {
    [3, 10, 40].into_iter().find_map(trial).expect("the trial failed with each ttl")
}

/// Acquires a one-hour lease on `name` and returns the fence.
fn acquire(house: &House, name: &str) -> u64 {
    let input = json!({"name": name, "ttl_us": 3_600_000_000_u64});
    house.json(&format!("ops call action:leases.acquire.v1 {input}"))["fence"].as_u64().unwrap()
}

fn release(house: &House, name: &str, fence: u64) {
    house.says(&format!(
        "ops call action:leases.release.v1 {}",
        json!({"name": name, "fence": fence})
    ));
}

#[test]
fn former_lease_holder_cannot_write() {
    let house = House::new();
    let old = acquire(&house, "a");
    release(&house, "a", old);
    let new = acquire(&house, "a");
    let txn = r#"txn {"success":[{"put":{"key":"/k","value":"3"}}]}"#;
    for (write, answer) in [
        ("put /k 1", "created"),
        ("put /k 2 --if-value 1", "changed"),
        ("del /k", "deleted"),
        (txn, "success"),
        ("del /k --prefix --yes", "deleted 1 key"),
    ] {
        let write = format!("kv {write} --lease a");
        house.ends(&format!("{write} --fence {old}"), 5, "fence");
        let variables = [("ALTHING_LEASE", "a".to_owned()), ("ALTHING_FENCE", old.to_string())];
        assert_eq!(house.command(&write).envs(variables).output().unwrap().status.code(), Some(5));
        house.ends(&format!("{write} --fence {new}"), 0, answer);
    }
    house.ends(
        r#"ops call action:kv.put.v1 {"key":"/k","value":"","fence":1}"#,
        2,
        "lease: missing",
    );
    house.ends("kv del /k --lease a", 0, "was not there");
    house.ends("--key founder kv put /k 1 --lease a", 5, "another key");
    let althing = house.user.binary.display();
    house.says(&format!("--key founder lock b -- '{althing}' --key founder kv put /k 1 --lease b"));
}

#[test]
fn later_flag_rejects_conditional_leased_puts_and_multi_job_changes() {
    let house = House::new();
    house.says("--key founder outbox flush");
    for (line, excess) in
        [("kv put /k 1 --lease a", "--if-absent"), ("job cancel 1", "2"), ("job retry 1", "2")]
    {
        house.ends(&format!("--key founder --later {line}"), 0, "is waiting in the outbox");
        house.ends(&format!("--key founder --later {line} {excess}"), 2, "leave out --later");
    }
}

#[test]
fn only_keys_bound_to_a_lease_are_deleted_with_it() {
    let house = House::new();
    let fence = acquire(&house, "a");
    for put in ["/k/bound 1", "/k/new 1 --if-absent", "/k/kept 1 --keep", "/k/replaced 1"] {
        house.says(&format!("kv put {put} --lease a"));
    }
    house.ends("kv put /k/new 2 --if-absent --lease a", 5, "condition");
    house.says("kv put /k/replaced 2");
    acquire(&house, "b");
    let page = house.json(r#"ops call query:leases.list.v1 {"limit":1}"#);
    assert_eq!((&page["leases"][0]["fence"], &page["more"]), (&json!(fence), &json!(true)));
    let page = house.json(r#"ops call query:leases.list.v1 {"limit":1,"after":"a"}"#);
    assert_eq!((&page["leases"][0]["name"], &page["more"]), (&json!("b"), &json!(false)));
    release(&house, "a", fence);
    let left = house.json("kv list /k/");
    let left: Vec<_> = left["items"].as_array().unwrap().iter().map(|item| &item["key"]).collect();
    assert_eq!(left, ["/k/kept", "/k/replaced"]);
}

#[test]
fn key_deleted_by_a_tick_is_seen_by_watch_light_observer_and_log() {
    // A node must listen for other machines before it can invite an observer.
    let mut house = House::new();
    house.down();
    let mut member =
        house.user.start(&["up", "--listen", "0.0.0.0:0", "--set", "http.names=127.0.0.1"]);
    member.line();
    house.soon("invite --role observer", "\n");
    let hub = User::new();
    let token = house.says("invite --role observer");
    let mut node = hub.start(&[
        "observe",
        token.trim(),
        "--listen",
        "127.0.0.1:0",
        "--light",
        "--prefix",
        "/k",
    ]);
    node.line();
    house.says("kv put /k 0");
    assert_eq!(hub.says(&["kv", "get", "/k"]), "0");
    let put = with_growing_ttl(|seconds| {
        let input = json!({"name": "a", "ttl_us": seconds * 1_000_000});
        house.says(&format!("ops call action:leases.acquire.v1 {input}"));
        let ran = house.run("--json kv put /k 1 --lease a");
        (ran.code != 5).then(|| ran.out.parse::<Value>().unwrap()["modify"].to_string())
    });
    let mut watch = house.user.start(&["kv", "watch", "/k", "--from", &put]);
    house.soon("leases", "no leases");
    assert_eq!(hub.fails(&["kv", "get", "/k"]).1, "not-found");
    assert_eq!(watch.line()["value"], "1");
    let gone = watch.line();
    assert_eq!(gone["deleted"], true);
    house.ends("log tail", 0, "put /k under the lease a");
    house.ends("log tail", 0, "tick  deleted /k, ended the lease a");
    house.ends(&format!("explain {}", gone["modify"]), 0, "leases.key_deleted");
}
