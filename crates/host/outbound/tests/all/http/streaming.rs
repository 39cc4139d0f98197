//! Streamed requests obey the rules of the operations.

use super::{CALLER, FORBIDDEN, OPEN, QUERY, World, refused};
use althing_outbound::http::{Chunks, limits::OPEN_PER_CALLER_MAX};
use althing_protocol::{Kind, Result};
use bytes::Bytes;
use futures::{StreamExt, stream};
use http::{Request, Response, StatusCode, request::Builder};
use serde_json::json;

impl World {
    fn request(&self, method: &str, path: &str) -> Builder {
        Request::builder().method(method).uri(format!("{}{path}", self.origin))
    }

    async fn stream(&self, head: Builder, body: Option<Chunks>) -> Result<Response<Chunks>> {
        let context = althing_test_host::context(&self.node.realm, CALLER);
        self.node.outbound.stream(&self.guard, &context, head.body(body).unwrap()).await
    }

    async fn status_of(&self, head: Builder) -> Result<StatusCode> {
        Ok(self.stream(head, None).await?.status())
    }
}

#[tokio::test]
async fn nothing_is_sent_beyond_the_grants() {
    let world = World::new().await;
    world.grant("http_get", &format!("{}/v1", world.origin)).await;
    for (head, kind, words) in [
        (world.request("POST", "/v1"), Kind::Denied, "http_post"),
        (world.request("GET", "/v1/../admin"), Kind::Denied, "http_get"),
        (world.request("TRACE", "/v1"), Kind::Invalid, "not supported"),
        (world.request("GET", "/v1").header("x_original_url", "/"), Kind::Invalid, "only the node"),
    ] {
        refused(world.status_of(head).await, kind, words);
    }
    assert_eq!(world.look_ups(), 0);
    refused(world.status_of(world.request("GET", "/v1")).await, Kind::Denied, "loopback");
    assert_eq!((world.open.count(), world.forbidden.count()), (0, 0));
}

#[tokio::test]
async fn the_name_is_resolved_once_and_a_redirect_is_returned() {
    let world = World::granted().await;
    world.resolve(&[&[OPEN], &[FORBIDDEN]]);
    assert_eq!(world.status_of(world.request("GET", "/302?/next")).await.unwrap(), 302);
    assert_eq!((world.look_ups(), world.open.count(), world.forbidden.count()), (1, 1, 0));
}

#[tokio::test]
async fn unfinished_responses_are_readable_and_share_the_quota_of_the_operations() {
    let world = World::granted().await;
    let mut unfinished = Vec::new();
    for _ in 0..OPEN_PER_CALLER_MAX {
        let head = world.request("POST", "/stall-body").header("content-length", 4);
        let upload = stream::iter([Ok(Bytes::from("mi")), Ok(Bytes::from("lk"))]).boxed();
        let mut body = world.stream(head, Some(upload)).await.unwrap().into_body();
        assert_eq!(body.next().await.unwrap().unwrap(), "hi");
        assert!(world.open.take()[0].ends_with("\r\n\r\nmilk"));
        unfinished.push(body);
    }
    refused(
        world.call(QUERY, "/", json!({"timeout_ms": 1})).await,
        Kind::Exhausted,
        "open requests",
    );
    unfinished.pop();
    assert_eq!(world.get("/").await.unwrap()["body"], "hello");
}
