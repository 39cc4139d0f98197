//! Compares indexed search with a full scan.

use crate::{CREATE, PUT, pages};
use althing_protocol::Kind;
use althing_test_host::{OWNER, TestHost, TestNode, context, key};
use althing_testing::until;
use althing_vdfs::{Entries, EntryPage, Tree, limits::INDEXED_TEXT_BYTES_MAX};
use rand::{RngExt, SeedableRng, rngs::StdRng, seq::IndexedRandom};
use serde_json::{Value, json};
use std::sync::Arc;

const SEARCH: &str = "query:vdfs.search.v1";
const WORDS: [&str; 8] =
    ["Küche", "Ku\u{308}che", "STRASSE", "Straße", "Кухня", "IMG_1", "img_1.jpg", "a b"];
const TEXTS: [&str; 10] =
    ["ÜCH", "u\u{308}", "ku", "ß", "кУХ", "g_1", "e/i", "b\nk", "b k", "field"];

async fn indexed(node: &TestNode) {
    let tree = Tree::new(&node.storing_capsules().await);
    tree.index_names().await.unwrap();
    node.offer(&tree, althing_vdfs::operations);
}

async fn change_something(node: &TestNode, random: &mut StdRng) {
    let kind = random.random_range(0..7);
    let mut word = || *WORDS.choose(random).unwrap();
    let path = format!("/{}/{}", word(), word());
    let update = |value: Value| {
        let input = json!({"entry": path, "namespace": "n", "fields": {"field": value}});
        ("action:vdfs.update_metadata.v1", input)
    };
    let (operation, input) = match kind {
        0 | 1 => (PUT, json!({"key": path, "value": ""})),
        2 => (CREATE, json!({"path": path, "name": word()})),
        3 => update(json!([{"deep": format!("a b\n{}", word())}])),
        4 => update(json!("x".repeat(INDEXED_TEXT_BYTES_MAX) + word())),
        5 => ("action:vdfs.move_entry.v1", json!({"entry": path, "to": format!("/{}", word())})),
        _ => ("action:kv.delete.v1", json!({"key": path})),
    };
    if let Err(error) = node.call_as(OWNER, operation, input).await {
        assert!(matches!(error.kind, Kind::NotFound | Kind::Conflict), "{error}");
    }
}

/// The paths on all pages of a search in `tree`.
async fn found(node: &TestNode, tree: &Arc<Tree>, mut input: Value) -> Vec<String> {
    let operations = althing_vdfs::operations(tree);
    let search = operations.iter().find(|it| it.descriptor().name == SEARCH).unwrap();
    let mut paths = Vec::new();
    loop {
        let page = search.run(context(&node.realm, OWNER), input.clone()).await.unwrap();
        let page: EntryPage = serde_json::from_value(page).unwrap();
        paths.extend(page.entries.into_iter().map(|entry| entry.path));
        let Some(next) = page.next else { return paths };
        input["after"] = next.into();
    }
}

#[tokio::test]
async fn indexed_search_matches_a_full_scan() {
    let node = crate::alone().await;
    let mut random = StdRng::seed_from_u64(7);
    let plain = Tree::new(&node.capsules());
    let following = Tree::new(&node.capsules());
    following.index_names().await.unwrap();
    let mut hits = 0;
    for _ in 0..4 {
        for _ in 0..50 {
            change_something(&node, &mut random).await;
        }
        let scanned = Tree::new(&node.capsules());
        scanned.index_names().await.unwrap();
        for text in TEXTS {
            for folder in ["/", WORDS.choose(&mut random).unwrap()] {
                let input = json!({"path": folder, "text": text, "limit": 7});
                let expected = found(&node, &plain, input.clone()).await;
                assert_eq!(found(&node, &following, input.clone()).await, expected, "{input}");
                assert_eq!(found(&node, &scanned, input.clone()).await, expected, "{input}");
                hits += expected.len();
            }
        }
    }
    assert!(hits > 100, "{hits}");
}

#[tokio::test]
async fn index_is_built_in_the_background_and_lets_search_finish_in_one_page() {
    let node = TestHost::new(Vec::new()).with_capsules().node().await;
    let tree = Tree::new(&node.storing_capsules().await);
    crate::fill_a_page(&node).await;
    node.call(PUT, json!({"key": "/z/Ku\u{308}che", "value": ""})).await;
    node.add(|context| Entries::new(context, &tree));
    let search = async || pages(&node, SEARCH, json!({"text": "KÜCH"})).await;
    until("one page", async || search().await == "/z/Ku\u{308}che").await;
}

#[tokio::test]
async fn results_and_cursors_do_not_reveal_a_private_folder() {
    let node = TestHost::new(Vec::new()).with_capsules().node().await;
    indexed(&node).await;
    for path in ["/a/cat", "/b/cat", "/c/cat", "/d/cat"] {
        node.call(PUT, json!({"key": path, "value": ""})).await;
    }
    for (holder, prefix) in [(2, "/"), (OWNER, "/b"), (OWNER, "/d")] {
        let grant = json!({
            "subject": format!("key:{}", key(holder).public()),
            "program": "sys",
            "method": "get|list",
            "prefix": prefix,
            "exclusive": holder == OWNER,
        });
        node.call("action:grant.add.v1", grant).await;
    }
    let search =
        |after| node.call_as(2, SEARCH, json!({"text": "cat", "limit": 1, "after": after}));
    assert_eq!(search("").await.unwrap()["next"], "/a/cat");
    let last = search("/a/cat").await.unwrap();
    assert!(last["entries"][0]["path"] == "/c/cat" && last["next"].is_null(), "{last}");
}
