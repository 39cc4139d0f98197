//! Tests automatic file indexing by the leader.

use super::{
    indexing_grants, install,
    search::{paths, put},
    token,
};
use althing_harness::{Cluster, User};
use althing_testing::until;

async fn until_found(user: &User, words: &str, path: &str) {
    until(path, async || paths(user, &[words, "--limit", "1"]) == [path]).await;
}

#[tokio::test]
async fn existing_new_and_changed_files_are_indexed_across_leader_changes() {
    let mut cluster = Cluster::of(3).await;
    let other = cluster.follower().await;
    let user = &cluster.machines[0].user;
    put(user, "/a/broken.pdf", "%PDF-1.4 and no more");
    put(user, "/a/diary/1.txt", "The physician prescribed antibiotics for the infection.");
    put(user, "/a/old.txt", "The mechanic replaced the brake pads and the clutch.");
    let ann = token(user, "ann", &["sys/get|list", "--prefix", "/a"]);
    user.says(&["private", "add", "/a/diary", "ann"]);
    install(user, "embeddings");
    assert_eq!(indexing_grants(user).len(), 2);
    until_found(user, "car repair", "/a/old.txt").await;
    let seen = paths(user, &["a visit to the doctor", "--in", "/a", "--token-file", &ann]);
    assert!(seen.len() == 2 && !seen.contains(&"/a/diary/1.txt".into()), "{seen:?}");

    put(user, "/a/new.txt", "Knead flour, yeast and water, then bake for an hour.");
    until_found(user, "bread recipe", "/a/new.txt").await;
    put(user, "/a/old.txt", "The orchestra played a violin concerto.");
    until_found(user, "classical music", "/a/old.txt").await;

    // Write just before the handover, so that the old leader probably misses this file.
    put(user, "/a/missed.txt", "Water the roses, and mow the lawn.");
    cluster.hand_over(other).await;
    let user = &cluster.machines[0].user;
    until_found(user, "gardening", "/a/missed.txt").await;

    // Unlike user metadata, an embedding does not prevent moving a file into a dataset.
    put(user, "/b/boat.txt", "The sailors hoisted the sails and left the harbour.");
    until_found(user, "a ship", "/b/boat.txt").await;
    user.deploy("zfs");
    user.says(&["zfs", "adopt", "/b", "--yes"]);
    assert!(user.says(&["file", "get", "/zfs/b/boat.txt"]).contains("sailors"));

    user.says(&["models", "remove", "embeddings"]);
    assert_eq!(indexing_grants(user), [""; 0]);
}
