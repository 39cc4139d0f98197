//! Many calls in one request.

use crate::common::{HttpRequest, Reply, TestNode};
use serde_json::{Value, json};
use std::collections::BTreeSet;

const PUTS: &str = "/v1/calls/action:kv.put.v1";

fn puts(key: impl Fn(usize) -> String, count: usize) -> String {
    Value::from_iter((0..count).map(|at| json!({"key": key(at), "value": at.to_string()})))
        .to_string()
}

fn revisions(reply: &Reply) -> Vec<u64> {
    let results = reply.json();
    let results = results.as_array().unwrap_or_else(|| panic!("{reply:?}")).iter();
    results.map(|it| it["output"]["modify"].as_u64().unwrap_or_else(|| panic!("{it}"))).collect()
}

#[tokio::test]
async fn each_call_has_its_own_result_and_its_own_grant_check() {
    let test = TestNode::start().await;
    let token = json!({"name": "guest", "role": "writer", "prefix": "/open"});
    let token = test.output("action:token.issue.v1", token).await["token"].clone();
    let send = async |path, inputs: Value| {
        let request = HttpRequest::new(test.node.address(), "POST", path).body(inputs.to_string());
        request
            .header("authorization", &format!("Bearer {}", token.as_str().unwrap()))
            .send()
            .await
            .json()
    };
    test.output("action:kv.put.v1", json!({"key": "/closed", "value": "secret"})).await;
    let put = |key| json!({"key": key, "value": "new"});
    let written =
        send(PUTS, json!([put("/open/a"), put("/closed"), {"kee": 1}, put("/open/b")])).await;
    let kinds = |results: &Value| {
        Value::from_iter(results.as_array().unwrap().iter().map(|it| it["error"]["kind"].clone()))
    };
    assert_eq!(kinds(&written), json!([null, "denied", "invalid", null]));

    let keys = ["/open/b", "/closed", "/open/none"].map(|key| json!({ "key": key }));
    let read = send("/v1/calls/query:kv.get.v1", json!(keys)).await;
    assert_eq!(kinds(&read), json!([null, "denied", "not-found"]));
    assert_eq!(read[0]["output"]["value"], "new");
    assert_eq!(test.output("query:kv.get.v1", json!({"key": "/closed"})).await["value"], "secret");
}

#[tokio::test]
async fn writes_to_one_key_share_flushes_but_no_revision() {
    let test = TestNode::start().await;
    let flushes = async || {
        test.output("query:realm.status.v1", json!({})).await["log_flushes"].as_u64().unwrap()
    };
    let before = flushes().await;
    let written = test.request("POST", PUTS).body(puts(|_| "/hot".into(), 256)).send().await;
    let revisions = revisions(&written);
    assert_eq!(BTreeSet::from_iter(&revisions).len(), 256);
    let flushes = flushes().await - before;
    assert!(flushes <= 32, "{flushes} flushes");

    let last = test.output("query:kv.get.v1", json!({"key": "/hot"})).await;
    let at: usize = last["value"].as_str().unwrap().parse().unwrap();
    assert_eq!(Some(&revisions[at]), revisions.iter().max());
}

#[tokio::test]
async fn one_idempotency_key_covers_all_calls_until_it_is_released() {
    let test = TestNode::start().await;
    let send = |key, count| {
        let request = test.request("POST", PUTS).header("idempotency-key", key);
        request.body(puts(|at| format!("/{at}"), count))
    };
    let first = revisions(&send("one", 3).send().await);
    assert_eq!(revisions(&send("one", 3).send().await), first);
    for result in send("one", 4).send().await.json().as_array().unwrap() {
        assert_eq!(result["error"]["kind"], "conflict", "{result}");
    }
    revisions(&send("two", 1).header("idempotency-release", "one").send().await);
    let again = revisions(&send("one", 3).send().await);
    assert!(again.iter().min() > first.iter().max(), "{again:?} after {first:?}");
}

#[tokio::test]
async fn a_request_that_is_wrong_as_a_whole_runs_nothing() {
    let test = TestNode::start().await;
    for (path, body, status, said) in [
        (PUTS, puts(|_| "/a".into(), 257), 400, "the limit is 256"),
        (PUTS, json!({"key": "/a", "value": "1"}).to_string(), 400, "no list"),
        ("/v1/calls/action:kv.pot.v1", puts(|_| "/a".into(), 1), 404, "action:kv.put.v1"),
    ] {
        let reply = test.request("POST", path).body(body).send().await;
        assert!(reply.status == status && reply.message().contains(said), "{reply:?}");
    }
    assert_eq!(test.call("query:kv.get.v1", json!({"key": "/a"})).await.status, 404);
    assert_eq!(test.request("POST", PUTS).body("[]".into()).send().await.json(), json!([]));
}
