//! Tests that reads return either the stored bytes or an error.

use super::{MIB, alone, flip, noise};
use crate::capsules::HttpClients as _;
use althing_testing::until;
use serde_json::json;
use std::{fs, io::Write, process::Stdio, thread};

#[tokio::test]
async fn all_sizes_and_ranges_round_trip() {
    let node = alone(&[]).await;
    let http = node.http();
    let large = noise(1, 20 * MIB);
    let all = [("/a", 0), ("/a/b", 1), ("/a//b", 4 * MIB), ("/%C3%A9%20+%25", large.len())];
    for (path, size) in all {
        http.put(path, &large[..size]).ok();
    }
    for (path, size) in all {
        assert!(http.get(path).ok() == large[..size], "{path}");
    }
    let before = http.metric("read_bytes_total");
    let part = http.capsule(all[3].0, &["--range", "9000000-13999999"]).ok();
    assert!(part == large[9_000_000..14_000_000]);
    assert_eq!(http.metric("read_bytes_total") - before, part.len());
    http.capsule("/a/b", &["--range", "1-"]).refused(416, "1 bytes");
    http.put("/a?if_revision=0", b"x").refused(409, "revision");

    let first = http.call("query:capsule.list.v1", json!({"limit": 2}));
    assert_eq!((&first["capsules"][0]["path"], &first["folders"]), (&json!("/a"), &json!(["/a/"])));
    let second = http.call("query:capsule.list.v1", json!({"after": first["next"]}));
    assert_eq!((&second["capsules"][0]["path"], &second["folders"]), (&json!("/é +%"), &json!([])));
}

#[tokio::test]
async fn key_rotation_succeeds_while_the_keys_are_being_rewritten() {
    let node = alone(&[]).await;
    let http = node.http();
    http.put("/one", b"kept").ok();
    for _ in 0..5 {
        thread::scope(|scope| {
            for _ in 0..3 {
                scope.spawn(|| http.call("action:keys.rotate.v1", json!({})));
            }
        });
    }
    assert_eq!(http.get("/one").ok(), b"kept");
}

#[tokio::test]
async fn insertion_is_deduplicated_even_after_restart_and_key_rotation() {
    let mut node = alone(&[]).await;
    let http = node.http();
    let bytes = noise(2, 24 * MIB);
    http.put("/one", &bytes).ok();
    http.call("action:keys.rotate.v1", json!({}));
    node.kill();
    node.start().await;
    http.settle().await;
    let longer = [b"new", &bytes[..]].concat();
    http.put("/two", &longer).ok();
    assert!(node.stored() < 29 * MIB, "{}", node.stored());
    assert!(http.get("/two").ok() == longer);
    http.set_policy("/apart", json!({"dedupe": false}));
    http.put("/apart/three", &bytes).ok();
    assert!(node.stored() > 48 * MIB);
}

#[tokio::test]
async fn corrupt_truncated_or_swapped_chunk_fails_reads_and_is_not_reused() {
    let node = alone(&[]).await;
    let http = node.http();
    // Without encryption, only the hash in a chunk's name protects its integrity.
    http.set_policy("/", json!({"encryption": "none"}));
    let all = ["/a", "/b", "/c"];
    for path in all {
        http.put(path, path.as_bytes()).ok();
    }
    let chunks = node.chunks();
    fs::copy(&chunks[0], &chunks[1]).unwrap();
    flip(&chunks[0]);
    fs::write(&chunks[2], &fs::read(&chunks[2]).unwrap()[..20]).unwrap();
    assert_eq!(http.sum("action:capsule.verify.v1", "damaged"), 3);
    assert!(http.needs("capsules-damaged"));
    for path in all {
        http.get(path).refused(500, "damaged on every node");
        assert!(node.user.fails(&["file", "get", path, "out"]).2.contains("damaged"));
        http.put(path, path.as_bytes()).ok();
        assert_eq!(http.get(path).ok(), path.as_bytes());
    }
    http.settle().await;
    assert!(!http.needs("capsules-damaged"));
}

