//! Which destinations a request may reach, and what it sends there.

use super::{ACTION, CALLER, FORBIDDEN, OPEN, QUERY, World, refused};
use crate::until;
use althing_outbound::http::{Method, limits::*};
use althing_protocol::Kind::{Denied, Exhausted, Invalid, Unavailable};
use serde_json::{Map, Value, json};

#[tokio::test]
async fn every_redirect_and_resolved_address_requires_a_grant() {
    let world = World::new().await;
    let origin = &world.origin;
    refused(world.get("/v1/a?sesame").await, Denied, &format!("node/http_get at {origin}/v1/a;"));
    assert_eq!(world.look_ups(), 0, "a look-up carries the name out of the machine");
    world.grant("http_get", &format!("{origin}/v1")).await;
    refused(world.get("/v1/a").await, Denied, "has a loopback address");
    world.grant("http_private", &OPEN.to_string()).await;
    refused(world.call(ACTION, "/v1/a", json!({"method": "post"})).await, Denied, "node/http_post");
    refused(world.get("/v1/../admin").await, Denied, "/admin");
    assert_eq!(world.open.count(), 0);

    // DNS rebinding: a second lookup would return a forbidden address, so connecting must not resolve again.
    world.resolve(&[&[OPEN], &[FORBIDDEN]]);
    assert_eq!(world.get("/v1/a").await.unwrap()["body"], "hello");
    assert_eq!((world.look_ups(), world.open.count()), (1, 1));
    world.resolve(&[&[OPEN], &[FORBIDDEN]]);
    refused(world.get("/v1/302?/v1/a").await, Denied, "node/http_private");
    world.resolve(&[&[OPEN, FORBIDDEN]]);
    refused(world.get("/v1/a").await, Denied, "node/http_private");

    world.resolve(&[&[OPEN]]);
    let other = format!("http://{}", world.forbidden.address);
    refused(world.get("/v1/302?/admin").await, Denied, "/admin");
    refused(world.get(&format!("/v1/302?{other}")).await, Denied, &format!("redirects to {other}"));
    world.grant("http_get", &other).await;
    refused(world.get(&format!("/v1/302?{other}")).await, Denied, "node/http_private");
    refused(world.get(&other.replace("127.0.0.1", "0x7f.1")).await, Denied, "node/http_private");
    refused(world.get("/v1/302?file:///sesame").await, Invalid, "is not HTTP");
    assert_eq!(world.forbidden.count(), 0);
    world.grant("http_private", &other).await;
    assert_eq!(
        world.get(&format!("/v1/302?{other}/a")).await.unwrap()["url"],
        format!("{other}/a")
    );

    // Call the guard directly, so that no connection is made.
    world.grant("http_get", "https://*.house.localhost").await;
    let context = althing_test_host::context(&world.node.realm, CALLER);
    let ask =
        async |url: &str| world.guard.request(&context, &Method::HEAD, &url.parse().unwrap()).await;
    assert_eq!(ask("https://a.b.house.localhost/x").await.unwrap(), [(OPEN, 443).into()]);
    refused(ask("https://house.localhost/x").await, Denied, "node/http_get");
}

