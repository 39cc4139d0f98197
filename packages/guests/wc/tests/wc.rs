//! Compares `wc` with a naive count and a one-shot hash.
#![allow(clippy::unwrap_used)]

use althing_sdk::{
    serde_json::{Value, json},
    testing::Realm,
};
use wc::{STEP_BYTES_MAX, Wc};

const BLOCK: usize = 64 << 10;
const PATH: &str = r#"{"path": "/a"}"#;
const ONE_BLOCK: &str = r#"{"path": "/a", "step_bytes": 1}"#;

/// Data in which every pair of byte values occurs.
fn noise(bytes: usize) -> Vec<u8> {
    let mut content = vec![0; bytes];
    blake3::Hasher::new().finalize_xof().fill(&mut content);
    content
}

fn realm_with(content: &[u8]) -> Realm {
    let mut realm = Realm::new();
    realm.capsules.grant("test", "/");
    realm.capsules.put("/a", content);
    realm
}

#[track_caller]
fn assert_counts(answer: &Value, content: &[u8]) {
    let lines = content.iter().filter(|&&byte| byte == b'\n').count();
    let words = content.split(|byte| b" \t\n\x0b\x0c\r".contains(byte));
    let words = words.filter(|word| !word.is_empty()).count();
    let hash = blake3::hash(content).to_string();
    let found = ["done", "lines", "words", "bytes", "blake3"].map(|field| &answer[field]);
    assert_eq!(json!(found), json!([true, lines, words, content.len(), hash]));
}

#[test]
fn counts_and_hash_are_correct_for_each_tree_shape() {
    let edges = (1..=9).flat_map(|blocks| [blocks * BLOCK - 1, blocks * BLOCK, blocks * BLOCK + 1]);
    for size in [0, 1, 7, 8, 1025].into_iter().chain(edges) {
        let content = noise(size);
        let mut realm = realm_with(&content);
        for _ in 1..size.div_ceil(BLOCK) {
            assert_eq!(realm.apply_with::<Wc>("count", ONE_BLOCK, &["/a"]).unwrap()["done"], false);
        }
        assert_counts(&realm.apply_with::<Wc>("count", ONE_BLOCK, &["/a"]).unwrap(), &content);
        assert!(realm.capsules.held("test").is_empty());
    }
}

#[test]
fn word_spanning_two_steps_is_counted_once() {
    for edge in ["ab", "a ", " b", "  "] {
        let content = format!("{}{edge}", " ".repeat(BLOCK - 1));
        let mut realm = realm_with(content.as_bytes());
        realm.apply_with::<Wc>("count", ONE_BLOCK, &["/a"]).unwrap();
        let answer = realm.apply_with::<Wc>("count", ONE_BLOCK, &["/a"]).unwrap();
        assert_counts(&answer, content.as_bytes());
    }
}

#[test]
fn step_size_is_capped() {
    let mut realm = realm_with(&vec![b'a'; STEP_BYTES_MAX as usize + 1]);
    for step in [0, STEP_BYTES_MAX + 1] {
        let args = json!({"path": "/a", "step_bytes": step}).to_string();
        assert!(realm.apply_with::<Wc>("count", &args, &["/a"]).unwrap_err().contains("between"));
    }
    assert_eq!(realm.apply_with::<Wc>("count", PATH, &["/a"]).unwrap()["bytes"], STEP_BYTES_MAX);
}

#[test]
fn count_finishes_on_the_original_capsule_version() {
    let old = noise(BLOCK + 9);
    let mut realm = realm_with(&old);
    let first = realm.apply_with::<Wc>("count", ONE_BLOCK, &["/a"]).unwrap();
    realm.capsules.put("/a", "new text\n");
    let id = first["id"].as_str().unwrap();
    assert_counts(&realm.apply_with::<Wc>("count", PATH, &[id]).unwrap(), &old);
    for _ in 0..2 {
        assert_counts(&realm.apply_with::<Wc>("count", PATH, &["/a"]).unwrap(), b"new text\n");
    }
    assert_counts(&realm.query::<Wc>("progress", PATH).unwrap(), b"new text\n");
}

#[test]
fn report_is_stored_as_a_capsule_without_leaking_holds() {
    let mut realm = realm_with(b"one two\n");
    realm.apply_with::<Wc>("count", PATH, &["/a"]).unwrap();
    assert!(realm.query::<Wc>("report", PATH).unwrap_err().contains("no report"));
    for _ in 0..2 {
        realm.apply_with::<Wc>("write_report", PATH, &[]).unwrap();
        assert_eq!(realm.capsules.held("test").len(), 1);
    }
    let line = format!("1 2 8 {} /a\n", blake3::hash(b"one two\n"));
    assert_eq!(realm.query::<Wc>("report", PATH).unwrap(), line);

    let id = realm.capsules.put("/a", noise(BLOCK + 1));
    realm.apply_with::<Wc>("count", ONE_BLOCK, &["/a"]).unwrap();
    assert_eq!(realm.capsules.held("test"), [(id, 1)].into());
    assert!(realm.apply_with::<Wc>("write_report", PATH, &[]).unwrap_err().contains("not done"));
    realm.apply::<Wc>("forget", PATH).unwrap();
    assert!(realm.capsules.held("test").is_empty() && realm.db.is_empty());
}
