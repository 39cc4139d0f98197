//! Tests published events, queue lag and extension placement.

use crate::{
    capsules::{Http, HttpClients as _, alone},
    extensions::{Probe, ask},
};
use althing_client::Options;
use althing_harness::{Cluster, Machine};
use althing_operations::Freshness;
use althing_protocol::SecretKey;
use althing_testing::until;
use serde_json::{Value, json};

const PUBLISH: &str = "action:events.publish.v1";
const SUBSCRIBE: &str = "query:events.subscribe.v1";

impl Http {
    fn announce(&self, topic: &str, payload: Value) -> u64 {
        self.call(PUBLISH, json!({"topic": topic, "payload": payload}))["index"].as_u64().unwrap()
    }
}

fn payloads(events: &[Value]) -> Vec<Value> {
    events.iter().filter_map(|event| event.get("payload").cloned()).collect()
}

impl Probe {
    fn instances(&self) -> Vec<Value> {
        self.shown()["instances"].as_array().unwrap().clone()
    }

    /// Returns the ids of the members running the extension.
    fn members(&self) -> Vec<u64> {
        let running = self.instances().into_iter().filter(|it| it["state"] == "running");
        running.map(|instance| instance["member"].as_u64().unwrap()).collect()
    }

    /// Returns the event payloads received by the instance on `member`.
    fn heard_at(&self, member: u64) -> Vec<Value> {
        let input = json!({"name": self.name, "member": member});
        let logs = self.http.call("query:extension.logs.v1", input);
        let lines =
            logs["lines"].as_array().unwrap().iter().filter(|line| line["level"] == "debug");
        let events =
            lines.map(|line| serde_json::from_str(line["text"].as_str().unwrap()).unwrap());
        payloads(&Vec::from_iter(events))
    }

