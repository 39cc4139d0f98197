//! Watching keys: from now, from an entry, and after the last change received.

use crate::common::{TestNode, line_with};
use althing_protocol::{sys, v1};
use althing_rpc::v1::WatchRequest;
use data_encoding::BASE64;
use serde_json::{Value, json};
use std::time::Duration;

/// Timeout for detecting a hung test.
const PATIENCE: Duration = Duration::from_secs(20);

async fn put(test: &TestNode, key: &str, value: &str) -> u64 {
    let put = test.output("action:kv.put.v1", json!({"key": key, "value": value})).await;
    put["modify"].as_u64().unwrap()
}

#[tokio::test]
async fn a_watcher_gets_only_its_keys_and_can_resume() {
    let test = TestNode::start().await;
    let first = put(&test, "/notes/a", "1").await;
    let mut live = test.request("GET", "/v1/watch?prefix=/notes/").open().await;
    line_with(&mut live, "HTTP/1.1 200").await;
    put(&test, "/other", "1").await;
    let second = put(&test, "/notes/b", "2").await;
    assert_eq!(line_with(&mut live, "id: ").await, format!("{second}.0"));
    let change: Value = serde_json::from_str(&line_with(&mut live, "data: ").await).unwrap();
    assert_eq!(change, json!({"key": "/notes/b", "value": "2", "modify": second}));
    test.output("action:kv.delete.v1", json!({"key": "/notes/a"})).await;
    let change: Value = serde_json::from_str(&line_with(&mut live, "data: ").await).unwrap();
    assert_eq!((&change["key"], &change["deleted"]), (&json!("/notes/a"), &json!(true)));
    drop(live);

    // Past changes have the same form as live ones.
    let path = format!("/v1/watch?key=/notes/a&from={first}");
    let mut past = test.request("GET", &path).open().await;
    assert_eq!(line_with(&mut past, "id: ").await, format!("{first}.0"));
    assert!(line_with(&mut past, "data: ").await.contains(r#""value":"1""#));
    let resume = test.request("GET", "/v1/watch?prefix=/notes/");
    let mut resumed = resume.header("last-event-id", &format!("{first}.0")).open().await;
    assert_eq!(line_with(&mut resumed, "id: ").await, format!("{second}.0"));
}

#[tokio::test]
async fn grpc_reports_the_same_changes() {
    let test = TestNode::start().await;
    let mut node = test.grpc().await;
    let asked = WatchRequest { key: b"/a".to_vec(), is_prefix: true, from: 0, after: None };
    let mut changes = node.watch(asked.clone()).await.unwrap().into_inner();
    let index = put(&test, "/a/b", "1").await;
    let change = changes.message().await.unwrap().unwrap();
    assert_eq!((change.index, change.position, change.key), (index, 0, b"/a/b".to_vec()));
    assert_eq!(change.value, Some(b"1".to_vec()));
    let next = put(&test, "/a/c", "2").await;
    let after = WatchRequest { from: index, after: Some(0), ..asked };
    let mut changes = node.watch(after).await.unwrap().into_inner();
    assert_eq!(changes.message().await.unwrap().unwrap().index, next);
}

#[tokio::test]
async fn invalid_watch_request_is_rejected() {
    let test = TestNode::start().await;
    let made = test.output("action:token.create.v1", json!({"name": "guest"})).await;
    let bearer = format!("Bearer {}", made["token"].as_str().unwrap());
    for (path, status, words) in [
        ("/v1/watch", 400, "one key or one prefix"),
        ("/v1/watch?key=/a&prefix=/b", 400, "one key or one prefix"),
        ("/v1/watch?key=/a&from=100000", 409, "is beyond the end of the log"),
    ] {
        let refused = test.request("GET", path).send().await;
        assert_eq!(refused.status, status, "{path}: {}", refused.body);
        assert!(refused.body.contains(words), "{}", refused.body);
    }
    let request = crate::common::HttpRequest::new(test.node.address(), "GET", "/v1/watch?key=/a");
    let denied = request.header("authorization", &bearer).send().await;
    assert_eq!((denied.status, denied.kind().as_str()), (403, "denied"), "{}", denied.body);
}

#[tokio::test]
async fn folder_grant_does_not_expose_sibling_keys_with_the_same_prefix() {
    let test = TestNode::start().await;
    let made = test.output("action:token.create.v1", json!({"name": "phone"})).await;
    let token = made["token"].as_str().unwrap();
    let key = made["key"].as_str().unwrap();
    let grant = json!({"subject": format!("key:{key}"), "program": "sys", "method": "list", "prefix": "/phone"});
    test.output("action:grant.add.v1", grant).await;
    let first = put(&test, "/phone-bills", "secret").await;
    put(&test, "/phone/a", "1").await;

    let input = json!({"prefix": "/phone", "limit": 1});
    assert_eq!(
        test.output("query:kv.list.v1", input.clone()).await["items"][0]["key"],
        "/phone-bills"
    );
    let listed = test.call_as(token, "query:kv.list.v1", input).await.json();
    assert_eq!(listed["output"]["items"][0]["key"], "/phone/a");
    let asked = WatchRequest { key: b"/phone".to_vec(), is_prefix: true, from: first, after: None };
    let mut changes = test.grpc_as(token).await.watch(asked).await.unwrap().into_inner();
    assert_eq!(changes.message().await.unwrap().unwrap().key, b"/phone/a");
}

/// Submits instructions as one entry, and returns its index.
async fn submit(test: &TestNode, instructions: Vec<v1::Instruction>) -> u64 {
    let shown = instructions.iter().map(|each| {
        let args = BASE64.encode(&each.args);
        json!({"program": each.program_id, "method": each.method, "args_base64": args})
    });
    let input = json!({"instructions": shown.collect::<Vec<_>>()});
    test.output("action:instruction.submit.v1", input).await["index"].as_u64().unwrap()
}

/// Waits for log truncation and returns the first retained index.
async fn first_of_cut_log(test: &TestNode) -> u64 {
    let cut = async {
        loop {
            let status = test.output("query:realm.status.v1", json!({})).await;
            match status["first_kept"].as_u64().unwrap() {
                0 => tokio::time::sleep(Duration::from_millis(20)).await,
                first => return first,
            }
        }
    };
    tokio::time::timeout(PATIENCE, cut).await.expect("the log was not cut")
}

/// Wherever the log is truncated, both the last dropped entry and the first retained one delete a key.
#[tokio::test]
async fn delete_at_the_truncation_point_is_never_silently_skipped() {
    // Enough data to fill more than one log segment.
    const ENTRIES: usize = 6;
    const VALUE_BYTES: usize = 900_000;
    let test =
        TestNode::start_with(&[("log.keep_bytes", "1"), ("data.flush_idle_ms", "100")]).await;
    let key = |n: usize| format!("/gone/{n}");
    submit(&test, (0..=ENTRIES).map(|n| sys::put(key(n), "here")).collect()).await;
    for n in 0..ENTRIES {
        let large = sys::put("/large", vec![b'x'; VALUE_BYTES]);
        submit(&test, vec![sys::delete(key(n)), large]).await;
    }
    let first = first_of_cut_log(&test).await;
    submit(&test, vec![sys::delete(key(ENTRIES))]).await;

    let watch = |from: u64| test.request("GET", &format!("/v1/watch?prefix=/gone/&from={from}"));
    for from in [first, 0] {
        let mut kept = watch(from).open().await;
        assert_eq!(line_with(&mut kept, "id: ").await, format!("{first}.0"));
        assert!(line_with(&mut kept, "data: ").await.contains(r#""deleted":true"#));
    }
    let resume = test.request("GET", "/v1/watch?prefix=/gone/");
    for request in [
        watch(1),
        watch(first - 1),
        resume.header("last-event-id", &format!("{}.0", first - 1)),
        test.request("GET", "/v1/events?from=1"),
    ] {
        let refused = request.send().await;
        assert_eq!((refused.status, refused.kind().as_str()), (404, "not-found"), "{refused:?}");
        assert!(refused.message().contains(&format!("from entry {first} on")), "{refused:?}");
    }
}

#[tokio::test]
async fn malicious_last_event_id_is_rejected_safely() {
    let test = TestNode::start().await;
    let index = put(&test, "/a", "1").await;
    let long = "1".repeat(8_000);
    for (id, status) in [
        ("", 400),
        ("18446744073709551616.0", 400),
        ("1.4294967296", 400),
        ("1.0\u{7f}", 400),
        ("\u{ff}", 400),
        (&long, 400),
        ("18446744073709551615.4294967295", 409),
    ] {
        for path in ["/v1/watch?key=/a", "/v1/events"] {
            let refused = test.request("GET", path).header("last-event-id", id).send().await;
            assert_eq!(refused.status, status, "{path} {id:?}: {refused:?}");
        }
    }
    // No change has this position, so the stream continues with the next entry.
    let beyond = format!("{index}.4294967295");
    let request = test.request("GET", "/v1/watch?key=/a").header("last-event-id", &beyond);
    let mut resumed = request.open().await;
    line_with(&mut resumed, "HTTP/1.1 200").await;
    let next = put(&test, "/a", "2").await;
    assert_eq!(line_with(&mut resumed, "id: ").await, format!("{next}.0"));
}

/// A reader that stops reading eventually falls behind the buffer.
#[tokio::test]
async fn a_slow_reader_gets_an_error_and_does_not_block_others() {
    const VALUE_BYTES: usize = 900_000;
    let test = TestNode::start().await;
    let mut slow = test.request("GET", "/v1/watch?prefix=/large/").open().await;
    line_with(&mut slow, "HTTP/1.1 200").await;
    let mut brisk = test.request("GET", "/v1/watch?prefix=/large/").open().await;
    line_with(&mut brisk, "HTTP/1.1 200").await;
    let value = "x".repeat(VALUE_BYTES);
    for n in 0..40 {
        let index = put(&test, &format!("/large/{n}"), &value).await;
        assert_eq!(line_with(&mut brisk, "id: ").await, format!("{index}.0"));
    }
    let told = line_with(&mut slow, "event: refused").await;
    assert_eq!(told, "");
    let why = line_with(&mut slow, "data: ").await;
    assert!(why.contains("its reader is too slow"), "{why}");
    // The stream then ends, so the client does not wait for more.
    tokio::io::copy(&mut slow, &mut tokio::io::sink()).await.unwrap();
}
