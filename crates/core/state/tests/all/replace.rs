//! Replacing the state of a running store with a snapshot.

use crate::common::{Model, Numbers};
use althing_protocol::Hash;
use althing_state::{
    CheckpointValues, Fingerprint, StateError, Store, Tip, Writes,
    snapshot::{Header, SnapshotError, write},
};

const KEYSPACES: [&str; 2] = ["a", "a.b"];

/// A snapshot of a store that has applied `entries`, and its model.
fn snapshot(seed: u64, entries: u64) -> (Vec<u8>, Model) {
    let mut numbers = Numbers(seed);
    let store = crate::common::memory(Writes::new());
    let mut tip = store.tip();
    let mut model = Model::new();
    run(&mut tip, &mut model, &mut numbers, entries);
    let mut bytes = Vec::new();
    write(&tip.view(), &mut bytes).unwrap();
    (bytes, model)
}

fn run(tip: &mut Tip, model: &mut Model, numbers: &mut Numbers, entries: u64) {
    for _ in 0..entries {
        let writes = crate::common::random_writes(numbers);
        crate::common::entry(tip, &writes);
        crate::common::apply_to_model(model, &writes);
    }
}

/// Creates a store with both flushed and unflushed writes.
fn begun(seed: u64) -> (Store, Tip, Model) {
    let mut numbers = Numbers(seed);
    let store = crate::common::memory(Writes::new());
    let mut tip = store.tip();
    let mut flusher = store.flusher();
    let mut model = Model::new();
    run(&mut tip, &mut model, &mut numbers, 10);
    assert!(tip.freeze());
    flusher.flush().unwrap();
    run(&mut tip, &mut model, &mut numbers, 5);
    tip.publish();
    (store, tip, model)
}

/// Asserts that the store is at the snapshot's position, and has nothing of the old state.
fn assert_replaced(store: &Store, header: &Header, model: &Model) {
    assert_eq!(store.durable(), header.applied);
    assert_eq!(store.view().applied(), &header.applied);
    assert_eq!(store.state_hash_durable(), header.state_hash);
    assert_eq!(store.check().unwrap().state_hash, header.state_hash);
    crate::common::assert_holds(&store.view(), model, &KEYSPACES);
    let index = header.applied.index;
    assert!(
        (0..=index).all(|at| store.view().result(at).unwrap().is_none()),
        "results of the old state"
    );
    let values = CheckpointValues {
        index,
        entry_chain: header.applied.entry_chain,
        result_chain: header.applied.result_chain,
        state_hash: header.state_hash,
    };
    assert_eq!(store.checkpoint_last().unwrap(), Some(values));
    assert_eq!(store.check().unwrap().checkpoints, 1);
}

#[test]
fn the_store_continues_from_the_snapshots_state() {
    for seed in 0..8 {
        let (store, mut tip, _) = begun(seed);
        store.meta_put("kept", b"of the node").unwrap();
        let old = CheckpointValues {
            index: 7,
            entry_chain: Hash([1; 32]),
            result_chain: Hash([2; 32]),
            state_hash: Hash([3; 32]),
        };
        store.checkpoint_put(&old).unwrap();
        let (bytes, mut model) = snapshot(seed + 100, 40);
        let header = tip.replace(bytes.as_slice(), &[("with", b"it")]).unwrap();
        assert_eq!(header.applied, crate::common::applied(40));
        assert_replaced(&store, &header, &model);
        assert_eq!(store.meta_get("kept").unwrap().as_deref(), Some(&b"of the node"[..]));
        assert_eq!(store.meta_get("with").unwrap().as_deref(), Some(&b"it"[..]));

        let mut numbers = Numbers(seed + 200);
        run(&mut tip, &mut model, &mut numbers, 6);
        assert!(tip.freeze());
        let flushed = store.flusher().flush().unwrap().unwrap();
        assert_eq!(flushed.applied, crate::common::applied(46));
        assert_eq!(flushed.state_hash, crate::common::hash_from_scratch(&model));
        crate::common::assert_holds(&store.view(), &model, &KEYSPACES);
        assert_eq!(store.view().result(46).unwrap(), Some(crate::common::result(46)));
    }
}

#[test]
fn replace_is_durable_and_repeatable() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("state.redb");
    drop(Store::create(&path, crate::common::GENESIS, Writes::new()).unwrap());
    for (seed, entries) in [(1, 20), (2, 30), (3, 25)] {
        let (bytes, model) = snapshot(seed, entries);
        let store = Store::open(&path).unwrap();
        let header = store.tip().replace(bytes.as_slice(), &[]).unwrap();
        drop(store);
        assert_replaced(&Store::open(&path).unwrap(), &header, &model);
    }
}

#[test]
fn earlier_views_keep_the_old_state_until_they_expire() {
    let (store, mut tip, model) = begun(5);
    let view = store.view();
    let (bytes, _) = snapshot(6, 40);
    let header = tip.replace(bytes.as_slice(), &[]).unwrap();
    crate::common::assert_holds(&view, &model, &KEYSPACES);
    assert_eq!(view.applied(), &crate::common::applied(15));
    assert_eq!(view.fingerprint(15).unwrap(), Some(Fingerprint::from(&crate::common::applied(15))));

    crate::common::entry(&mut tip, &[(crate::common::key("next"), Some(b"value".to_vec()))]);
    assert!(tip.freeze());
    store.flusher().flush().unwrap();
    assert_eq!(store.expire_views(u64::MAX), 1, "the generation before the replacement");
    let error = view.get(&crate::common::key("not in memory")).unwrap_err();
    assert!(matches!(error, StateError::ViewExpired(_)), "{error}");
    assert_eq!(store.view().applied().index, header.applied.index + 1);
}

#[test]
fn a_refused_snapshot_changes_nothing() {
    let (store, mut tip, mut model) = begun(7);
    let (whole, _) = snapshot(8, 40);
    let mut flipped = whole.clone();
    flipped[whole.len() / 2] ^= 1;
    let mut elsewhere = Vec::new();
    let backend = althing_state::InMemoryBackend::new();
    let other = Store::create_with_backend(backend, b"other", Writes::new(), &Default::default());
    write(&other.unwrap().view(), &mut elsewhere).unwrap();
    for (bytes, expected) in [
        (&whole[..whole.len() - 1], "truncated"),
        (&flipped, "damaged"),
        (&elsewhere, "not of realm"),
        (&b"no snapshot at all"[..], "not an Althing snapshot"),
    ] {
        let error = tip.replace(bytes, &[("never", b"written")]).unwrap_err();
        assert!(!matches!(error, SnapshotError::State(_)), "{error}");
        assert!(error.to_string().contains(expected), "{expected}: {error}");
        crate::common::assert_holds(&store.view(), &model, &KEYSPACES);
        assert_eq!(store.durable(), crate::common::applied(10));
        assert_eq!(store.meta_get("never").unwrap(), None);
    }
    run(&mut tip, &mut model, &mut Numbers(9), 5);
    assert!(tip.freeze());
    let flushed = store.flusher().flush().unwrap().unwrap();
    assert_eq!(flushed.state_hash, crate::common::hash_from_scratch(&model));
    assert_eq!(store.check().unwrap().results, 20);
}

#[test]
#[should_panic(expected = "the flusher writes")]
fn replace_is_not_allowed_during_a_flush() {
    let (_store, mut tip, _) = begun(1);
    assert!(tip.freeze());
    let _ = tip.replace(snapshot(2, 20).0.as_slice(), &[]);
}
