//! Tests webhook delivery against scripted loopback servers.

use crate::{credentials::STORE, node::Node};
use althing_protocol::{Error, Kind};
use serde_json::json;
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
};

/// Binds a listener and stores its URL as the webhook `hook`.
async fn server(node: &Node) -> TcpListener {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://me:sesame@{}/sesame", listener.local_addr().unwrap());
    node.call(STORE, json!({"name": "hook", "secret": address})).await;
    listener
}

/// Answers one request. The connection stays open for as long as the caller keeps it.
async fn answer(listener: &TcpListener, answer: &str) -> (String, TcpStream) {
    let mut stream = listener.accept().await.unwrap().0;
    let mut request = Vec::new();
    while !request.ends_with(b"}") {
        request.push(stream.read_u8().await.unwrap());
    }
    stream.write_all(answer.as_bytes()).await.unwrap();
    (String::from_utf8(request).unwrap(), stream)
}

async fn post(node: &Node) -> Result<(), Error> {
    node.outbound.post("hook", "freezer-7", &json!({"value": -3})).await
}

#[track_caller]
fn check(error: &Error, kind: Kind, words: &str) {
    assert!(error.kind == kind && error.message.contains(words), "{error}");
    assert!(!error.message.contains("sesame") && !error.message.contains("127.0.0.1"), "{error}");
}

#[tokio::test]
async fn webhook_sends_json_with_idempotency_key_and_ignores_the_response_body() {
    let node = Node::new().await;
    let server = server(&node).await;
    let endless = "HTTP/1.1 200 OK\r\ncontent-length: 999999999999\r\n\r\n";
    let (posted, (request, _open)) = tokio::join!(post(&node), answer(&server, endless));
    posted.unwrap();
    for part in [
        "POST /sesame HTTP/1.1",
        "idempotency-key: freezer-7",
        "content-type: application/json",
        "authorization: Basic bWU6c2VzYW1l",
        r#"{"value":-3}"#,
    ] {
        assert!(request.contains(part), "{request}");
    }
    let forged = node.outbound.post("hook", "a\r\nx: y", &json!({})).await;
    check(&forged.unwrap_err(), Kind::Invalid, "header");
}

#[tokio::test]
async fn errors_indicate_retryability_and_omit_the_url() {
    let node = Node::new().await;
    let server = server(&node).await;
    for (head, kind, words) in [
        (
            "HTTP/1.1 307 x\r\nlocation: /sesame/2\r\n\r\n",
            Kind::Invalid,
            "does not follow redirects",
        ),
        ("HTTP/1.1 404 sesame\r\n\r\nsesame", Kind::Invalid, "404 Not Found"),
        ("HTTP/1.1 503 x\r\n\r\n", Kind::Unavailable, "503"),
        ("220 sesame ESMTP\r\n", Kind::Unavailable, "not in the protocol"),
    ] {
        let (posted, _open) = tokio::join!(post(&node), answer(&server, head));
        check(&posted.unwrap_err(), kind, words);
    }
    drop(server);
    check(&post(&node).await.unwrap_err(), Kind::Unavailable, "connection refused");
}

#[tokio::test]
async fn a_port_without_tls_produces_a_clear_error() {
    let node = Node::new().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("https://{}/sesame", listener.local_addr().unwrap());
    node.call(STORE, json!({"name": "hook", "secret": address})).await;
    tokio::spawn(async move {
        let mut stream = listener.accept().await.unwrap().0;
        stream.write_all(b"HTTP/1.1 400 Bad Request\r\n\r\n").await.unwrap();
        stream.read_to_end(&mut Vec::new()).await
    });
    check(&post(&node).await.unwrap_err(), Kind::Unavailable, "did not respond with TLS");
}
