//! Tests the dashboard's live stream and the cluster status it reports.

use crate::common::{HttpRequest, TestNode, line_with};
use althing_testing::{PATIENCE, promise, until};
use serde_json::{Value, json};
use std::time::{Duration, Instant};
use tokio::io::BufReader;
use tokio::net::TcpStream;
use tokio::time::timeout;

type Stream = BufReader<TcpStream>;

/// Reads the next event and returns its name, id and data.
async fn event(stream: &mut Stream) -> (String, Option<u64>, Value) {
    let name = line_with(stream, "event: ").await;
    if name == "refused" {
        return (name, None, serde_json::from_str(&line_with(stream, "data: ").await).unwrap());
    }
    let mut id = None;
    let mut data = None;
    while id.is_none() || data.is_none() {
        let line = line_with(stream, "").await;
        if let Some(text) = line.strip_prefix("id: ") {
            id = Some(text.parse().unwrap());
        }
        if let Some(text) = line.strip_prefix("data: ") {
            data = Some(serde_json::from_str(text).unwrap());
        }
    }
    (name, id, data.unwrap())
}

async fn next(stream: &mut Stream, wanted: &str) -> (Option<u64>, Value) {
    loop {
        let (name, id, data) = event(stream).await;
        if name == wanted {
            return (id, data);
        }
    }
}

async fn put(test: &TestNode, key: &str) -> u64 {
    let put = test.output("action:kv.put.v1", json!({"key": key, "value": "v"})).await;
    put["modify"].as_u64().unwrap()
}

#[tokio::test]
async fn new_client_gets_the_full_status_then_updates() {
    let test = TestNode::start().await;
    let mut live = test.request("GET", "/v1/live").open().await;
    assert!(line_with(&mut live, "content-type: ").await.starts_with("text/event-stream"));
    let (name, id, house) = event(&mut live).await;
    assert_eq!((name.as_str(), &house["sentence"]), ("house", &json!("All is well.")));
    assert!(id.unwrap() > 0, "{house}");
    let shown = test.output("query:house.show.v1", json!({})).await;
    assert_eq!((&shown["rest"], &shown["realm"]), (&house["rest"], &house["realm"]));
    let (_, now) = next(&mut live, "log").await;
    let index = put(&test, "/a").await;
    assert!(now["index"].as_u64().unwrap() < index);
    let (id, news) = next(&mut live, "log").await;
    assert_eq!((id, &news), (Some(index), &json!({ "index": index })));
}

#[tokio::test]
async fn log_events_are_coalesced_without_losing_the_last_index() {
    let test = TestNode::start().await;
    let mut live = test.request("GET", "/v1/live").open().await;
    next(&mut live, "log").await;
    let begun = Instant::now();
    let mut last = 0;
    for n in 0..100 {
        last = put(&test, &format!("/{n}")).await;
    }
    let mut events = 1;
    while next(&mut live, "log").await.0 != Some(last) {
        events += 1;
    }
    let most = begun.elapsed().as_millis() / 250 + 2;
    assert!(events <= most, "{events} events, {most} at most");
}

#[tokio::test]
async fn reconnecting_client_gets_only_what_it_missed() {
    let test = TestNode::start().await;
    let resume = |id: String| test.request("GET", "/v1/live").header("last-event-id", &id).open();
    let seen = put(&test, "/a").await;
    let missed = put(&test, "/b").await;
    let mut live = resume(seen.to_string()).await;
    assert_eq!(event(&mut live).await.0, "house");
    assert_eq!(next(&mut live, "log").await.1["index"], missed);
    // An up-to-date client gets a log event only for a new entry.
    let mut live = resume(missed.to_string()).await;
    assert_eq!(event(&mut live).await.1, Some(missed));
    let later = put(&test, "/c").await;
    assert_eq!(next(&mut live, "log").await.1["index"], later);
    // A client whose index is past the end of the log gets the current state.
    let mut live = resume((later + 1_000).to_string()).await;
    assert_eq!(event(&mut live).await.0, "house");
    assert_eq!(next(&mut live, "log").await.1["index"], later);
    let bad = test.request("GET", "/v1/live").header("last-event-id", "12.3").send().await;
    assert_eq!((bad.status, bad.kind().as_str()), (400, "invalid"));
}