#[tokio::test]
async fn put_is_streamed_and_an_interrupted_body_creates_no_capsule() {
    let node = alone(&[]).await;
    let http = node.http();
    let bytes = noise(3, 10 * MIB);
    for path in ["/v1/capsules/a", "/v1/capsules/a?upload=u"] {
        let before = http.metric("put_bytes_total");
        let mut curl =
            http.curl(path, &["--upload-file", "-"]).stdin(Stdio::piped()).spawn().unwrap();
        curl.stdin.as_mut().unwrap().write_all(&bytes[..8 * MIB]).unwrap();
        until("chunks are stored before the body ends", async || {
            http.metric("put_bytes_total") > before
        })
        .await;
        curl.kill().unwrap();
        curl.wait().unwrap();
        http.get("/a").refused(404, "does not exist");
    }
    let finish = json!({"path": "/a", "upload": "u", "size": bytes.len()});
    http.try_call("action:capsule.put.v1", finish.clone()).refused(409, "resume at offset");
    // The node may still be reading the broken connection.
    until("the upload goes on", async || {
        let offset = http.call("query:capsule.upload.v1", json!({"path": "/a", "upload": "u"}));
        let offset = offset["offset"].as_u64().unwrap() as usize;
        offset >= 4 * MIB
            && http.put(&format!("/a?upload=u&offset={offset}"), &bytes[offset..]).status == 200
    })
    .await;
    http.call("action:capsule.put.v1", finish);
    assert!(http.get("/a").ok() == bytes);
}

#[tokio::test]
async fn uploads_over_the_concurrency_limit_are_rejected() {
    let node = alone(&[]).await;
    for upload in 0..althing_capsules::limits::UPLOADS_MAX {
        node.http().put(&format!("/a?upload={upload}"), b"x").ok();
    }
    node.http().put("/a?upload=more", b"x").refused(429, "uploads");
    node.http().put("/a", b"x").ok();
}

#[tokio::test]
async fn one_of_two_concurrent_puts_wins_intact() {
    let node = alone(&[]).await;
    let http = node.http();
    let both = [4, 5].map(|seed| noise(seed, 8 * MIB));
    thread::scope(|scope| {
        for bytes in &both {
            scope.spawn(|| http.put("/a", bytes).ok());
        }
    });
    http.gc();
    assert!(both.contains(&http.get("/a").ok()));
}

#[tokio::test]
async fn acknowledged_small_puts_survive_a_kill() {
    let mut node = alone(&[]).await;
    let http = node.http();
    let bytes = |number: u64| noise(number, 4 << 10);
    http.put("/first", &bytes(u64::MAX)).ok();
    let writers: Vec<_> = (0..12)
        .map(|first| {
            let client = http.clone();
            let put = move |number: &u64| client.put(&format!("/{number}"), &bytes(*number)).status;
            let acknowledged = (first..).step_by(12).take_while(move |number| put(number) == 200);
            thread::spawn(|| Vec::from_iter(acknowledged))
        })
        .collect();
    until("40 chunks", async || http.metric("stored_bytes_total") > 40 << 12).await;
    node.kill();
    let all: Vec<_> = writers.into_iter().flat_map(|writer| writer.join().unwrap()).collect();
    node.start().await;
    assert!(!all.is_empty());
    for number in all {
        assert!(http.get(&format!("/{number}")).ok() == bytes(number), "{number}");
    }
}

#[tokio::test]
async fn kill_during_put_or_gc_leaves_the_old_or_new_version() {
    let mut node = alone(&[]).await;
    let version = |number: u64| noise(number, 7 * MIB);
    let http = node.http();
    let mut acknowledged = 0;
    http.set_policy("/", json!({"trash": "off"}));
    http.put("/a", &version(0)).ok();
    for stage in ["put_bytes_total", "stored_bytes_total", "freed_bytes_total"].repeat(2) {
        let client = http.clone();
        let before = http.metric(stage);
        let writer = thread::spawn(move || {
            let mut last = acknowledged;
            while client.put("/a", &version(last + 1)).status == 200 {
                last += 1;
                client.try_call("action:capsule.gc.v1", json!({}));
            }
            last
        });
        until(stage, async || http.metric(stage) > before).await;
        node.kill();
        acknowledged = writer.join().unwrap();
        node.start().await;
        let found = http.get("/a").ok();
        acknowledged += u64::from(found != version(acknowledged));
        assert!(found == version(acknowledged), "after {stage}");
    }
    http.gc();
    assert!(node.stored() < 8 * MIB && node.files("capsules/scratch").is_empty());
}
