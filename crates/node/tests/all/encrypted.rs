//! Tests remote connections and realm-wide tokens.

use crate::common::TestNode;
use althing_client::{Client, Endpoint, Token};
use althing_operations::Freshness;
use althing_protocol::{AccessToken, Contact, Kind, PublicKey};
use serde_json::json;

async fn open_to_all() -> TestNode {
    TestNode::start_with(&[("http.listen", "0.0.0.0:0")]).await
}

/// Creates a token that can read under `/a` and expects the key `named` at the address of `node`.
async fn token(node: &TestNode, named: PublicKey) -> AccessToken {
    let address = format!("127.0.0.1:{}", node.node.address().port());
    let token = AccessToken::new(&[7; 32], node.made.realm, vec![Contact { address, key: named }]);
    let key = AccessToken::key_of(token.secret()).public();
    let grant = json!({
        "subject": format!("key:{key}"), "program": "sys", "method": "get|list", "prefix": "/a",
    });
    node.output("action:grant.add.v1", grant).await;
    token
}

#[tokio::test]
async fn one_port_accepts_plaintext_and_tls() {
    let node = open_to_all().await;
    node.output("action:kv.put.v1", json!({ "key": "/a/b", "value": "1" })).await;
    let token = token(&node, node.node.key()).await;
    let plain = node.call_as(token.secret(), "query:kv.get.v1", json!({ "key": "/a/b" })).await;
    assert_eq!(plain.json()["output"]["value"], "1");

    let endpoint = Endpoint::of_token(&Token::new(&token.text())).unwrap().remove(0);
    assert!(endpoint.url.starts_with("https://"));
    let client = Client::connect(&endpoint, None).await.unwrap();
    let get = async |key: &str| {
        client.call("query:kv.get.v1", json!({ "key": key }), Freshness::Local).await
    };
    assert_eq!(get("/a/b").await.unwrap()["value"], "1");
    assert_eq!(get("/c").await.unwrap_err().kind, Kind::Denied);
    let log = endpoint.get("/v1/log").await.unwrap_err();
    assert_eq!(log.kind, Kind::Denied);
    node.node.shutdown().await.unwrap();
}

#[tokio::test]
async fn token_is_not_sent_to_a_node_with_an_unexpected_key() {
    let node = open_to_all().await;
    let token = token(&node, PublicKey([1; 32])).await;
    let endpoint = Endpoint::of_token(&Token::new(&token.text())).unwrap().remove(0);
    let error = Client::connect(&endpoint, None).await.unwrap_err();
    assert!(error.kind == Kind::Denied && error.message.contains("does not name"), "{error}");
    let bare = Endpoint::new(&endpoint.url, Token::new(token.secret()));
    let error = Client::connect(&bare, None).await.unwrap_err();
    assert!(error.message.contains("does not name a node"), "{error}");
    node.node.shutdown().await.unwrap();
}

#[tokio::test]
async fn token_is_valid_while_its_key_is_in_the_grant_table() {
    let node = TestNode::start().await;
    let token = token(&node, node.node.key()).await;
    let ask = || node.call_as(token.secret(), "query:kv.list.v1", json!({ "prefix": "/a" }));
    assert_eq!(ask().await.status, 200);
    let grants = node.output("query:grant.list.v1", json!({})).await;
    let key = AccessToken::key_of(token.secret()).public();
    let mut own = grants["grants"].as_array().unwrap().iter();
    let own = own.rfind(|grant| grant["subject"] == format!("key:{key}")).unwrap();
    node.output("action:grant.revoke.v1", json!({ "id": own["id"] })).await;
    assert_eq!(ask().await.status, 401);
    // A grant to everybody does not make an unknown token valid.
    let any = json!({ "subject": "any", "program": "sys", "method": "list" });
    node.output("action:grant.add.v1", any).await;
    assert_eq!(ask().await.status, 401);
    node.node.shutdown().await.unwrap();
}
