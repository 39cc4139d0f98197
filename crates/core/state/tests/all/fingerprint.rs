//! The chains after each entry are stored with its result, in memory or on disk.

use althing_state::{Applied, Fingerprint, Store, Writes};

fn expected(index: u64) -> Option<Fingerprint> {
    Some(Fingerprint::from(&crate::common::applied(index)))
}

/// Applies a Raft-internal entry, which advances the position but has no result.
fn blank(tip: &mut althing_state::Tip) {
    let applied = tip.applied().clone();
    tip.set_applied(Applied { index: applied.index + 1, ..applied });
}

#[test]
fn fingerprints_are_read_from_every_layer() {
    let store = crate::common::memory(Writes::new());
    let mut tip = store.tip();
    let mut flusher = store.flusher();
    for index in 1..=9 {
        crate::common::entry(&mut tip, &[]);
        match index {
            3 => {
                assert!(tip.freeze());
                flusher.flush().unwrap();
            }
            6 => assert!(tip.freeze()),
            _ => {}
        }
    }
    tip.publish();
    let view = store.view();
    for index in 1..=9 {
        assert_eq!(view.fingerprint(index).unwrap(), expected(index), "{index}");
        assert_eq!(view.result(index).unwrap(), Some(crate::common::result(index)));
    }
    assert_eq!(view.fingerprint(10).unwrap(), None, "not applied");
    assert_eq!(view.fingerprint(0).unwrap(), None, "no result is kept up to there");
}

#[test]
fn an_entry_without_a_result_does_not_advance_the_chains() {
    let store: Store = crate::common::memory(Writes::new());
    let mut tip = store.tip();
    let mut flusher = store.flusher();
    blank(&mut tip);
    blank(&mut tip);
    crate::common::entry(&mut tip, &[]);
    blank(&mut tip);
    for _ in 0..2 {
        let view = tip.view();
        let found = [1, 2, 3, 4, 5].map(|index| view.fingerprint(index).unwrap());
        assert_eq!(found, [None, None, expected(3), expected(3), None]);
        if tip.freeze() {
            flusher.flush().unwrap();
        }
        tip.publish();
    }
}

#[test]
fn pruned_entries_have_no_fingerprint() {
    let store = crate::common::memory(Writes::new());
    let mut tip = store.tip();
    let mut flusher = store.flusher();
    for _ in 1..=6 {
        crate::common::entry(&mut tip, &[]);
    }
    store.prune_results(4);
    assert!(tip.freeze());
    flusher.flush().unwrap();
    let view = store.view();
    let found = [2, 3, 4, 6].map(|index| view.fingerprint(index).unwrap());
    assert_eq!(found, [None, None, expected(4), expected(6)]);
}
