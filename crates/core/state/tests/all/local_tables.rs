//! Tests the node-local tables: results and their pruning, checkpoints and blobs.

use crate::common::disk::Disk;
use althing_protocol::Hash;
use althing_state::{CheckpointValues, Options, Store};

fn checkpoint(index: u64) -> CheckpointValues {
    let hash = |n: u64| Hash::of(&(index + n).to_le_bytes());
    CheckpointValues { index, entry_chain: hash(1), result_chain: hash(2), state_hash: hash(3) }
}

#[test]
fn checkpoints_and_blobs_survive_a_restart() {
    let disk = Disk::default();
    let options = Options::default();
    let store = Store::create_with_backend(
        disk.clone(),
        crate::common::GENESIS,
        Default::default(),
        &options,
    )
    .unwrap();
    assert_eq!(store.checkpoint_last().unwrap(), None);
    assert_eq!(store.meta_get("vote").unwrap(), None);
    for index in [10, 30, 20] {
        store.checkpoint_put(&checkpoint(index)).unwrap();
    }
    store.meta_put("vote", b"one").unwrap();
    store.meta_put("vote", b"two").unwrap();
    store.checkpoints_prune(20).unwrap();
    drop(store);

    let store = Store::open_with_backend(Disk::of(disk.image()), &options).unwrap();
    assert_eq!(store.genesis().as_ref(), crate::common::GENESIS);
    assert_eq!(store.checkpoint_get(10).unwrap(), None);
    assert_eq!(store.checkpoint_get(20).unwrap(), Some(checkpoint(20)));
    assert_eq!(store.checkpoint_last().unwrap(), Some(checkpoint(30)));
    assert_eq!(store.meta_get("vote").unwrap().as_deref(), Some(&b"two"[..]));
    assert_eq!(store.check().unwrap().checkpoints, 2);
}

#[test]
fn the_next_flush_prunes_results_below_the_floor() {
    let store = crate::common::memory(Default::default());
    let mut tip = store.tip();
    let mut flusher = store.flusher();
    for _ in 0..10 {
        crate::common::entry(&mut tip, &[]);
    }
    assert!(tip.freeze());
    flusher.flush().unwrap();
    assert_eq!(store.view().result(1).unwrap(), Some(crate::common::result(1)));

    for _ in 0..10 {
        crate::common::entry(&mut tip, &[]);
    }
    store.prune_results(14);
    store.prune_results(5);
    assert!(tip.freeze());
    flusher.flush().unwrap();
    let kept: Vec<u64> = (0..25).filter(|i| store.view().result(*i).unwrap().is_some()).collect();
    assert_eq!(kept, (14..=20).collect::<Vec<_>>());
}

#[test]
fn a_note_is_not_hashed_and_is_pruned_with_its_result() {
    let store = crate::common::memory(Default::default());
    let mut tip = store.tip();
    let mut flusher = store.flusher();
    let hash = store.state_hash_durable();
    let noted = || (0..9).filter(|i| store.view().note(*i).unwrap().is_some()).collect::<Vec<_>>();
    assert!(noted().is_empty(), "a file without the table has no notes");
    for (index, expected) in [(1, &[1][..]), (2, &[1]), (3, &[1, 3]), (4, &[1, 3]), (5, &[3, 5])] {
        tip.record_noted(index, *b"result", (index % 2 == 1).then(Vec::new));
        tip.set_applied(althing_state::Applied { index, ..tip.applied().clone() });
        store.prune_results(index.saturating_sub(3));
        assert!(tip.freeze());
        assert_eq!(store.view().note(index).unwrap().is_some(), index % 2 == 1);
        flusher.flush().unwrap();
        assert_eq!(noted(), expected);
    }
    assert_eq!(store.check().unwrap().state_hash, hash);
}