#[tokio::test]
async fn revoking_the_token_ends_the_stream_with_an_error() {
    let test = TestNode::start().await;
    let made = test.output("action:token.create.v1", json!({"name": "tablet"})).await;
    let bearer = format!("Bearer {}", made["token"].as_str().unwrap());
    let open = || {
        let request = HttpRequest::new(test.node.address(), "GET", "/v1/live");
        request.header("authorization", &bearer)
    };
    let denied = open().send().await;
    assert_eq!((denied.status, denied.kind().as_str()), (403, "denied"));
    let subject = format!("key:{}", made["key"].as_str().unwrap());
    let grant = json!({"subject": subject, "program": "sys", "method": "status"});
    test.output("action:grant.add.v1", grant).await;
    let mut live = open().open().await;
    assert_eq!(event(&mut live).await.0, "house");
    test.output("action:token.revoke.v1", json!({"name": "tablet"})).await;
    let (_, refused) = next(&mut live, "refused").await;
    assert_eq!(refused["error"]["kind"], "denied");
    assert!(refused["error"]["message"].as_str().unwrap().contains("revoked"), "{refused}");
    assert_eq!(open().send().await.status, 401);
}

#[tokio::test]
async fn shutdown_notifies_clients_without_waiting_for_them() {
    // If shutdown waited for open streams, this timeout would hang the test.
    let test = TestNode::start_with(&[("http.shutdown_timeout_ms", "3600000")]).await;
    let mut pages = Vec::new();
    for _ in 0..8 {
        let mut live = test.request("GET", "/v1/live").open().await;
        assert_eq!(event(&mut live).await.0, "house");
        pages.push(live);
    }
    let begun = Instant::now();
    timeout(PATIENCE, test.node.shutdown()).await.expect("it waits for the pages").unwrap();
    promise("a stop with eight open pages", begun.elapsed(), Duration::from_secs(4));
    for mut live in pages {
        assert_eq!(next(&mut live, "refused").await.1["error"]["kind"], "unavailable");
    }
}

#[tokio::test]
async fn disconnecting_frees_the_stream_slot() {
    let test = TestNode::start_with(&[("limits.streams_max", "1")]).await;
    let mut live = test.request("GET", "/v1/live").open().await;
    assert_eq!(event(&mut live).await.0, "house");
    let refused = test.get("/v1/live").await;
    assert_eq!((refused.status, refused.kind().as_str()), (429, "exhausted"));
    drop(live);
    let begun = Instant::now();
    until("its place is free", async || {
        let mut again = test.request("GET", "/v1/live").open().await;
        line_with(&mut again, "HTTP/1.1 ").await.starts_with("200")
    })
    .await;
    promise("the place of a closed page", begun.elapsed(), Duration::from_secs(10));
}

#[tokio::test]
async fn low_disk_is_reported_as_a_problem() {
    // A threshold larger than any real disk.
    let test = TestNode::start_with(&[("data.disk_low_water_bytes", "9000000000000000000")]).await;
    let mut live = test.request("GET", "/v1/live").open().await;
    loop {
        let (_, house) = next(&mut live, "house").await;
        if house["sentence"] == "One thing needs you." {
            assert_eq!(house["needs"][0]["id"], "member-1-disk", "{house}");
            break;
        }
    }
}

#[tokio::test]
async fn name_list_covers_tokens_machines_and_the_founder() {
    let label = [("node.labels", "{name = \"<i>kitchen</i>\u{202e}\"}")];
    let test = TestNode::start_with(&label).await;
    let made = test.output("action:token.create.v1", json!({"name": "phone"})).await;
    let names = test.output("query:name.list.v1", json!({})).await;
    let named = |key: &str| {
        let names = names["names"].as_array().unwrap().iter();
        let found = names.filter(|each| each["key"] == key);
        found
            .map(|each| format!("{} {}", each["is"], each["name"]).replace('"', ""))
            .collect::<Vec<_>>()
    };
    assert_eq!(named(made["key"].as_str().unwrap()), ["token phone"]);
    assert_eq!(named(&test.node.key().to_string()), ["member <i>kitchen</i>\u{fffd}"]);
    assert_eq!(named(&test.founder.public().to_string()), ["founder founder"]);
    let log = test.get("/v1/log").await;
    let last: Value = serde_json::from_str(log.body.lines().last().unwrap()).unwrap();
    assert!(last["summary"].is_string(), "{last}");
}
