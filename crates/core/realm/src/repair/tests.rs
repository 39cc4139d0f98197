use super::*;
use crate::{
    Freshness,
    testing::{
        copy, key, put, run,
        three::{Three, end, options, until},
    },
};
use althing_log::LogExtent;
use althing_protocol::{Kind, limits::CHECKPOINT_INTERVAL, sys, v1};
use althing_state::{Applied, Key, Scope};
use std::time::Duration;

fn applied(realm: &Realm) -> u64 {
    realm.core.progress.applied()
}

/// Proposes `count` empty ticks on `realm`, which must lead.
async fn tick(realm: &Realm, count: u64) {
    for _ in 0..count {
        let entry = realm.core.entry(v1::entry::Kind::Tick(v1::Tick {}));
        realm.core.intake.propose(entry, None).await.unwrap();
    }
}

/// Fills the log up to `index`, through the current leader.
async fn fill(nodes: &[&Arc<Realm>], index: u64) {
    until("a log so long", async || {
        let leads = nodes.iter().find(|node| node.standing().is_ok_and(|now| now.leads));
        let Some(leads) = leads else { return false };
        let from = applied(leads);
        let count = index.saturating_sub(from).min(4_096);
        tick(leads, count).await;
        let mut applied = leads.core.progress.watch();
        // The ticks are dropped if the node has lost leadership.
        let there = applied.wait_for(|now| *now >= from + count);
        let there = tokio::time::timeout(Duration::from_secs(2), there).await.is_ok();
        there && from + count >= index
    })
    .await;
}

/// Asserts that both nodes converge on the same state and log.
async fn same(realm: &Realm, other: &Realm) {
    until("the same entry", async || applied(realm) == applied(other)).await;
    let view = realm.core.store.view();
    let others = other.core.store.view();
    assert_eq!(view.applied(), others.applied());
    assert_eq!(view.state_hash().unwrap(), others.state_hash().unwrap());
}

/// Changes the value of `path` in the state on disk, without an entry.
fn tamper(options: &Options, path: &str) {
    let store = Store::open(&state_path(&options.dir)).unwrap();
    let mut tip = store.tip();
    let mut scope = Scope::new(tip.view());
    let key = Key::new("sys", path.as_bytes());
    let mut value = tip.view().get(&key).unwrap().unwrap().to_vec();
    *value.last_mut().unwrap() ^= 1;
    scope.put(key, value).unwrap();
    tip.merge(scope.into_writes());
    // The store flushes only a new position.
    let was = tip.applied().clone();
    tip.set_applied(Applied { timestamp_us: was.timestamp_us + 1, ..was });
    assert!(tip.freeze());
    store.flusher().flush().unwrap().unwrap();
}

fn swap(path: &str, from: &str, to: &str) -> v1::Instruction {
    let args = v1::CompareAndSwap {
        key: path.into(),
        expected: Some(v1::compare_and_swap::Expected::Value(from.into())),
        new_value: to.into(),
    };
    sys::compare_and_swap(&args)
}

async fn repair(options: &Options, contacts: &[Contact], is_dry_run: bool) -> Result<Repaired> {
    Realm::repair(options, contacts, is_dry_run, |_, _| {}).await
}

