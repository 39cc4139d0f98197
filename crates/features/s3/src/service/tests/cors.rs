//! Tests CORS rules and response headers.

use super::*;

const RULE: &str = "<CORSRule><AllowedOrigin>https://*.app.test</AllowedOrigin><AllowedMethod>GET</AllowedMethod>\
    <AllowedHeader>X-Amz-*</AllowedHeader><ExposeHeader>ETag</ExposeHeader><MaxAgeSeconds>60</MaxAgeSeconds></CORSRule>";
const ORIGIN: &str = "https://my.app.test";
const ALLOWED: &str = "access-control-allow-origin";

async fn put_rules(node: &Node, rules: &str, headers: Pairs<'_>) -> Reply {
    node.send("PUT /box?cors", headers, &format!("<CORSConfiguration>{rules}</CORSConfiguration>"))
        .await
}

async fn preflight(node: &Node, origin: &str, method: &str, names: &str) -> Reply {
    let headers = [
        ("origin", origin),
        ("access-control-request-method", method),
        ("access-control-request-headers", names),
    ];
    node.exchange(unsigned("OPTIONS box.localhost/a", &headers), "", 1).await
}

#[tokio::test]
async fn an_origin_is_allowed_only_by_a_matching_rule() {
    let node = Node::start().await;
    node.put("/box/a", "whole").await;
    node.get("/box?cors").await.is(404, "NoSuchCORSConfiguration");
    put_rules(&node, RULE, &[]).await.is(200, "");
    node.get("/box?cors").await.is(200, "https://*.app.test");
    let reply = preflight(&node, ORIGIN, "GET", "x-amz-date, x-amz-te").await;
    assert_eq!(reply.is(200, "").header(ALLOWED), Some(ORIGIN));
    assert_eq!(reply.header("access-control-allow-headers"), Some("x-amz-date, x-amz-te"));
    assert_eq!(reply.header("access-control-max-age"), Some("60"));
    for (origin, method, names) in
        [("https://app.test.evil", "GET", ""), (ORIGIN, "PUT", ""), (ORIGIN, "GET", "range")]
    {
        assert_eq!(
            preflight(&node, origin, method, names)
                .await
                .is(403, "AccessForbidden")
                .header(ALLOWED),
            None
        );
    }
    node.exchange(unsigned("OPTIONS /box/a", &[]), "", 1).await.is(400, "origin");
    for (line, status) in [("GET /box/a", 200), ("GET /box/missing", 404)] {
        let reply = node.send(line, &[("origin", ORIGIN)], "").await;
        assert_eq!(reply.is(status, "").header(ALLOWED), Some(ORIGIN));
        assert_eq!(reply.header("access-control-expose-headers"), Some("ETag"));
    }
    node.send("DELETE /box?cors", &[], "").await.is(204, "");
    preflight(&node, ORIGIN, "GET", "").await.is(403, "AccessForbidden");
}

#[tokio::test]
async fn bad_rules_are_not_stored() {
    let node = Node::start().await;
    node.put("/box/a", "whole").await;
    for rules in [
        RULE.repeat(101),
        RULE.replace("app", &"a".repeat(64 << 10)),
        RULE.replace("GET", "PATCH"),
        RULE.replace("app", "*"),
        RULE.replace("ETag", "*"),
    ] {
        put_rules(&node, &rules, &[]).await.is(400, "CORS");
    }
    put_rules(&node, RULE, &[("x-amz-checksum-crc32", "y/Q5Jg==")]).await.is(400, "BadDigest");
    node.get("/box?cors").await.is(404, "NoSuchCORSConfiguration");
}
