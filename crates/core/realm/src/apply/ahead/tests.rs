use super::*;
use crate::{
    Realm,
    replica::Work,
    testing::{Follower, activate, component, copy, entries, options, realm, run, stage},
};
use althing_protocol::Hash;
use althing_state::Applied;
use prost::Message;
use tempfile::TempDir;

/// A node that has applied all but the last entry, which calls the counter contract.
struct Behind {
    node: Follower,
    call: Committed,
    /// The realm's position and chains after the call.
    expected: Applied,
    _dir: TempDir,
}

impl Behind {
    async fn new() -> Self {
        let dir = TempDir::new().unwrap();
        let first = dir.path().join("first");
        let second = dir.path().join("second");
        let realm = realm(&first).await;
        let image = Hash::of(&component(0));
        realm.blobs().put(&component(0)).unwrap();
        run(&realm, stage("counter", &image)).await;
        run(&realm, activate("counter", &image)).await;
        realm.shutdown().await.unwrap();
        drop(realm);
        copy(&first, &second);

        let realm = Realm::open(options(&first)).await.unwrap();
        run(&realm, v1::Instruction::new("counter", "increment", b"{}".to_vec())).await;
        let node = Follower::open(&second);
        node.core.execution.images.here(&image).unwrap();
        let mut missed = entries(&realm, node.core.progress.applied() + 1).await;
        let call = missed.pop().unwrap();
        let expected = realm.core.store.view().applied().clone();
        node.apply(missed).await;
        realm.shutdown().await.unwrap();
        Self { node, call, expected, _dir: dir }
    }

    /// Returns a copy of the call's entry, modified by `alter`.
    fn altered(&self, alter: impl FnOnce(&mut v1::Entry)) -> Committed {
        let mut entry = v1::Entry::decode(self.call.bytes.clone().unwrap()).unwrap();
        alter(&mut entry);
        Committed { bytes: Some(entry.encode_to_vec().into()), ..self.call.clone() }
    }

    /// Executes `entry` speculatively and returns whether the result was kept.
    async fn run_ahead(&self, entry: &Committed) -> bool {
        let work = self.node.replica.work.load_full().unwrap();
        work.send(Work::Ahead(entry.index, entry.bytes.clone().unwrap())).unwrap();
        // The apply thread works in order, so an empty batch acts as a barrier.
        self.node.apply(Vec::new()).await;
        assert_eq!(self.node.core.store.view().applied().index, self.call.index - 1);
        self.node.replica.applier.0.lock().unwrap().as_ref().unwrap().ahead.is_some()
    }

    fn assert_is_level(self) {
        assert_eq!(self.node.core.store.view().applied(), &self.expected);
        self.node.close();
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn speculative_result_is_reused_and_matches_normal_execution() {
    let behind = Behind::new().await;
    assert!(behind.run_ahead(&behind.call).await);
    let applier = &behind.node.replica.applier;
    applier.apply_in_place(std::slice::from_ref(&behind.call)).unwrap().unwrap();
    behind.assert_is_level();
}

#[tokio::test(flavor = "multi_thread")]
async fn speculative_result_is_discarded_if_the_entry_is_replaced() {
    let behind = Behind::new().await;
    assert!(behind.run_ahead(&behind.altered(|entry| entry.timestamp_us += 1_000)).await);
    behind.node.apply(vec![behind.call.clone()]).await;
    behind.assert_is_level();
}

#[tokio::test(flavor = "multi_thread")]
async fn speculation_requires_the_next_index_and_a_compiled_image() {
    let behind = Behind::new().await;
    assert!(
        !behind.run_ahead(&Committed { index: behind.call.index + 1, ..behind.call.clone() }).await
    );
    behind.node.core.execution.images.forget(&Hash::of(&component(0)));
    assert!(!behind.run_ahead(&behind.call).await);
    behind.node.apply(vec![behind.call.clone()]).await;
    behind.assert_is_level();
}

#[tokio::test(flavor = "multi_thread")]
async fn bad_signature_is_rejected_after_speculative_execution() {
    let behind = Behind::new().await;
    let forged = behind.altered(|entry| {
        let Some(v1::entry::Kind::Signed(signed)) = &mut entry.kind else { panic!("{entry:?}") };
        signed.envelope.as_mut().unwrap().signature[0] ^= 1;
    });
    behind.node.core.verified.check_after(0);
    assert!(behind.run_ahead(&forged).await);
    let mut ran = althing_log::Replica::apply(&behind.node.replica, vec![forged]).await.unwrap();
    let error = ran.remove(0).remove(0).into_output().unwrap_err();
    assert!(error.message.contains("signature"), "{error}");
    behind.node.close();
}
