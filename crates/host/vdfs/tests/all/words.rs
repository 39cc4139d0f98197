//! Tests the search for words in papers. The text comes from sidecars, so no OCR runs.

use crate::{CREATE, alone};
use althing_protocol::Kind;
use althing_test_host::{OWNER, TestHost, TestNode, context, key, refused};
use althing_vdfs::{
    Tree,
    limits::{SEARCH_TEXT_BYTES_MAX, SIDECARS_MAX, TEXT_SIDECAR_BYTES_MAX},
    words::{Reading, WordMatches, Words},
};
use serde_json::{Value, json};

const SEARCH: &str = "query:vdfs.search_words.v1";
const WRITE: &str = "action:vdfs.write_sidecar.v1";
const MOVE: &str = "action:vdfs.move_entry.v1";
const READER: u8 = 2;

async fn members(count: u8) -> Vec<TestNode> {
    let nodes = TestHost::new(Vec::new()).with_capsules().cluster(count).await;
    for node in &nodes {
        node.offer(&Tree::new(&node.storing_capsules().await), althing_vdfs::operations);
    }
    nodes
}

async fn add(node: &TestNode, path: &str, text: &str) {
    node.call(CREATE, json!({"path": path, "data": path})).await;
    node.call(WRITE, json!({"entry": path, "name": "ocr.txt", "data": text})).await;
}

/// Describes one page: its paths, its cursor and the unread count.
async fn page(node: &TestNode, caller: u8, input: Value) -> String {
    let page = node.call_as(caller, SEARCH, input).await.unwrap();
    let page: WordMatches = serde_json::from_value(page).unwrap();
    let mut parts = Vec::from_iter(page.entries.into_iter().map(|entry| entry.path));
    parts.extend(page.next.map(|next| format!("next={next}")));
    parts.extend((page.unread > 0).then(|| format!("unread={}", page.unread)));
    parts.join(" ")
}

async fn found(node: &TestNode, text: &str) -> String {
    page(node, OWNER, json!({"text": text})).await
}

async fn grant(node: &TestNode, holder: u8, method: &str, prefix: &str) {
    let grant = json!({
        "subject": format!("key:{}", key(holder).public()),
        "program": "sys",
        "method": method,
        "prefix": prefix,
        "exclusive": holder == OWNER,
    });
    node.call("action:grant.add.v1", grant).await;
}

#[tokio::test]
async fn a_paper_matches_if_it_contains_every_word() {
    let node = alone().await;
    add(&node, "/a.pdf", "Stromrechnung Nr.ZX-448812\nMu\u{308}ller 12,50").await;
    add(&node, "/b.jpg", "Rechnung ZX-448813 448812 12 50").await;
    for (text, paths) in [
        ("zx-448812", "/a.pdf"),
        ("ZX-448814", ""),
        ("12,50", "/a.pdf"),
        ("rechnung", "/a.pdf /b.jpg"),
        ("MÜLLER  rechnung", "/a.pdf"),
        ("müller 448813", ""),
        ("pdf", ""),
    ] {
        assert_eq!(found(&node, text).await, paths, "{text}");
    }
    for text in [" \n".to_owned(), "a".repeat(SEARCH_TEXT_BYTES_MAX + 1)] {
        refused(node.call_as(OWNER, SEARCH, json!({"text": text})).await, Kind::Invalid, "text");
    }
}

#[tokio::test]
async fn every_member_finds_the_words() {
    let nodes = members(3).await;
    // This member follows the log, and the others scan the state.
    assert_eq!(found(&nodes[2], "rent").await, "");
    add(&nodes[1], "/a.pdf", "rent").await;
    add(&nodes[1], "/b.jpg", "rent").await;
    for node in &nodes {
        assert_eq!(found(node, "rent").await, "/a.pdf /b.jpg");
    }
}

#[tokio::test]
async fn matches_cursors_and_counts_cover_only_readable_files() {
    let node = alone().await;
    for folder in ["/listed", "/open", "/open/private"] {
        add(&node, &format!("{folder}/a.pdf"), "rent").await;
        add(&node, &format!("{folder}/b.pdf"), "rent").await;
        add(&node, &format!("{folder}/unread.pdf"), "").await;
    }
    grant(&node, READER, "list", "/").await;
    grant(&node, READER, "get", "/open").await;
    grant(&node, OWNER, "get|list", "/open/private").await;
    let search = |after| page(&node, READER, json!({"text": "rent", "limit": 1, "after": after}));
    assert_eq!(search("").await, "/open/a.pdf next=/open/a.pdf unread=1");
    assert_eq!(search("/open/a.pdf").await, "/open/b.pdf unread=1");
    node.call(MOVE, json!({"entry": "/open/b.pdf", "to": "/open/private/hidden.pdf"})).await;
    assert_eq!(search("").await, "/open/a.pdf unread=1");
    assert!(found(&node, "rent").await.contains("/open/private/hidden.pdf"));
}

#[tokio::test]
async fn a_reading_counts_for_its_content_and_for_each_copy() {
    let nodes = members(2).await;
    let node = &nodes[0];
    let capsules = node.capsules();
    let note = async |path: &str, content: Option<&str>, text: &str| {
        let file = capsules.open(&context(&node.realm, OWNER), path, false).await.unwrap();
        let mut words = Words::of(content.map_or_else(|| file.version(), String::from));
        words.add(text);
        let reading = Reading { next: None, ..Reading::after(words) };
        capsules.commit_as_node(reading.note(&file).unwrap()).await.unwrap();
    };
    add(node, "/a.pdf", "").await;
    add(node, "/b.jpg", "water").await;
    note("/a.pdf", Some("the hash of other content"), "rent").await;
    assert_eq!(found(node, "rent").await, "unread=1");
    note("/a.pdf", None, "rent").await;
    note("/b.jpg", None, "rent").await;
    node.call("action:capsule.copy.v1", json!({"from": "/b.jpg", "to": "/c.jpg"})).await;
    assert_eq!(found(node, "rent").await, "/a.pdf /b.jpg /c.jpg");
    assert_eq!(found(node, "rent water").await, "/b.jpg");
    // This member scans the state, while the first has followed the log.
    assert_eq!(found(&nodes[1], "rent").await, "/a.pdf /b.jpg /c.jpg");
}

#[tokio::test]
async fn an_empty_or_oversized_sidecar_makes_its_paper_unread() {
    for text in [String::new(), "rent ".repeat(TEXT_SIDECAR_BYTES_MAX / 5 + 1)] {
        let node = alone().await;
        add(&node, "/a.pdf", "rent").await;
        node.call(WRITE, json!({"entry": "/a.pdf", "name": "ocr.txt", "data": text})).await;
        assert_eq!(found(&node, "rent").await, "unread=1");
    }
}

#[tokio::test]
async fn a_paper_with_the_most_sidecars_moves_with_its_words() {
    let node = alone().await;
    add(&node, "/a.pdf", "rent").await;
    for number in 2..SIDECARS_MAX {
        node.call(WRITE, json!({"entry": "/a.pdf", "name": number.to_string()})).await;
    }
    let surplus = node.call_as(OWNER, WRITE, json!({"entry": "/a.pdf", "name": "surplus"})).await;
    refused(surplus, Kind::Conflict, "the limit");
    node.call(MOVE, json!({"entry": "/a.pdf", "to": "/b.pdf"})).await;
    assert_eq!(node.keys("/a.pdf").await, 0);
    assert_eq!(found(&node, "rent").await, "/b.pdf");
}
