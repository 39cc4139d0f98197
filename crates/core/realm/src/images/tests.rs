use super::*;
use crate::{
    Identity, Opening, Options, Realm,
    testing::{self, activate, component, key, options, run, stage, three::until},
    unfit::Unfit,
};
use althing_protocol::v1;
use std::{
    fs,
    sync::atomic::{AtomicU32, Ordering},
    thread,
};
use tempfile::TempDir;

/// Not a valid component, so it is rejected immediately.
const BYTES: &[u8] = b"no component";

/// Creates an image store that fetches missing images from `source`.
async fn images(
    dir: &TempDir,
    source: impl Fn(&NodeImages, &Hash) -> Result<()> + Send + Sync + 'static,
) -> Arc<NodeImages> {
    testing::realm(dir.path()).await.shutdown().await.unwrap();
    let images = Arc::clone(&Opening::open(options(dir.path())).unwrap().core.execution.images);
    let of = Arc::downgrade(&images);
    images.set_source(Box::new(move |hash, _| source(&of.upgrade().unwrap(), hash)));
    images
}

fn nowhere() -> Result<()> {
    Err(Error::not_found("it is nowhere"))
}

#[tokio::test(flavor = "multi_thread")]
async fn failed_background_fetch_is_retried_if_it_became_urgent() {
    let dir = TempDir::new().unwrap();
    let tries = AtomicU32::new(0);
    let images = images(&dir, move |images, hash| {
        if tries.fetch_add(1, Ordering::Relaxed) == 0 {
            // Make this background fetch urgent before the apply thread starts waiting on it.
            images.enqueue(hash, true).unwrap();
            return nowhere();
        }
        images.blobs.put(BYTES).unwrap();
        Ok(())
    })
    .await;
    let hash = Hash::of(BYTES);
    let refused = images.load(&hash, false).unwrap().map(|_| ()).unwrap_err();
    assert!(refused.message.contains("WebAssembly"), "{refused}");
    images.close();
}

#[tokio::test(flavor = "multi_thread")]
async fn unavailable_image_blocks_apply_but_fails_queries() {
    let dir = TempDir::new().unwrap();
    let images = images(&dir, |_, _| nowhere()).await;
    let hash = Hash::of(BYTES);
    // A query gets an error instead of waiting, and the node stays fit to lead.
    let halt = images.image(&hash).map(|_| ()).unwrap_err();
    assert!(halt.to_string().contains("it is nowhere"), "{halt}");
    assert_eq!(images.waits_for(), None);
    let waiting = Arc::clone(&images);
    let apply = thread::spawn(move || {
        IS_APPLY.set(true);
        waiting.image(&hash).map(|_| ())
    });
    let waits = Some(Unfit::AwaitsImage(hash));
    until("apply waits", async || images.waits_for() == waits).await;
    images.close();
    let halt = apply.join().unwrap().unwrap_err();
    assert!(halt.to_string().contains("the realm is shutting down"), "{halt}");
}

#[tokio::test(flavor = "multi_thread")]
async fn node_can_shut_down_while_blocked_on_an_image() {
    let dir = TempDir::new().unwrap();
    let realm = testing::realm(dir.path()).await;
    let image = realm.core.blobs.put(&component(1)).unwrap();
    run(&realm, stage("p", &image)).await;
    run(&realm, activate("p", &image)).await;
    realm.shutdown().await.unwrap();
    drop(realm);
    // With an identity, the node may get the image from a peer, so it waits instead of stopping.
    let identity =
        Identity { key: key(200), listen: None, address: String::new(), labels: Vec::new() };
    let options = Options { identity: Some(identity), ..options(dir.path()) };
    fs::remove_dir_all(dir.path().join("cache")).unwrap();
    let blobs = dir.path().join("blobs");
    let away = dir.path().join("away");
    fs::rename(&blobs, &away).unwrap();
    let realm = Realm::open(options.clone()).await.unwrap();
    let increment = || v1::Instruction::new("p", "increment", br#"{"by": 2}"#.to_vec());
    let caller = Arc::clone(&realm);
    let call = tokio::spawn(async move { caller.submit_as(&key(1), vec![increment()]).await });
    until("apply waits", async || realm.core.execution.images.waits_for().is_some()).await;
    realm.shutdown().await.unwrap();
    call.await.unwrap().unwrap_err();
    drop(realm);

    // The entry is still in the log, and is applied once the image is restored.
    fs::remove_dir_all(&blobs).unwrap();
    fs::rename(&away, &blobs).unwrap();
    let realm = Realm::open(options).await.unwrap();
    let outcome = realm.submit_as(&key(1), vec![increment()]).await.unwrap().remove(0);
    let Some(v1::outcome::Result::Output(output)) = outcome.result else { panic!("{outcome:?}") };
    assert!(String::from_utf8_lossy(&output).contains('4'), "{output:?}");
    realm.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn progress_reports_bytes_and_keeps_the_last_failure_during_a_retry() {
    let dir = TempDir::new().unwrap();
    let images = images(&dir, |_, _| nowhere()).await;
    // Stop the worker threads so that jobs stay queued.
    images.close();
    let hash = images.blobs.put(BYTES).unwrap();
    images.enqueue(&hash, true).unwrap();
    assert_eq!(images.waits_for(), Some(Unfit::Compiling(hash)));
    assert_eq!(images.progress(&hash), "has 12 bytes of it");
    images.image_cache.lock().end(&hash, Err(Halt::new("no memory")));
    assert_eq!(images.prepare(&hash).unwrap().state, ImageState::Compiling);
    assert!(images.progress(&hash).contains("no memory"));
}
