use super::*;
use crate::{
    BlobOwner, Options, Realm,
    testing::{self, activate, component, key, options, stage},
};
use althing_protocol::sys;
use std::{fs, fs::File, sync::OnceLock, time::SystemTime};

/// Backdates every blob and waits until the current state is flushed.
async fn age(realm: &Realm) {
    let long_ago = SystemTime::now() - 2 * BLOB_AGE;
    for (hash, _) in realm.core.blobs.list().unwrap() {
        let hash = hash.to_string();
        let path = realm.core.options.dir.join("blobs/whole").join(&hash[..2]).join(&hash);
        File::options().append(true).open(path).unwrap().set_modified(long_ago).unwrap();
    }
    let store = &realm.core.store;
    while store.durable().index < store.view().applied().index {
        tokio::time::sleep(Duration::from_millis(5)).await;
    }
}

/// Runs garbage collection as if the log started at `first_kept`, and returns the surviving blobs.
async fn left(realm: &Realm, first_kept: u64) -> BTreeSet<Hash> {
    age(realm).await;
    remove_files(Arc::clone(&realm.core), first_kept).await.unwrap();
    realm.core.blobs.list().unwrap().into_iter().map(|(hash, _)| hash).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn image_is_retained_while_a_program_or_log_entry_needs_it() {
    let dir = tempfile::tempdir().unwrap();
    let options = Options { state_flush_idle_ms: 1, ..options(&dir.path().join("realm")) };
    testing::realm(&options.dir).await.shutdown().await.unwrap();
    let realm = Realm::open(options.clone()).await.unwrap();
    let upload = |n| realm.core.blobs.put(&component(n)).unwrap();
    let [kept, active, staged, passing, _stray] = [1, 2, 3, 4, 5].map(upload);
    let first = vec![
        stage("p", &kept),
        activate("p", &kept),
        stage("p", &active),
        activate("p", &active),
        // This image is staged and replaced before housekeeping runs.
        stage("p", &passing),
        stage("p", &staged),
    ];
    realm.submit_as(&key(1), first).await.unwrap();
    let all = BTreeSet::from([kept, active, staged, passing]);
    assert_eq!(left(&realm, realm.log.first_kept().unwrap()).await, all);

    // No program needs the images now, but the entries that loaded them are in the log.
    realm.submit_as(&key(1), vec![sys::disable("p"), sys::remove("p")]).await.unwrap();
    assert_eq!(left(&realm, realm.log.first_kept().unwrap()).await, all);
    realm.shutdown().await.unwrap();
    drop(realm);
    let realm = Realm::open(options).await.unwrap();
    assert_eq!(left(&realm, realm.log.first_kept().unwrap()).await, all);
    let next = realm.core.progress.applied() + 1;
    assert_eq!(left(&realm, next).await, BTreeSet::new(), "the log begins behind them");
    realm.shutdown().await.unwrap();
}

/// A blob owner whose blob is only set after the realm has opened.
#[derive(Default)]
struct Late(OnceLock<Hash>);

impl BlobOwner for Late {
    fn held(&self) -> Result<BTreeSet<Hash>> {
        self.0.get().map(|hash| [*hash].into()).ok_or_else(|| Error::unavailable("it starts"))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn blobs_of_external_owners_are_retained() {
    let dir = tempfile::tempdir().unwrap();
    let options = Options { state_flush_idle_ms: 1, ..options(&dir.path().join("realm")) };
    testing::realm(&options.dir).await.shutdown().await.unwrap();
    let opening = Opening::begin(options).await.unwrap();
    let late = Arc::default();
    opening.blobs().add_owner("late", Arc::<Late>::downgrade(&late));
    let realm = opening.finish().await.unwrap();
    let [held, _stray] = [b"a", b"b"].map(|bytes| realm.blobs().put(bytes).unwrap());
    age(&realm).await;
    remove_files(Arc::clone(&realm.core), 0).await.unwrap_err();
    assert_eq!(realm.blobs().list().unwrap().len(), 2);
    late.0.set(held).unwrap();
    assert_eq!(left(&realm, 0).await, [held].into());
    realm.shutdown().await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn an_abandoned_partial_snapshot_is_removed_while_the_node_runs() {
    let dir = tempfile::tempdir().unwrap();
    let realm = testing::realm(&dir.path().join("realm")).await;
    let received = realm.core.options.dir.join("transfer/in");
    fs::create_dir_all(&received).unwrap();
    let [old, young] = ["old.part", "young.part"].map(|name| received.join(name));
    for path in [&old, &young] {
        fs::write(path, "a part").unwrap();
    }
    let long_ago = SystemTime::now() - 10 * FILES_TICK * 24;
    File::options().append(true).open(&old).unwrap().set_modified(long_ago).unwrap();
    let receiving = realm.core.cluster.receiving.lock().await;
    remove_files(Arc::clone(&realm.core), 0).await.unwrap();
    assert!(old.exists(), "one is being received");
    drop(receiving);
    remove_files(Arc::clone(&realm.core), 0).await.unwrap();
    assert_eq!((old.exists(), young.exists()), (false, true));
    realm.shutdown().await.unwrap();
}
