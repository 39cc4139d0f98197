//! Tests in-order, at-least-once event delivery across errors, restarts, log truncation and leader failure.

use super::write;
use crate::capsules::{HttpClients as _, alone};
use althing_harness::Cluster;
use althing_testing::until;
use serde_json::json;

#[tokio::test]
async fn failed_event_is_retried_and_trapping_event_is_skipped() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let settings =
        json!({"init": [{"log": ["born", 1]}], "/in/trap": ["trap"], "/in/needs": [write("/out")]});
    let ear = http.probe("ear").install(json!({"events": ["/in"], "settings": settings}));
    ["/in/trap", "/in/needs", "/in/last"].iter().for_each(|key| http.touch(key));
    ear.until_troubled("althing extension grant ear sys/put --prefix /out").await;
    assert_eq!((ear.lines("info").len(), &ear.shown()["skipped"]), (4, &json!(1)));
    assert!(http.needs("extension-ear"));
    assert_eq!(ear.heard("start").await.last().unwrap(), "written /in/needs");
    ear.action("grant", json!({"grants": [{"program": "sys", "method": "put", "prefix": "/out"}]}));
    ear.heard("written /in/last").await;
    assert_eq!(http.keys("/out"), 1);

    let to_list = json!({"grants": [{"program": "sys", "method": "list", "prefix": "/in"}]});
    ear.action("revoke", to_list.clone());
    http.touch("/in/unseen");
    ear.until_troubled("sys/list --prefix /in").await;
    ear.action("grant", to_list);
    ear.heard("written /in/unseen").await;
}

#[tokio::test]
async fn log_truncation_triggers_a_resync_event() {
    let mut machine = alone(&["log.keep_bytes=1048576", "data.flush_idle_ms=100"]).await;
    let http = machine.http();
    let ear = http.probe("ear").install(json!({"events": ["/in"]}));
    ear.heard("start").await;
    ear.action("disable", json!({}));
    http.touch("/in/lost");
    let lost = machine.status().await.unwrap()["index"].as_u64();
    until("the log is cut", async || {
        assert_eq!(machine.user.run_with(&["kv", "put", "/filler", "-"], &[b'x'; 900_000]).code, 0);
        machine.status().await.unwrap()["first_kept"].as_u64() > lost
    })
    .await;
    ear.action("enable", json!({}));
    ear.heard("gap").await;
    http.touch("/in/next");
    // Deduplicate, since the log may be truncated twice.
    let mut heard = ear.heard("written /in/next").await;
    heard.dedup();
    assert_eq!(heard, ["start", "gap", "written /in/next"]);

    http.call("action:events.publish.v1", json!({"topic": "kept"}));
    let page = |after| http.call("query:events.subscribe.v1", json!({"after": after}));
    let mut last = page(json!(0));
    assert_eq!(last["gap"], true);
    until("a subscriber gets the events behind the gap", async || {
        let has_it = last["events"][0]["topic"] == "kept";
        last = page(last["next"].take());
        has_it
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn new_leader_resumes_from_the_cursor() {
    let mut cluster = Cluster::of(3).await;
    cluster.running().user.says(&["grant", "any", "sys/put|delete", "--prefix", "/.althing"]);
    let leader = cluster.leader().await;
    let follower = cluster.follower().await;
    let http = cluster.machines[follower].http();
    let settings = json!({"/in/2": [{"must": ["query:kv.get.v1", {"key": "/gate"}]}]});
    let ear = http.probe("ear").install(json!({"events": ["/in"], "settings": settings}));
    assert_eq!(ear.action("reload", json!({}))["state"], "running");
    ["/in/1", "/in/2", "/in/3"].iter().for_each(|key| http.touch(key));
    ear.until_troubled("/gate").await;
    cluster.machines[leader].kill();
    cluster.leader().await;
    cluster.agree_on_leader().await;
    ["/gate", "/in/4"].iter().for_each(|key| http.touch(key));
    let mut heard = ear.heard("written /in/4").await;
    heard.dedup();
    assert_eq!(heard, ["written /in/2", "written /in/3", "written /in/4"]);

    cluster.machines[leader].start().await;
    cluster.agree().await;
    let id = cluster.machines[leader].status().await.unwrap()["member"].to_string();
    until("the first leader leads again", async || {
        cluster.running().user.run(&["transfer-leader", &id]).code == 0
    })
    .await;
    until("only one node runs a guest", async || {
        cluster
            .machines
            .iter()
            .enumerate()
            .all(|(place, machine)| machine.guests() == usize::from(place == leader))
    })
    .await;
}

#[tokio::test]
async fn denied_path_does_not_block_others_and_stale_events_omit_the_entry_id() {
    let machine = alone(&[]).await;
    let http = machine.http();
    let ear = http.probe("ear").install(json!({"events": ["/a", "/b"]}));
    let to_list = |path| json!({"grants": [{"program": "sys", "method": "list", "prefix": path}]});
    ear.try_action("revoke", to_list("/a/part"))
        .refused(409, "and see plain values and metadata there; revoke that wider grant");
    ear.action("revoke", to_list("/a"));
    ear.heard("start").await;
    ear.action("disable", json!({}));
    ["/a/1", "/b/1"].iter().for_each(|key| http.touch(key));
    http.call("action:kv.delete.v1", json!({"key": "/b/1"}));
    ["/b/1", "/b/2"].iter().for_each(|key| http.touch(key));
    ear.action("enable", json!({}));
    assert_eq!(
        ear.heard("written /b/2").await,
        ["start", "start", "written /b/1", "deleted /b/1", "written /b/1", "written /b/2"],
        "{}",
        ear.query("logs")
    );
    let events = ear.logged("debug");
    assert!(events[2]["id"].is_null() && events[4]["id"].is_string());
}
