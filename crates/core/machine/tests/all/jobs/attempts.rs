//! Tests workers that fail, stall or misbehave.

use super::*;
use althing_protocol::{limits, sys};
use std::collections::BTreeSet;
use v1::job_fail::Cause;

#[test]
fn fencing_rejects_the_result_of_a_stalled_worker() {
    let mut world = house();
    world.ask(&asking(work()));
    let first = world.claim(&desktop(), 1)[0];
    assert_eq!((first.fence, world.job(1).attempt), (world.index, 1));
    world.now_us += TTL;
    world.refuses(&desktop(), result(first, &["/out/late"]), "has run out");
    assert_eq!(world.pass(0), ["jobs.queued"]);
    let second = world.claim(&desktop(), 1)[0];
    world.refuses(&desktop(), result(first, &["/out/late"]), "has the fence");
    world.refuses(&laptop(), result(second, &["/out/late"]), "another key");
    let done = world.run(&desktop(), result(second, &["/out/a"]));
    assert_eq!(done.events[0].data, br#"{"attempt":2,"id":1,"type":"work"}"#);
    world.refuses(&desktop(), result(second, &["/out/late"]), "is done");
    assert_eq!((world.value("/out/a"), world.value("/out/late")), (Some(b"v".into()), None));
}

#[test]
fn each_result_key_needs_a_declared_output_path_and_a_grant() {
    let mut world = house();
    world.ask(&asking(to("/out/a")));
    let held = world.claim(&desktop(), 1)[0];
    world.grant(v1::Grant { exclusive: true, ..grant(&laptop(), "sys", "put", "/out/a/own") });
    world.refuses(&desktop(), result(held, &["/out/a/1", "/out/ab"]), "outside the places");
    world.refuses(&desktop(), result(held, &["/out/a/1", "/out/a/own"]), "sys/put");
    world.refuses(&desktop(), result(held, &["/out/a/1"; limits::TXN_OPS_MAX + 1]), "at most 128");
    assert_eq!((world.value("/out/a/1"), world.job(1).state()), (None, JobState::Running));
}

#[test]
fn a_worker_with_all_grants_cannot_write_the_realms_rules() {
    let mut world = house();
    world.refuses(&phone(), jobs::request(&asking(to("/.althing/tasks"))), "another place");
    world.ask(&asking(to("/")));
    output(&world.run(&founder(), offer("w", "no")));
    let held = world.claim(&founder(), 1)[0];
    world.refuses(&founder(), result(held, &["/.althing/tasks/a"]), "outside the places");
}

#[test]
fn an_authors_package_writes_only_where_the_author_may() {
    let mut world = house();
    output(&world.run(&founder(), sys::put("/own.wasm", "")));
    for reader in [phone(), desktop()] {
        world.grant(grant(&reader, "sys", "get", ""));
    }
    let own = asking(v1::JobSpec { job_type: "/own.wasm".into(), ..work() });
    world.refuses(&phone(), jobs::request(&own), "sys/jobs.package");
    world.grant(grant(&phone(), "sys", jobs::PACKAGE, ""));
    world.refuses(&phone(), jobs::request(&own), "sys/put");
    world.grant(grant(&phone(), "sys", "put", "/out"));
    world.grant(v1::Grant { exclusive: true, ..grant(&desktop(), "sys", "put", "/out/gpu") });
    world.ask(&own);
    let held = world.claim(&desktop(), 1)[0];
    world.refuses(&desktop(), result(held, &["/out/gpu/a"]), &phone().public().to_string());
    output(&world.run(&desktop(), result(held, &["/out/a"])));
}

#[test]
fn false_labels_do_not_bypass_grants() {
    let mut world = house();
    let own =
        world.grant(v1::Grant { exclusive: true, ..grant(&desktop(), "sys", "put", "/out/gpu") });
    world.ask(&asking(v1::JobSpec { places: vec!["/out/gpu".into()], ..on_gpu() }));
    output(&world.run(&laptop(), offer("w", "yes")));
    assert_eq!(world.claim(&laptop(), 1), []);
    output(&world.run(&founder(), sys::revoke(own)));
    assert_eq!(ids(&world.claim(&laptop(), 1)), [1]);
}

#[test]
fn poison_job_is_dead_lettered_without_using_another_jobs_last_attempt() {
    let mut world = house();
    world.ask_many(&phone(), &asking(work()), 2);
    for expected in [&[1, 2][..], &[1, 2], &[1]] {
        assert_eq!(ids(&world.claim(&desktop(), 4)), expected);
        world.pass(TTL);
        world.pass(TTL);
    }
    assert_eq!((world.job(1).state(), world.job(1).attempt), (JobState::Dead, 3));
    assert_eq!(ids(&world.claim(&desktop(), 4)), [2]);
    output(&world.run(&phone(), jobs::retry(1)));
    assert_eq!((world.job(1).state(), world.job(1).attempt), (JobState::Queued, 0));
}

#[test]
fn the_back_off_doubles_and_differs_between_jobs() {
    let mut world = house();
    world.ask_many(&phone(), &asking(work()), 8);
    for longest in [10 * SECOND, 20 * SECOND] {
        let mut waits = BTreeSet::new();
        for held in world.claim(&desktop(), 8) {
            output(&world.run(&desktop(), failing(held, Cause::Passing)));
            waits.insert(world.job(held.id).start_us - world.now_us);
        }
        assert_eq!(waits.range(longest / 2..=longest).count(), 8, "{waits:?}");
        assert_eq!(world.claim(&desktop(), 8), []);
        world.pass(longest);
    }
}

#[test]
fn a_worker_shutdown_uses_no_attempt_and_keeps_checkpoint_and_log() {
    let mut world = house();
    world.ask(&asking(v1::JobSpec { attempts: 1, ..work() }));
    let held = world.claim(&desktop(), 1)[0];
    let log = "€".repeat(4_000);
    let checkpoint = Some(b"half".to_vec());
    let report = v1::JobProgress { held: Some(held), advance: None, log, checkpoint };
    for _ in 0..2 {
        world.pass(TTL - SECOND);
        output(&world.run(&desktop(), jobs::progress(&report)));
    }
    output(&world.run(&desktop(), failing(held, Cause::WorkerStops)));
    assert_eq!(ids(&world.claim(&laptop(), 1)), [1]);
    assert_eq!(JobTables::of(&world.view()).checkpoint(1).unwrap(), report.checkpoint);
    let log = JobTables::of(&world.view()).log(1).unwrap();
    assert_eq!((log.offset, log.text.len()), (24_000 - 16_383, 16_383));
}

#[test]
fn largest_jobs_and_events_fit_in_a_claim_outcome() {
    let mut world = house();
    let package = format!("/{}", "\"".repeat(limits::NAME_BYTES_MAX - 1));
    output(&world.run(&founder(), sys::put(package.as_str(), "")));
    world.grant(grant(&desktop(), "sys", "get", ""));
    let arguments = format!(r#"{{"a":"{}"}}"#, "x".repeat(limits::JOB_SPEC_BYTES_MAX - 40));
    world.ask_many(&founder(), &asking(v1::JobSpec { arguments, ..work() }), 3);
    world.ask_many(&founder(), &asking(v1::JobSpec::of(package)), 200);
    while !world.claim(&desktop(), limits::CLAIM_JOBS_MAX).is_empty() {}
    assert_eq!(world.pass(TTL).len(), 203);
}

#[test]
fn only_offline_workers_are_evicted() {
    let mut world = house();
    for number in 1..limits::WORKERS_MAX / 4 {
        output(&world.run(&desktop(), offer(&number.to_string(), "no")));
    }
    world.refuses(&desktop(), offer("more", "no"), "one key may have 64");
    world.pass(DAY);
    output(&world.run(&desktop(), offer("more", "no")));
    world.refuses(&desktop(), jobs::claim(&claiming(1)), "has no offer");
}
