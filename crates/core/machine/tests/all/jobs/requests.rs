//! Tests job requests, start times, deadlines and retention.

use super::*;
use v1::job_fail::Cause;

#[test]
fn an_author_cannot_read_through_a_worker_or_cancel_others_jobs() {
    let mut world = house();
    let reading = asking(v1::JobSpec { inputs: vec!["/secret".into()], ..work() });
    world.refuses(&phone(), jobs::request(&reading), "sys/get");
    world.ask_many(&founder(), &reading, 1);
    world.refuses(&phone(), jobs::cancel(1), "sys/jobs.manage");
    world.grant(grant(&phone(), "sys", jobs::MANAGE, ""));
    output(&world.run(&phone(), jobs::cancel(1)));
    world.refuses(&phone(), jobs::retry(1), "sys/get");
}

#[test]
fn invalid_requests_are_rejected_with_the_reason() {
    let mut world = house();
    for (spec, words) in [
        (v1::JobSpec::of("rm -rf"), "is no name"),
        (to("out"), "is no path"),
        (v1::JobSpec { folder: "../up".into(), ..work() }, "folder"),
        (v1::JobSpec { arguments: "[1]".into(), ..work() }, "JSON object"),
        (v1::JobSpec { arguments: " ".repeat(40_000), ..work() }, "at most 32768"),
        (v1::JobSpec { attempts: 0, ..work() }, "attempts"),
    ] {
        world.refuses(&phone(), jobs::request(&asking(spec)), words);
    }
}

#[test]
fn an_idempotency_key_lasts_as_long_as_its_job() {
    let mut world = house();
    let keyed = |spec| v1::JobRequest { idempotency_key: "k".into(), ..asking(spec) };
    assert_eq!([world.ask(&keyed(work())), world.ask(&keyed(work()))], [1, 1]);
    world.refuses(&phone(), jobs::request(&keyed(to("/other"))), "does other work");
    output(&world.run(&phone(), jobs::cancel(1)));
    world.pass(6 * DAY);
    assert_eq!(world.ask(&keyed(work())), 1);
    world.pass(2 * DAY);
    assert_eq!(world.ask(&keyed(work())), 2);
}

#[test]
fn successes_do_not_evict_dead_letters_and_groups_keep_their_counts() {
    let mut world = house();
    world.configure(&v1::JobRulesChange { keep_jobs: Some(2), ..Default::default() });
    world.ask_many(&phone(), &v1::JobRequest { group: "g".into(), ..asking(work()) }, 6);
    let attempts = world.claim(&desktop(), 6);
    output(&world.run(&desktop(), failing(attempts[0], Cause::Permanent)));
    attempts[1..].iter().for_each(|held| world.finish(*held));
    world.pass(SECOND);
    let view = world.view();
    let kept: Vec<_> =
        (1..=6).filter(|id| JobTables::of(&view).job(*id).unwrap().is_some()).collect();
    assert_eq!(kept, [1, 5, 6]);
    assert_eq!(
        JobTables::of(&view).group("g").unwrap().unwrap().counts.unwrap().of(JobState::Done),
        5
    );
}

#[test]
fn queue_limit_rejects_only_the_author_who_reached_it() {
    let mut world = house();
    world.configure(&v1::JobRulesChange { queue_jobs: Some(2), ..Default::default() });
    world.ask_many(&phone(), &asking(work()), 2);
    world.refuses(&phone(), jobs::request(&asking(work())), "queue: is full");
    world.ask_many(&founder(), &asking(work()), 1);
    output(&world.run(&phone(), jobs::cancel(1)));
    assert_eq!(world.ask(&asking(work())), 4);
}

#[test]
fn job_delayed_beyond_the_maximum_lease_runs_once() {
    let mut world = house();
    world.ask(&v1::JobRequest {
        start: within(3 * DAY),
        ..asking(v1::JobSpec { deadline: within(DAY), ..work() })
    });
    for expected in [0, 0, 1, 0, 0] {
        world.pass(DAY);
        let attempts = world.claim(&desktop(), 9);
        assert_eq!(attempts.len(), expected);
        attempts.into_iter().for_each(|held| world.finish(held));
    }
}

#[test]
fn a_deadline_is_enforced_before_its_tick_runs() {
    let mut world = house();
    world.ask_many(&phone(), &asking(v1::JobSpec { deadline: within(SECOND), ..work() }), 2);
    let held = world.claim(&desktop(), 1)[0];
    world.now_us += SECOND;
    world.refuses(&desktop(), result(held, &[]), "deadline");
    assert_eq!(world.claim(&desktop(), 1), []);
    assert_eq!(world.pass(0), ["jobs.dead"; 2]);
}

#[test]
fn dependents_are_released_over_several_ticks_even_without_retention() {
    let mut world = house();
    world.configure(&v1::JobRulesChange { keep_jobs: Some(0), ..Default::default() });
    world.ask_many(&phone(), &asking(work()), 2);
    world.ask_many(&phone(), &v1::JobRequest { after: vec![2, 1, 2], ..asking(work()) }, 300);
    for (held, queued) in world.claim(&desktop(), 9).into_iter().zip([0, 300]) {
        world.finish(held);
        world.pass(SECOND);
        assert_eq!(world.jobs_in(JobState::Queued), queued);
    }
}

#[test]
fn dependents_of_a_cancelled_job_fail_and_can_be_retried_after_it() {
    let mut world = house();
    for after in [vec![], vec![1], vec![2]] {
        world.ask(&v1::JobRequest { after, ..asking(work()) });
    }
    output(&world.run(&phone(), jobs::cancel(1)));
    assert_eq!(world.pass(0), ["jobs.dead"; 2]);
    world.refuses(&phone(), jobs::retry(2), "althing job retry 1");
    (1..=3).for_each(|id| drop(output(&world.run(&phone(), jobs::retry(id)))));
    assert_eq!(world.jobs_in(JobState::Blocked), 2);
}