    async fn until_heard_at(&self, member: u64, payload: &str) {
        until(payload, async || self.heard_at(member).last().is_some_and(|it| it == payload)).await;
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn users_and_extensions_receive_only_granted_topics() {
    let mut machine = Machine::new(&[]);
    machine.start().await;
    let http = machine.http();
    let to_answer = json!([{"operations": [PUBLISH], "topics": ["door"], "reason": "To test."}]);
    let steps = [
        ask(PUBLISH, &json!({"topic": "door/echo", "payload": "echo"})),
        ask(PUBLISH, &json!({"topic": "till"})),
    ];
    let manifest =
        json!({"topics": ["door"], "grants": to_answer, "settings": {"door/bell": steps}});
    let ear = http.probe("ear").install(manifest);
    let first = http.announce("doors", json!("beside"));
    let waiting = http.clone();
    let waiting = std::thread::spawn(move || {
        waiting.call(SUBSCRIBE, json!({"topic": "door/echo", "after": first, "wait_ms": 30_000}))
    });
    http.announce("door/bell", json!("ring"));
    let echo = waiting.join().unwrap()["events"][0].take();
    assert_eq!((&echo["payload"], &echo["publisher"]), (&json!("echo"), &json!("extension:ear")));
    machine.user.says(&["events", "publish", "door/key", "\"last\""]);
    ear.until_heard_at(1, "last").await;
    assert_eq!(ear.heard_at(1), ["ring", "last"]);
    assert_eq!(ear.logged("info")[1]["error"]["kind"], "denied");

    let guest = machine.guest(&[]);
    guest.try_call(SUBSCRIBE, json!({"topic": "door"})).refused(403, "node/events_subscribe");
    machine.user.says(&["grant", "any", "node/events_subscribe", "--prefix", "door"]);
    machine.user.says(&[
        "grant",
        "local",
        "node/events_subscribe",
        "--prefix",
        "door/key",
        "--exclusive",
    ]);
    assert_eq!(guest.call(SUBSCRIBE, json!({"topic": "door", "after": 0}))["events"], json!([]));
    machine.user.says(&["grant", "any", "node/events_subscribe|past", "--prefix", "door"]);
    let page = guest.call(SUBSCRIBE, json!({"topic": "door", "after": 0}));
    assert_eq!(payloads(page["events"].as_array().unwrap()), ["ring", "echo"]);
    guest.try_call(SUBSCRIBE, json!({})).refused(403, "node/events_subscribe");
    guest.try_call(PUBLISH, json!({"topic": "door"})).refused(403, "node/events_publish");

    let deep = (0..33).fold(json!(1), |inner, _| json!([inner]));
    for (operation, input, words) in [
        (PUBLISH, json!({"topic": "/door"}), "like orders/new"),
        (PUBLISH, json!({"topic": "a", "payload": "x".repeat(64 << 10)}), "the limit is 65536"),
        (PUBLISH, json!({"topic": "a", "payload": deep}), "33 levels"),
        (SUBSCRIBE, json!({"after": u64::MAX}), "the log ends at entry"),
        (SUBSCRIBE, json!({"wait_ms": 30_001}), "0 to 30000"),
        (SUBSCRIBE, json!({"limit": 1_001}), "1 to 1000"),
    ] {
        http.try_call(operation, input).refused(400, words);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stuck_extension_has_a_bounded_queue_without_blocking_others_or_losing_events() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let needs_gate = [json!({"must": [SUBSCRIBE, {"topic": "gate"}]})];
    let stuck =
        http.probe("stuck").install(json!({"topics": ["n"], "settings": {"n/stop": needs_gate}}));
    let quick = http.probe("quick").install(json!({"topics": ["n"]}));
    let first = http.announce("n/stop", json!("stop"));
    stuck.until_troubled("events_subscribe").await;

    // Publish enough filler events to overflow the queue. Concurrent calls are batched into shared log entries.
    machine.user.says(&["grant", "any", "node/events_publish"]);
    let client = machine.client(&SecretKey::from_seed(&[7; 32]), Options::default()).await;
    let publish = |topic, payload| {
        client.call(PUBLISH, json!({"topic": topic, "payload": payload}), Freshness::Linearizable)
    };
    futures::future::try_join_all((0..50).map(|number| publish("n/a", json!(number))))
        .await
        .unwrap();
    for number in 50..70 {
        publish("n/filler", json!("x".repeat(60 << 10))).await.unwrap();
        publish("n/a", json!(number)).await.unwrap();
    }
    let numbers = |probe: &Probe| -> Vec<Value> {
        // The filler events' log lines were truncated by the host and do not parse.
        let events =
            probe.lines("debug").into_iter().filter_map(|line| serde_json::from_str(&line).ok());
        payloads(&Vec::from_iter(events)).into_iter().filter(Value::is_number).collect()
    };
    until("the quick one has all", async || numbers(&quick).len() == 70).await;
    let lag = stuck.instances()[0]["lag"].take();
    let queued = lag["events"].as_u64().unwrap();
    assert!((51..91).contains(&queued) && lag["entries"].as_u64() > Some(0), "{lag}");
    let shown = machine.user.says(&["extension", "list"]);
    assert!(shown.contains(&format!("{queued} events")), "{shown}");

    let gate = json!({"program": "node", "method": "events_subscribe", "prefix": "gate"});
    stuck.action("grant", json!({"grants": [gate]}));
    until("no lag is left", async || {
        stuck.instances()[0]["lag"] == json!({"events": 0, "entries": 0, "oldest_us": null})
    })
    .await;
    let mut after = json!(first);
    let mut paged = Vec::new();
    while paged.len() < 70 {
        let mut page = http.call(SUBSCRIBE, json!({"topic": "n/a", "after": after, "limit": 7}));
        paged.extend(payloads(page["events"].as_array().unwrap()));
        assert!(std::mem::replace(&mut after, page["next"].take()) != after);
    }
    assert_eq!((numbers(&stuck), numbers(&quick)), (paged.clone(), paged.clone()));
    paged.sort_by_key(Value::as_u64);
    assert_eq!(paged, Vec::from_iter(0..70));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extensions_follow_their_placement_and_one_instance_survives_a_frozen_node() {
    let mut cluster = Cluster::of(1).await;
    for _ in 0..2 {
        cluster.add_as("learner", Machine::new(&["timings.extension_lease_seconds=5"])).await;
    }
    let http = cluster.machines[0].http();
    let label = |id: u64, given: Value| {
        http.call("action:member.set.v1", json!({"id": id, "given": given}))
    };
    let guests =
        |cluster: &Cluster| cluster.machines.iter().map(Machine::guests).collect::<Vec<_>>();

    let all = http.probe("all").install(json!({"topics": ["t"], "placement": "every-node"}));
    until("each member runs it", async || all.members() == [1, 2, 3]).await;
    http.announce("t", json!("for all"));
    for member in 1..=3 {
        all.until_heard_at(member, "for all").await;
    }
    all.try_install(json!({"placement": "every-node", "settings": {"init": ["trap"]}}))
        .refused(422, "is unchanged");
    all.action("disable", json!({}));
    until("no guest is left", async || guests(&cluster) == [0, 0, 0]).await;
    until("each member says so", async || {
        all.instances().iter().all(|it| it["state"] == "disabled")
    })
    .await;
    all.action("remove", json!({}));
    assert_eq!(http.keys("/.althing/nodes/extensions/"), 0);

    let manifest =
        json!({"topics": ["t"], "placement": {"labels": {"gpu": "yes"}}, "single": true});
    let one = http.probe("one").install(manifest);
    one.until_troubled("no member has the labels").await;
    label(2, json!({"gpu": "yes"}));
    until("member 2 runs it", async || one.members() == [2]).await;
    label(3, json!({"gpu": "yes"}));
    assert_eq!(one.action("reload", json!({}))["state"], "running");
    http.announce("t", json!("before"));
    one.until_heard_at(2, "before").await;
    until("one guest lives", async || guests(&cluster) == [0, 1, 0]).await;

    cluster.machines[1].pause();
    http.announce("t", json!("meanwhile"));
    until("member 3 has the lease", async || one.members() == [3]).await;
    one.until_heard_at(3, "meanwhile").await;
    cluster.machines[1].resume();
    until("the frozen node has ended its guest", async || guests(&cluster) == [0, 0, 1]).await;

    label(3, json!({"gpu": "no"}));
    until("member 2 has it back", async || one.members() == [2]).await;
    http.announce("t", json!("after"));
    one.until_heard_at(2, "after").await;
    assert_eq!(one.heard_at(2), ["before", "after"]);
    one.action("disable", json!({}));
    until("the lease is free", async || {
        http.call("query:leases.list.v1", json!({"prefix": "althing/extensions/"}))["leases"]
            == json!([])
    })
    .await;
}
