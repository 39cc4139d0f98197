//! Tests download URLs, which serve a file without a token.

use crate::common::{HttpRequest, TestNode, line_with};
use serde_json::json;
use tokio::io::AsyncReadExt;

async fn put(test: &TestNode, path: &str, content_type: &str, content: &str) {
    let request = test.request("PUT", &format!("/v1/capsules{path}"));
    let reply = request.header("content-type", content_type).body(content.into()).send().await;
    assert_eq!(reply.status, 200, "{reply:?}");
}

async fn address(test: &TestNode, token: &str, path: &str) -> String {
    let input = json!({"path": path, "inline": true});
    let reply = test.call_as(token, "query:download.address.v1", input).await;
    assert_eq!(reply.status, 200, "{reply:?}");
    reply.json()["output"]["address"].as_str().unwrap().to_owned()
}

fn get(test: &TestNode, address: &str) -> HttpRequest {
    HttpRequest::new(test.node.address(), "GET", address)
}

#[tokio::test]
async fn download_url_supports_ranges_and_is_pinned_to_one_file_version() {
    let test = TestNode::start().await;
    put(&test, "/K%C3%BCche;.mp4", "video/mp4", "0123456789").await;
    let address = address(&test, &test.token, "/Küche;.mp4").await;
    let part = get(&test, &address).header("range", "bytes=7-").send().await;
    assert_eq!((part.status, part.body.as_str()), (206, "789"));
    let disposition = part.header("content-disposition");
    assert_eq!(disposition, Some("inline; filename*=utf-8''k%c3%bcche%3b.mp4"));
    assert_eq!(get(&test, &address).header("range", "bytes=10-").send().await.status, 416);

    let mut changed = address.clone();
    changed.replace_range(80..81, if &address[80..81] == "A" { "B" } else { "A" });
    for wrong in [&changed, "/v1/downloads/AAAA/a", "/v1/downloads/%FF/a"] {
        assert_eq!(get(&test, wrong).send().await.status, 403, "{wrong}");
    }
    put(&test, "/K%C3%BCche;.mp4", "video/mp4", "another film").await;
    assert_eq!(get(&test, &address).send().await.status, 409);
}

#[tokio::test]
async fn pdfs_are_shown_inline_and_files_cannot_run_scripts() {
    let test = TestNode::start().await;
    let fetch = async |content_type| {
        put(&test, "/a", content_type, "<script></script>").await;
        get(&test, &address(&test, &test.token, "/a").await).send().await
    };
    for stored in ["text/html", "image/svg+xml", "text/javascript", "video/mp4, text/html"] {
        let reply = fetch(stored).await;
        assert_eq!(reply.header("content-type"), Some("application/octet-stream"));
        assert!(reply.header("content-disposition").unwrap().starts_with("attachment"));
        assert_eq!(reply.header("content-security-policy"), Some("sandbox; default-src 'none'"));
    }
    let pdf = fetch("Application/PDF; a=b, text/html").await;
    assert_eq!(pdf.header("content-type"), Some("application/pdf"));
    assert_eq!(pdf.header("x-content-type-options"), Some("nosniff"));
    assert!(pdf.header("content-disposition").unwrap().starts_with("inline"));
    assert!(!pdf.header("content-security-policy").unwrap().contains("sandbox"));
}

#[tokio::test]
async fn download_url_survives_a_restart_but_not_token_revocation() {
    // Larger than the connection's buffers.
    const FILE_BYTES: usize = 32 << 20;
    let test = TestNode::start().await;
    put(&test, "/p/a", "text/plain", &"a".repeat(FILE_BYTES)).await;
    let guest = json!({"name": "gran", "role": "guest", "prefix": "/p"});
    let guest = test.output("action:token.issue.v1", guest).await;
    // A node-local token named like a realm-wide one. Revoking it leaves its grant in place.
    let own = test.output("action:token.create.v1", json!({"name": "token-phone"})).await;
    let subject = format!("key:{}", own["key"].as_str().unwrap());
    let grant = json!({"subject": subject, "program": "sys", "method": "get"});
    test.output("action:grant.add.v1", grant).await;
    let mut addresses = Vec::new();
    for made in [&guest, &own] {
        addresses.push(address(&test, made["token"].as_str().unwrap(), "/p/a").await);
    }
    // After a restart the node has not seen the guest's token, just like any other member.
    let test = test.restart().await;
    for (made, address) in [guest, own].iter().zip(addresses) {
        let mut stream = get(&test, &address).header("connection", "close").open().await;
        assert_eq!(line_with(&mut stream, "HTTP/1.1 ").await, "200 OK");
        test.output("action:token.revoke.v1", json!({"name": made["name"]})).await;
        let mut bytes = Vec::new();
        let _ = stream.read_to_end(&mut bytes).await;
        assert!(bytes.len() < FILE_BYTES);
        assert_eq!(get(&test, &address).send().await.status, 403);
    }
}

#[tokio::test]
async fn download_urls_are_not_exposed_as_an_mcp_tool() {
    let test = TestNode::start().await;
    let tools = test.output("query:mcp.tools.v1", json!({"all": true})).await.to_string();
    assert!(tools.contains("query:capsule.read.v1") && !tools.contains("query:download."));
}
