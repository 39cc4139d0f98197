//! Tests the dashboard's access control and response headers.

use crate::common::{HttpRequest, TestNode};

/// Extracts the asset paths from the page's HTML.
fn assets(page: &str) -> Vec<&str> {
    let found = page.split('"').filter(|text| text.starts_with("/assets/"));
    let found: Vec<_> = found.collect();
    assert!(!found.is_empty(), "{page}");
    found
}

#[tokio::test]
async fn page_and_assets_are_public_and_block_third_party_scripts() {
    let test = TestNode::start().await;
    let get = |path: &str| HttpRequest::new(test.node.address(), "GET", path);
    let page = get("/").send().await;
    assert_eq!((page.status, page.header("content-type")), (200, Some("text/html; charset=utf-8")));
    assert!(!page.body.contains(&test.token) && !page.body.contains("<script>"), "{}", page.body);
    for path in assets(&page.body) {
        let asset = get(path).send().await;
        assert_eq!(asset.status, 200, "{path}");
        for reply in [&page, &asset] {
            let policy = reply.header("content-security-policy").unwrap();
            assert!(policy.starts_with("default-src 'none'; script-src 'self';"), "{policy}");
            assert!(policy.contains("frame-ancestors 'none'") && !policy.contains("unsafe"));
            assert_eq!(reply.header("x-content-type-options"), Some("nosniff"));
            assert_eq!(reply.header("cross-origin-resource-policy"), Some("same-origin"));
        }
    }
    let missing = get("/assets/../callers/local.token").send().await;
    assert_eq!((missing.status, missing.kind().as_str()), (404, "not-found"));
}

#[tokio::test]
async fn revalidating_the_page_returns_not_modified() {
    let test = TestNode::start().await;
    let get = || HttpRequest::new(test.node.address(), "GET", "/");
    let first = get().send().await;
    assert_eq!(first.header("cache-control"), Some("no-cache"));
    let tag = first.header("etag").unwrap();
    // The test client lower-cases response headers, so restore the `W/` prefix.
    let again = get().header("if-none-match", &tag.replace("w/", "W/")).send().await;
    assert_eq!((again.status, again.body.as_str()), (304, ""));
    let other = get().header("if-none-match", "\"other\"").send().await;
    assert_eq!((other.status, other.body), (200, first.body));
}

#[tokio::test]
async fn foreign_origins_and_unknown_host_names_are_rejected() {
    let test = TestNode::start().await;
    let port = test.node.address().port();
    for path in ["/", "/assets/plain.css", "/assets/x"] {
        let get = || HttpRequest::new(test.node.address(), "GET", path);
        let foreign = get().header("origin", "http://evil.example").send().await;
        assert_eq!((foreign.status, foreign.kind().as_str()), (403, "denied"), "{path}");
        let rebound = get().host(Some(&format!("evil.example:{port}"))).send().await;
        assert_eq!((rebound.status, rebound.kind().as_str()), (403, "denied"), "{path}");
    }
}