#[tokio::test]
async fn a_credential_reaches_only_its_receiver_and_never_the_caller() {
    let world = World::granted().await;
    let other = format!("http://{}", world.open.address);
    world.grant("http_get|http_post", &other).await;
    for more in [json!({"name": "key", "api_key": true}), json!({"name": "login", "user": "me"})] {
        let mut input = more;
        (input["secret"], input["receivers"]) = ("open/sesame+1".into(), json!([world.origin]));
        world.node.call("action:credentials.store.v1", input).await;
    }
    let with_key = || json!({"credential": "key", "headers": {"X-Own": "mine", "Accept": "a/b"}});
    refused(world.call(QUERY, "/a", with_key()).await, Denied, "node/credential_use");
    world.grant("credential_use", "").await;
    refused(world.call(QUERY, &other, with_key()).await, Denied, "credential key");
    assert_eq!(world.open.count(), 0);

    world
        .call(QUERY, &format!("/302?/307?{other}/302?{}/back", world.origin), with_key())
        .await
        .unwrap();
    let has = |request: &String| {
        ["Bearer open/sesame+1", "x-own: mine", "accept: a/b"].map(|it| request.contains(it))
    };
    let hops: Vec<_> = world.open.take().iter().map(has).collect();
    assert_eq!(hops, [[true; 3], [true; 3], [false, false, true], [false, false, true]]);

    world.grant_of("sys", "put", "/files").await;
    for credential in ["key", "login"] {
        for path in ["/echo", "/echo-header", "/echo-location", "/echo-base64", "/echo-late?200000"]
        {
            let input = json!({"credential": credential, "capsule": "/files/echo"});
            refused(world.call(ACTION, path, input).await, Invalid, "repeats the credential");
        }
    }
    assert_eq!((world.open.count(), world.node.get("/files/echo").await), (10, None));
    let in_parts = json!({"credential": "key", "headers": {"Range": "bytes=0-3"}});
    refused(world.call(QUERY, "/echo", in_parts).await, Invalid, "piece by piece");
    assert_eq!(world.get("/echo").await.unwrap()["status"], 401);
}

#[tokio::test]
async fn redirects_rewrite_methods_like_browsers_and_invalid_requests_are_not_sent() {
    let world = World::granted().await;
    let post = || json!({"method": "POST", "body": "a note"});
    for (path, begin, has_body) in
        [("/307?/a", "POST /a", true), ("/302?/a", "GET /a", false), ("/303?/a", "GET /a", false)]
    {
        world.call(ACTION, path, post()).await.unwrap();
        let last = world.open.take().remove(1);
        assert!(last.starts_with(begin) && last.ends_with("a note") == has_body, "{last}");
    }
    refused(world.get("/loop").await, Invalid, "redirects more than 10 times");
    assert_eq!(world.open.take().len(), 1 + REDIRECTS_MAX);
    let stays = world.call(QUERY, "/loop", json!({"follow_redirects": false})).await.unwrap();
    assert!(stays["headers"]["location"] == "/loop" && world.open.take().len() == 1);

    let many: Map<_, _> = (0..=HEADERS_MAX).map(|n| (format!("x-{n}"), Value::from(""))).collect();
    for (input, words) in [
        (post(), "use action:http.request.v1"),
        (json!({"capsule": "/a"}), "use action:http.request.v1"),
        (json!({"method": "TRACE"}), "is not supported"),
        (json!({"headers": {"Host": "other"}}), "only the node"),
        (json!({"headers": {"X_HTTP_Method_Override": "DELETE"}}), "only the node"),
        (json!({"headers": {"a": "sesame\r\nhost: other"}}), "line break"),
        (json!({"headers": {"a b": ""}}), "is not a valid name"),
        (json!({"headers": many}), "too many"),
        (json!({"headers": {"a": "b".repeat(HEADER_BYTES_MAX)}}), "too long"),
        (json!({"body": "", "body_base64": ""}), "given twice"),
        (json!({"timeout_ms": TIMEOUT_MS_MAX + 1}), "use 1 to"),
    ] {
        refused(world.call(QUERY, "/a", input).await, Invalid, words);
    }
    refused(
        world.get(&world.origin.replace("//", "//me:sesame@")).await,
        Invalid,
        "as a credential",
    );
    refused(world.get("localhost/sesame").await, Invalid, "is not an HTTP address");
    assert_eq!(world.open.count(), 0);

    world.resolve(&[&[]]);
    refused(world.get("/a").await, Unavailable, "host name is unknown");
    let mut last = world.get("/a").await;
    for _ in 0..10 * REQUESTS_PER_MINUTE.get() {
        last = world.get("/a").await;
        if last.as_ref().is_err_and(|error| error.retry_after_ms.is_some()) {
            break;
        }
    }
    refused(last, Exhausted, "600 requests in a minute");
    assert!(world.look_ups() > 500);

    world.resolve(&[&[OPEN]]);
    let midway = until("the rate ends behind the first hop", async || {
        let error = world.call(ACTION, "/loop", post()).await.unwrap_err();
        (error.kind == Exhausted && error.message.contains("redirects to")).then_some(error)
    });
    assert_eq!(midway.await.retry_after_ms, None, "a client would send the POST again");
}
