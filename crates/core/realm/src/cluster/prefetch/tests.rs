use super::*;
use crate::{
    Bulk, Realm, View,
    images::ImageState,
    testing::{
        self, activate, component, key, put, run, stage,
        three::{Three, until},
    },
};
use althing_blobs::{Chunk, PARTIALS_MAX};
use althing_peers::{Pipe, limits::STREAMS_MAX};
use althing_protocol::{Kind, sys};
use futures::future::{BoxFuture, join_all};
use std::fs;
use tempfile::TempDir;

/// Removes an image from a node, as if its state had come in a snapshot.
fn lose(node: &Realm, hash: &Hash) {
    // Empty the cache, so that the image must be compiled again.
    let cache = node.core.options.dir.join("cache");
    fs::remove_dir_all(&cache).unwrap();
    fs::create_dir(&cache).unwrap();
    remove_blob(node, hash);
    node.core.execution.images.forget(hash);
}

fn remove_blob(node: &Realm, hash: &Hash) {
    let dir = &node.core.options.dir;
    let name = hash.to_string();
    fs::remove_file(dir.join("blobs/whole").join(&name[..2]).join(&name)).unwrap();
}

fn has(node: &Realm, hash: &Hash) -> bool {
    node.core.blobs.size(hash).unwrap().is_some()
}

/// Three nodes with a program that can be rolled back to the first of its two images.
async fn deployed() -> (Three, Vec<u8>, Hash) {
    let three = Three::new().await;
    let before = component(1);
    let [old, new] = [&before, &component(2)].map(|c| three.first.core.blobs.put(c).unwrap());
    for image in [&old, &new] {
        run(&three.first, stage("p", image)).await;
        run(&three.first, activate("p", image)).await;
    }
    let index = three.first.core.progress.applied();
    for node in [&three.second, &three.third] {
        node.core.progress.reach(index).await.unwrap();
    }
    (three, before, old)
}

#[tokio::test(flavor = "multi_thread")]
async fn rollback_images_are_fetched_after_a_snapshot() {
    let (three, _, old) = deployed().await;
    lose(&three.third, &old);
    // Simulate a snapshot install: no entry or call references the image.
    three.third.core.cluster.members_changed.send_replace(());
    until("the image", async || has(&three.third, &old)).await;
    for node in [three.first, three.second, three.third] {
        node.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn rollback_to_an_unavailable_image_does_not_block_the_realm() {
    let (three, bytes, old) = deployed().await;
    let nodes = [&three.first, &three.second, &three.third];
    nodes.into_iter().for_each(|node| lose(node, &old));
    let rollback =
        || sys::rollback(&v1::Rollback { program: "p".into(), ..v1::Rollback::default() });
    let refused = three.first.submit_as(&key(1), vec![rollback()]).await.unwrap_err();
    assert_eq!(refused.kind, Kind::NotFound, "{refused}");
    put(&three.second, "after", 1).await;

    // Once one node has the image, it is replicated to a quorum before the rollback.
    three.third.core.blobs.put(&bytes).unwrap();
    run(&three.first, rollback()).await;
    let ready =
        |node: &&Arc<Realm>| node.core.execution.images.status(&old).state == ImageState::Ready;
    assert!(nodes.into_iter().filter(ready).count() >= 2);
    for node in nodes {
        node.shutdown().await.unwrap();
    }
}

/// A mock bulk store that holds each pipe open until the peer closes it.
struct Stalled;

impl Bulk for Stalled {
    fn serve(self: Arc<Self>, mut pipe: Pipe) -> BoxFuture<'static, ()> {
        Box::pin(async move { drop(pipe.recv().await) })
    }

    fn size(&self, _: &View, _: &[u8], _: &[u8]) -> Option<u64> {
        None
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn image_blocking_apply_bypasses_other_transfers() {
    let (three, _, old) = deployed().await;
    let node = &three.third;
    let active = Hash::of(&component(2));
    until("the end of compiling", async || node.core.execution.images.counts().1 == 0).await;
    // Simulate a stuck transfer holding the lock. Both images queue behind it.
    let turn = node.core.cluster.fetching.lock().await;
    for image in [&old, &active] {
        lose(node, image);
        node.core.execution.images.prepare_from_anywhere(image).unwrap();
    }
    // Exhaust the limit on partial uploads.
    for n in 0..PARTIALS_MAX as u8 {
        let chunk = Chunk { offset: 0, bytes: b"a", hash: Hash::of(b"a") };
        node.blobs().receive(&Hash([n; 32]), 2, chunk).unwrap();
    }
    // Saturate the connection to the image's only source with capsule streams.
    remove_blob(&three.first, &active);
    let stalled: Arc<dyn Bulk> = Arc::new(Stalled);
    three.second.attach(Arc::downgrade(&stalled));
    let pipes = join_all((0..STREAMS_MAX).map(|_| node.pipe(three.second.me()))).await;

    run(&three.first, v1::Instruction::new("p", "increment", b"{}".to_vec())).await;
    let index = three.first.core.progress.applied();
    until("the call", async || node.core.progress.applied() >= index).await;
    assert!(has(node, &active) && !has(node, &old));
    drop((turn, pipes));
    until("the other image", async || has(node, &old)).await;
    for node in [three.first, three.second, three.third] {
        node.shutdown().await.unwrap();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn entries_already_in_the_log_are_scanned_at_startup() {
    let dir = TempDir::new().unwrap();
    let realm = testing::realm(&dir.path().join("realm")).await;
    let image = realm.core.blobs.put(&component(1)).unwrap();
    put(&realm, "before", 1).await;
    run(&realm, stage("p", &image)).await;
    put(&realm, "after", 1).await;
    realm.core.execution.images.forget(&image);
    scan_existing_entries(&realm.core, 1).await.unwrap();
    let state = || realm.core.execution.images.status(&image).state;
    assert!([ImageState::Compiling, ImageState::Ready].contains(&state()), "{:?}", state());
    until("the image is ready", async || state() == ImageState::Ready).await;
    realm.shutdown().await.unwrap();
}