#[tokio::test(flavor = "multi_thread")]
async fn diverged_node_reports_the_entry_and_converges_after_repair() {
    let mut three = Three::new().await;
    let options = three.options();
    run(&three.first, sys::put("/kept", "right")).await;
    three.third.core.progress.reach(applied(&three.first)).await.unwrap();
    let third = std::mem::replace(&mut three.third, Arc::clone(&three.first));
    end(third).await;
    tamper(&options, "/kept");
    let third = Realm::open(options.clone()).await.unwrap();

    put(&three.first, "before", 3).await;
    let parts = vec![swap("/kept", "right", "changed")];
    let parts_at = three.first.submit_as(&key(1), parts).await.unwrap()[0].index;
    put(&three.first, "after", 3).await;
    fill(&[&three.first, &three.second, &third], CHECKPOINT_INTERVAL).await;
    until("the divergence", async || third.has_diverged()).await;
    let first = format!("first at entry {parts_at}");
    until("its beginning", async || third.stopped().unwrap().contains(&first)).await;

    // The other two nodes signed the checkpoint and keep running.
    let found = third.divergence().unwrap().unwrap();
    assert_eq!(found.checkpoint, CHECKPOINT_INTERVAL);
    let signers: Vec<_> = [101, 102].map(|n| key(n).public().to_string()).into();
    assert!(found.signers.len() == 2 && signers.iter().all(|key| found.signers.contains(key)));
    let begins = found.begins.unwrap();
    assert!(begins.is_first && begins.peer.starts_with("member "), "{begins:?}");
    assert!(begins.explanation.unwrap().to_string().contains("/kept"));
    put(&three.second, "without", 3).await;
    for node in [&three.first, &three.second] {
        node.view(Freshness::Linearizable).await.unwrap();
        assert_eq!(node.stopped(), None);
        assert_eq!(*node.core.cluster.decided.borrow(), CHECKPOINT_INTERVAL);
    }

    // The diverged node refuses requests, and does not start again.
    assert_eq!(third.view(Freshness::Local).await.unwrap_err().kind, Kind::Unavailable);
    let refused = third.submit_as(&key(1), vec![sys::put("/x", "y")]).await;
    assert_eq!(refused.unwrap_err().kind, Kind::Unavailable);
    end(third).await;
    let refused = Realm::open(options.clone()).await.unwrap_err();
    assert!(refused.message.contains(&first), "{refused}");

    let votes = LogExtent::read(&options.dir.join("log")).unwrap();
    let dry = repair(&options, &[], true).await.unwrap();
    assert!(dry.why.contains(&first) && dry.previous.is_none(), "{dry:?}");
    assert!(Divergence::read(&options.dir).unwrap().is_some());
    let done = repair(&options, &[], false).await.unwrap();
    assert_eq!((done.member, done.index >= votes.last), (3, true));
    // The new state covers all entries of the old log.
    let kept = LogExtent::read(&options.dir.join("log")).unwrap();
    assert_eq!((kept.node, kept.last), (votes.node, done.index));
    let previous = done.previous.unwrap();
    assert_eq!(previous, options.dir.with_file_name("realm.before-repair-1"));
    assert!(Divergence::read(&previous).unwrap().is_some());
    Store::open(&state_path(&previous)).unwrap();

    let third = Realm::open(options).await.unwrap();
    let copied =
        crate::checkpoint::vouch(&third.core.store, &third.core.id, done.index, &key(103)).unwrap();
    assert_eq!(copied, None, "it signs what it found itself");
    put(&third, "again", 3).await;
    same(&third, &three.first).await;
    same(&third, &three.second).await;
    end(third).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn repair_drops_uncommitted_entries_that_conflict_with_the_new_state() {
    let three = Three::new().await;
    until("the third leads", async || {
        // The transfer is rejected while a membership change is in progress.
        let _ = three.first.transfer_leader(Some(3)).await;
        three.third.standing().unwrap().leads
    })
    .await;
    put(&three.first, "before", 3).await;
    // Isolate the third node so that its entries are not replicated.
    let decided = applied(&three.third);
    three.third.core.cluster.links.close().await;
    tick(&three.third, 200).await;
    let options = options(three.dir.path(), 4);
    let options = Options { identity: three.options().identity, ..options };
    until("the tail", async || {
        let _ = fs::remove_dir_all(&options.dir);
        copy(&three.options().dir, &options.dir);
        LogExtent::read(&options.dir.join("log")).is_ok_and(|kept| kept.last >= decided + 200)
    })
    .await;
    fs::write(state_path(&options.dir), [7; 10_000]).unwrap();

    put(&three.first, "without", 3).await;
    let nobody = repair(&options, &[], false).await.unwrap_err();
    assert!(nobody.message.contains("--from"), "{nobody}");
    let done = repair(&options, &[three.contact()], false).await.unwrap();
    assert!(done.why.contains("state: "), "{}", done.why);
    assert!(decided < done.index && done.index < done.log_last, "{done:?}");
    assert_eq!(LogExtent::read(&options.dir.join("log")).unwrap().last, done.index);
    assert!(fs::read(state_path(&done.previous.unwrap())).unwrap() == [7; 10_000]);

    let third = Realm::open(options).await.unwrap();
    put(&three.first, "again", 3).await;
    same(&third, &three.first).await;
    // Without the first node, the quorum needs the repaired node's vote.
    end(three.first).await;
    third.view(Freshness::Linearizable).await.unwrap();
    put(&third, "as before", 3).await;
    same(&third, &three.second).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn node_that_lost_its_log_must_rejoin() {
    let three = Three::new().await;
    put(&three.first, "before", 3).await;
    let options = three.options();
    let Three { dir: _dir, first, third, .. } = three;
    end(third).await;
    let state = || Store::open(&state_path(&options.dir)).unwrap().durable();
    let before = state();
    for (what, path) in [("acknowledged bytes are missing", "log/wal"), ("no log", "log")] {
        fs::remove_dir_all(options.dir.join(path)).unwrap();
        let refused = repair(&options, &[], false).await.unwrap_err();
        assert_eq!(refused.kind, Kind::Conflict);
        for words in [what, "`althing member remove 3`", "`althing join`"] {
            assert!(refused.message.contains(words), "{words}: {refused}");
        }
    }
    assert_eq!(state(), before, "nothing is touched");
    end(first).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn repair_refuses_a_running_node_and_a_non_member() {
    let three = Three::new().await;
    let options = three.options();
    let running = repair(&options, &[], true).await.unwrap_err();
    assert_eq!(running.kind, Kind::Unavailable, "{running}");
    let Three { dir: _dir, first, second, third } = three;
    end(third).await;
    // No member sends its state to an unknown key.
    let mut stranger = options.clone();
    stranger.identity.as_mut().unwrap().key = key(77);
    let refused = repair(&stranger, &[], true).await.unwrap_err();
    assert!(refused.message.contains("belongs to no member"), "{refused}");
    run(&first, sys::member_remove(3)).await;
    // Wait for the Raft membership change. Until then, members accept the key and later drop the connection.
    for node in [&first, &second] {
        let is_gone = async || node.core.cluster.links.directory().peer(3).is_err();
        until("the end of the membership", is_gone).await;
    }
    let refused = repair(&options, &[], true).await.unwrap_err();
    assert!(refused.message.contains("was member 3 until"), "{refused}");
    end(first).await;
}
