//! The supervision of background tasks.

use crate::Bare;
use althing_context::{Features, Runs, Wake, note_error};
use althing_protocol::{Error, sys};
use althing_realm::now_us;
use althing_test_host::{TestHost, until, until_some};
use std::{
    future::pending,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
    time::Duration,
};

#[tokio::test]
async fn a_round_that_panics_is_started_again_and_reported() {
    let node = TestHost::new(Vec::new()).node().await;
    let mut features = Features::new(&node.realm, node.key.clone());
    let feature = features.add(Bare::new);
    let rounds = Arc::new(AtomicUsize::new(0));
    feature.0.repeat("fragile", Runs::OnLeader, &rounds, async |rounds| {
        assert!(rounds.fetch_add(1, SeqCst) > 0, "as the test wants");
        Ok(Wake::After(Duration::from_secs(3_600)))
    });
    feature.0.repeat("short", Runs::Everywhere, &rounds, async |_| Ok(Wake::Never));
    until("the second round", async || rounds.load(SeqCst) == 2).await;
    let [task] = &features.tasks()[..] else { panic!("the finished task is still listed") };
    assert_eq!((&*task.name, &*task.state), ("fragile", "runs"));
    assert_eq!(task.fault(now_us()), Some("has crashed"));
    features.stop().await.unwrap();
}

#[tokio::test]
async fn only_a_lasting_failure_is_a_fault_and_success_ends_it() {
    let node = TestHost::new(Vec::new()).node().await;
    let mut features = Features::new(&node.realm, node.key.clone());
    let feature = features.add(Bare::new);
    let faults = Arc::new(AtomicUsize::new(1));
    feature.0.repeat("failing", Runs::Everywhere, &faults, async |faults| {
        match faults.load(SeqCst) {
            0 => Ok(Wake::After(Duration::from_secs(3_600))),
            _ => Err(Error::denied("a grant is missing")),
        }
    });
    let since_us = until_some("a failure", async || features.tasks()[0].failing_since_us).await;
    let fault_after = |seconds: u64| features.tasks()[0].fault(since_us + seconds * 1_000_000);
    assert_eq!([10, 600].map(fault_after), [None, Some("keeps failing")]);
    faults.store(0, SeqCst);
    until("the recovery", async || fault_after(600).is_none()).await;
}

#[tokio::test]
async fn a_new_entry_wakes_work_that_waits_for_a_change() {
    let node = TestHost::new(Vec::new()).node().await;
    let feature = node.add(Bare::new);
    let seen = Arc::new(AtomicUsize::new(0));
    let realm = Arc::clone(&node.realm);
    feature.0.repeat("following", Runs::OnMembers, &seen, move |seen| {
        seen.store(*realm.applied().borrow() as usize, SeqCst);
        async { Ok(Wake::OnChange(Duration::ZERO)) }
    });
    for _ in 0..3 {
        node.submit(sys::put("/a", "b")).await;
        let applied = *node.realm.applied().borrow() as usize;
        until("the round", async || seen.load(SeqCst) >= applied).await;
    }
}

#[tokio::test]
async fn task_status_reports_its_last_error() {
    let node = TestHost::new(Vec::new()).node().await;
    let mut features = Features::new(&node.realm, node.key.clone());
    let feature = features.add(Bare::new);
    feature.0.spawn("steady", &feature, |_| pending());
    feature.0.spawn("troubled", &feature, async |_| {
        note_error(&Error::invalid("first"));
        note_error(&Error::unavailable("second"));
        pending::<()>().await;
    });
    let error = until_some("an error", async || features.tasks().remove(1).last_error).await;
    assert_eq!((error.kind.as_str(), error.message.as_deref()), ("unavailable", Some("second")));

    note_error(&Error::internal("of no background task"));
    let tasks = features.tasks();
    assert_eq!((&tasks[0].last_error, &tasks[1].last_error), (&None, &Some(error)));
    assert!(
        tasks.iter().all(|task| task.state == "runs" && task.crashed_us.is_none()),
        "{tasks:?}"
    );
}
