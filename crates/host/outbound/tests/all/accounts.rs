//! Tests that OAuth refresh tokens are never reused or lost, despite provider and node failures.

use crate::{
    credentials::{GET, LIST, lies_in},
    node::Node,
    provider::{CONNECT, Provider, RECEIVER, answer},
    until,
};
use althing_outbound::{credentials::secret_for, events};
use althing_protocol::{Kind, Result, sys};
use althing_realm::{Freshness, kv};
use althing_test_host::OWNER;
use futures::future::join_all;
use serde_json::{Value, json};

async fn token(node: &Node) -> Result<String> {
    Ok(secret_for(&node.outbound, "work", RECEIVER).await?.secret.clone())
}

async fn shown(node: &Node) -> Value {
    node.call(LIST, json!({})).await["credentials"][0].take()
}

async fn has_tokens(node: &Node) -> bool {
    let folder = "/.althing/nodes/credentials/tokens/";
    let view = node.realm.view(Freshness::Linearizable).await.unwrap();
    kv::first(&view, folder, folder.as_bytes()).unwrap().is_some()
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_refreshes_send_one_provider_request() {
    let first = Node::new().await;
    let nodes = [first.invite(2).await, first];
    let provider = Provider::connect(&nodes[1]).await;
    let gate = provider.gate.write().await;
    let askers = join_all(nodes.iter().cycle().take(8).map(token));
    let (tokens, ()) = tokio::join!(askers, async {
        provider.has_got(2).await;
        // These writes give the other node time to send a duplicate refresh if it ignores the lease.
        for _ in 0..10 {
            nodes[0].submit(sys::put("/a", "")).await;
        }
        drop(gate);
    });
    assert!(tokens.iter().all(|token| token.as_deref() == Ok("access-2")), "{tokens:?}");
    assert_eq!(provider.books().requests.len(), 2);
    let elsewhere = secret_for(&nodes[0].outbound, "work", "imap://127.0.0.1:9").await;
    assert_eq!(elsewhere.err().unwrap().error.kind, Kind::Denied);
}

#[tokio::test]
async fn a_token_is_stored_before_use_and_survives_a_cancelled_caller() {
    let node = Node::new().await;
    let provider = Provider::connect(&node).await;
    let gate = provider.gate.write().await;
    tokio::select! {
        _ = token(&node) => panic!("the provider has not answered"),
        () = provider.has_got(2) => {}
    }
    let grants = node.realm.grant_list(&node.realm.view(Freshness::Local).await.unwrap()).unwrap();
    let (id, grant) = grants.iter().find(|(_, grant)| grant.prefix == b"/.althing/nodes").unwrap();
    node.submit(sys::revoke(*id)).await;
    drop(gate);
    // These writes give the node's attempt to store the token time to fail.
    for _ in 0..10 {
        node.submit(sys::put("/a", "")).await;
        let refusal = token(&node).await.unwrap_err().message;
        assert!(
            refusal.contains("althing grant ") && refusal.contains("/.althing/nodes"),
            "{refusal}"
        );
    }
    assert!(!has_tokens(&node).await);

    node.submit(sys::grant(grant)).await;
    assert_eq!(token(&node).await.unwrap(), "access-2");
    assert_eq!(provider.books().requests.len(), 2);
    node.realm.shutdown().await.unwrap();
    assert!(!lies_in(node.dir.path(), "refresh-") && !lies_in(node.dir.path(), "access-"));
}

#[tokio::test]
async fn shutdown_waits_for_an_in_flight_refresh_to_be_stored() {
    let node = Node::new().await;
    let provider = Provider::connect(&node).await;
    let gate = provider.gate.write().await;
    tokio::select! {
        _ = token(&node) => panic!("the provider has not answered"),
        () = provider.has_got(2) => {}
    }
    // Start the shutdown before letting the provider respond.
    tokio::join!(biased; node.stop(&node.outbound), async { drop(gate) });
    assert!(has_tokens(&node).await);
}

#[tokio::test]
async fn the_grant_survives_a_provider_outage_and_the_leader_retries() {
    let faults = [
        (String::new(), "the token endpoint failed"),
        (answer(200, &"<html>Log in to this network</html>"), "200 OK without JSON"),
        (answer(503, &json!({"error": "invalid_grant"})), "503"),
        (answer(200, &" ".repeat((64 << 10) + 1)), "the token endpoint failed"),
        ("HTTP/1.1 307 x\r\nlocation: /b\r\n\r\n".to_owned(), "307"),
    ];
    let node = Node::new().await;
    let account = async |(number, (fault, words)): (usize, (String, &str))| {
        let name = format!("a{number}");
        let provider = Provider::open().await;
        let state = async || {
            let all = node.call(LIST, json!({})).await;
            all["credentials"].as_array().unwrap().iter().find(|one| one["name"] == name).unwrap()["state"].clone()
        };
        node.call(CONNECT, provider.input(&name)).await;
        provider.books().fault = Some(fault);
        let error = node.call_as(OWNER, GET, json!({"name": name})).await.unwrap_err();
        assert!(error.kind == Kind::Unavailable && error.message.contains(words), "{error}");
        assert_eq!(state().await, "failing");
        provider.books().life_s = 3_600;
        provider.books().fault = None;
        until("a refresh", async || (state().await == "connected").then_some(())).await;
        assert_eq!(node.call(GET, json!({"name": name})).await["secret"], "access-2");
    };
    join_all(faults.into_iter().enumerate().map(account)).await;
}

#[tokio::test]
async fn a_slow_provider_does_not_block_callers_for_long() {
    let node = Node::new().await;
    let provider = Provider::connect(&node).await;
    let _gate = provider.gate.write().await;
    let error = token(&node).await.unwrap_err();
    assert_eq!(error.kind, Kind::Unavailable, "{error}");
    let account =
        until("a failure", async || Some(shown(&node).await).filter(|it| it["state"] == "failing"))
            .await;
    assert!(account["reason"].to_string().contains("no response within 10 s"), "{account}");
}

#[tokio::test]
async fn a_revoked_grant_requests_a_reconnect_once() {
    let node = Node::new().await;
    let provider = Provider::connect(&node).await;
    provider.books().is_revoked = true;
    let command = "althing credentials connect work";
    for _ in 0..2 {
        let error = token(&node).await.unwrap_err();
        assert!(error.kind == Kind::Conflict && error.message.contains(command), "{error}");
    }
    assert_eq!(provider.books().requests.len(), 2);
    let account = shown(&node).await;
    assert!(account["state"] == "reconnect" && account["command"] == command, "{account}");
    let event: Value = serde_json::from_slice(&node.get(events::KEY).await.unwrap()).unwrap();
    assert!(event["topic"] == "credentials/reconnect" && event["payload"]["command"] == command);
    assert!(!format!("{account}{event}").contains("refresh-"));

    node.call(CONNECT, provider.input("work")).await;
    assert_eq!(token(&node).await.unwrap(), "access-2");
    until("the end of the old tokens", async || (!has_tokens(&node).await).then_some(())).await;
}

#[tokio::test]
async fn client_secret_is_sent_only_to_its_token_endpoint() {
    let node = Node::new().await;
    let provider = Provider::open().await;
    let other = Provider::open().await;
    let mut input = provider.input("work");
    input["client_secret"] = "sesame".into();
    node.call(CONNECT, input).await;
    let refusal =
        |words| Some(answer(400, &json!({"error": "invalid_client", "error_description": words})));
    provider.books().fault = refusal("the port is wrong");
    node.refuses(CONNECT, provider.input("work"), "the port is wrong").await;
    provider.books().fault = refusal("sesame is wrong");
    let error = node.call_as(OWNER, CONNECT, provider.input("work")).await.unwrap_err();
    assert!(!error.message.contains("sesame"), "{error}");
    node.call(CONNECT, other.input("work")).await;
    assert!(provider.books().requests.iter().all(|request| request.contains("Basic bWU6c2VzYW1l")));
    assert!(!other.books().requests[0].contains("Basic"));
}

#[tokio::test]
async fn connect_fails_with_a_hint_before_spending_the_code_if_refresh_is_impossible() {
    let provider = Provider::open().await;
    let node = Node::found(Vec::new()).await;
    node.refuses(CONNECT, provider.input("work"), "leases.hold").await;
    node.refuses(CONNECT, provider.input("notes/work"), "belongs to an extension").await;
    assert!(provider.books().requests.is_empty());
}
