//! Tests the order in which jobs are claimed.

use super::*;
use althing_machine::jobs::PASSED_JOBS_MAX;
use althing_protocol::sys;

#[test]
fn priority_comes_first_and_then_the_authors_take_turns() {
    for at_once in [1, 7] {
        let mut world = house();
        world.ask_many(&founder(), &asking(work()), 4);
        world.ask_many(&phone(), &asking(work()), 2);
        for priority in [i32::MIN, i32::MAX] {
            world.ask(&asking(v1::JobSpec { priority, ..work() }));
        }
        let order: Vec<_> = (0..8).flat_map(|_| world.claim(&desktop(), at_once)).collect();
        assert_eq!(ids(&order), [8, 1, 5, 2, 6, 3, 4, 7]);
    }
}

#[test]
fn unsuitable_jobs_do_not_block_a_worker() {
    let mut world = house();
    world.ask_many(&phone(), &asking(on_gpu()), PASSED_JOBS_MAX);
    world.ask_many(&phone(), &asking(to("/mistyped")), PASSED_JOBS_MAX);
    world.grant(grant(&phone(), "sys", "get", ""));
    let unread = world.ask(&asking(v1::JobSpec { inputs: vec!["/in".into()], ..work() }));
    let task = world.ask(&asking(v1::JobSpec::of("task")));
    let plain = world.ask(&asking(work()));
    assert_eq!(ids(&world.claim(&laptop(), 9)), [plain]);
    world.grant(grant(&laptop(), "sys", "get", ""));
    assert_eq!(ids(&world.claim(&laptop(), 9)), [unread]);
    output(&world.run(&founder(), sys::put(jobs::package_path("task"), "")));
    assert_eq!(ids(&world.claim(&laptop(), 9)), [task]);
}

#[test]
fn lane_count_is_bounded_when_each_job_has_its_own_output_path() {
    let mut world = house();
    let asked: Vec<_> = (0..40).map(|n| world.ask(&asking(to(&format!("/out/{n}"))))).collect();
    assert_eq!(JobTables::of(&world.view()).lanes().unwrap().len(), 17);
    assert_eq!(ids(&world.claim(&desktop(), 40)), asked);
}

#[test]
fn limits_and_pauses_hold_jobs_back() {
    let mut world = house();
    let gpus = |jobs_max| vec![v1::JobLimit { selector: "gpu=yes".into(), jobs_max }];
    world.ask_many(&phone(), &asking(on_gpu()), 4);
    world.ask(&asking(work()));
    let all = vec!["type=work".to_owned()];
    world.configure(&v1::JobRulesChange {
        limit: gpus(2),
        pause: all.clone(),
        ..Default::default()
    });
    assert_eq!(world.claim(&desktop(), 9), []);
    world.configure(&v1::JobRulesChange { resume: all, ..Default::default() });
    let first = world.claim_as(&desktop(), &v1::JobClaim { room: gpus(1), ..claiming(9) });
    assert_eq!(ids(&first), [1, 5]);
    assert_eq!(ids(&world.claim(&desktop(), 9)), [2]);
    world.finish(first[0]);
    assert_eq!(ids(&world.claim(&desktop(), 9)), [3]);
}
