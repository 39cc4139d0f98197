//! Tests work that runs only on the lease holder or the leader.

use crate::Bare;
use althing_context::lease::{self, LeaseTerms};
use althing_context::{Runs, Wake};
use althing_realm::Freshness;
use althing_test_host::{TestHost, TestNode, until, until_some};
use futures::{FutureExt as _, future::ok};
use parking_lot::Mutex;
use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

const LEASE: &str = "althing/test";
/// Longer than the test timeout, so the lease is freed only by an explicit release.
const TTL: Duration = Duration::from_secs(600);

/// The indices of the nodes that are currently working.
#[derive(Clone, Default)]
struct Workers(Arc<Mutex<Vec<usize>>>);

impl Workers {
    fn now(&self) -> Vec<usize> {
        self.0.lock().clone()
    }

    /// Marks node `place` as working until cancelled.
    async fn work(self, place: usize) {
        self.0.lock().push(place);
        let _working = Working(self, place);
        pending::<()>().await;
    }

    /// Waits for a node to start working, asserts that it is the only one, and returns its index.
    async fn the_one(&self) -> usize {
        let now = until_some("a node works", async || Some(self.now()).filter(|it| !it.is_empty()));
        let now = now.await;
        assert_eq!(now.len(), 1, "{now:?}");
        now[0]
    }
}

struct Working(Workers, usize);

impl Drop for Working {
    fn drop(&mut self) {
        let Self(workers, place) = self;
        workers.0.lock().retain(|other| other != place);
    }
}

async fn holder(node: &TestNode) -> Option<Vec<u8>> {
    let view = node.realm.view(Freshness::Linearizable).await.unwrap();
    lease::find(&view, LEASE).unwrap().map(|lease| lease.holder)
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leased_work_runs_on_one_node_and_fails_over_when_it_stops() {
    let nodes = TestHost::new(lease::grants()).cluster(3).await;
    let workers = Workers::default();
    let tries = Arc::new(AtomicUsize::new(0));
    let features: Vec<_> = nodes.iter().map(|node| node.add(Bare::new)).collect();
    for (place, feature) in features.iter().enumerate() {
        let node = feature.0.clone();
        let workers = workers.clone();
        let tries = Arc::clone(&tries);
        let ask = move || {
            tries.fetch_add(1, Ordering::Relaxed);
            ok(Some((LeaseTerms { name: LEASE.into(), note: "a test", ttl: TTL }, ())))
        };
        let work = move |_, ()| workers.clone().work(place);
        feature.0.spawn_graceful("competing", &Arc::new(node), move |node| {
            let (ask, work) = (ask.clone(), work.clone());
            async move { node.while_leased(node.stopping(), ask, work).await }
        });
    }

    let first = workers.the_one().await;
    let before = tries.load(Ordering::Relaxed);
    until("the others try again", async || tries.load(Ordering::Relaxed) >= before + 4).await;
    assert_eq!(workers.now(), [first]);
    assert_eq!(holder(&nodes[0]).await.unwrap(), nodes[first].key.public().0);

    nodes[first].stop(&features[first]).await;
    let second = workers.the_one().await;
    assert_ne!(second, first);
    assert_eq!(holder(&nodes[0]).await.unwrap(), nodes[second].key.public().0);

    // Stop the standby before the holder, so that the lease is not reacquired.
    for place in [3 - first - second, second] {
        nodes[place].stop(&features[place]).await;
    }
    assert!(workers.now().is_empty());
    until("the lease is free", async || holder(&nodes[0]).await.is_none()).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leader_only_work_is_cancelled_when_leadership_moves() {
    let nodes = TestHost::new(Vec::new()).cluster(3).await;
    let workers = Workers::default();
    for (place, node) in nodes.iter().enumerate() {
        let feature = node.add(Bare::new);
        feature.0.repeat("leading", Runs::OnLeader, &Arc::new(workers.clone()), move |workers| {
            (*workers).clone().work(place).map(|()| Ok(Wake::Never))
        });
    }
    // Node 0 becomes leader twice, so its work must restart.
    for place in [0, 1, 0] {
        let realm = &nodes[place].realm;
        until("only the leader works", async || {
            if !realm.leads() {
                // A transfer fails during an election. The next poll retries.
                realm.transfer_leader(Some(realm.me())).await.ok();
            }
            realm.leads() && workers.now() == [place]
        })
        .await;
    }
}
