//! Firings that are missed, overlap, or lack a grant.

use super::*;
use althing_protocol::{limits, sys};
use v1::job_schedule::{Missed, Overlap};

const HOUR: u64 = 3_600 * SECOND;

fn hourly(missed: Missed, overlap: Overlap) -> v1::Instruction {
    jobs::schedule(&v1::JobSchedule {
        name: "tidy".into(),
        cron: "0 * * * *".into(),
        zone: "UTC0".into(),
        zone_name: String::new(),
        missed: missed.into(),
        overlap: overlap.into(),
        spec: Some(work()),
    })
}

#[test]
fn setting_a_schedule_again_keeps_its_missed_firings() {
    for (missed, jobs) in [(Missed::None, 0), (Missed::One, 1), (Missed::All, 100)] {
        let mut world = house();
        output(&world.run(&founder(), hourly(missed, Overlap::Skip)));
        world.now_us += 100 * HOUR + HOUR / 2;
        output(&world.run(&founder(), hourly(missed, Overlap::Skip)));
        assert_eq!(world.pass(0).len(), jobs);
        output(&world.run(&founder(), hourly(missed, Overlap::Allow)));
        assert_eq!((world.pass(0).len(), world.pass(HOUR / 2).len()), (0, 1));
    }
}

#[test]
fn clock_jumping_a_year_ahead_and_back_does_not_duplicate_firings() {
    let mut world = house();
    output(&world.run(&founder(), hourly(Missed::All, Overlap::Allow)));
    assert_eq!(world.pass(365 * DAY).len(), limits::SCHEDULE_MISSED_MAX as usize);
    world.now_us -= 365 * DAY;
    assert_eq!(world.pass(2 * HOUR).len(), 0);
    let held = world.claim(&desktop(), 1)[0];
    world.finish(held);
}

#[test]
fn overlap_policy_controls_how_many_jobs_are_created_and_run() {
    for (overlap, made, run) in
        [(Overlap::Skip, 1, 1), (Overlap::Queue, 3, 1), (Overlap::Allow, 3, 3)]
    {
        let mut world = house();
        output(&world.run(&founder(), hourly(Missed::One, overlap)));
        assert_eq!((0..3).flat_map(|_| world.pass(HOUR)).count(), made);
        assert_eq!(world.claim(&desktop(), 2).len() + world.claim(&laptop(), 2).len(), run);
    }
}

#[test]
fn a_schedule_fires_only_while_its_author_has_the_grants() {
    let mut world = house();
    let granted = world.grant(grant(&phone(), "sys", jobs::SCHEDULE, ""));
    output(&world.run(&phone(), hourly(Missed::One, Overlap::Allow)));
    world.grant(grant(&laptop(), "sys", jobs::SCHEDULE, ""));
    world.refuses(&laptop(), jobs::unschedule("tidy"), "sys/jobs.manage");
    output(&world.run(&founder(), sys::revoke(granted)));
    assert_eq!(world.pass(HOUR).len(), 0);
    let row = JobTables::of(&world.view()).schedules().unwrap().remove(0);
    assert!(row.is_refused && row.skipped.contains("sys/jobs.schedule"), "{row:?}");
}

fn change(schedule: v1::JobSchedule, keep: &str, revision: Option<&str>) -> v1::Instruction {
    jobs::reschedule(&v1::JobScheduleChange {
        schedule: Some(v1::JobSchedule { name: "tidy".into(), ..schedule }),
        keep: keep.split_whitespace().map(String::from).collect(),
        revision: revision.map(String::from),
    })
}

/// Changes nothing but the times.
fn daily(revision: Option<&str>) -> v1::Instruction {
    let keep = "arguments attempts backoff_us deadline folder inputs job_type missed overlap \
                places priority requires zone zone_name";
    change(v1::JobSchedule { cron: "@daily".into(), ..Default::default() }, keep, revision)
}

#[test]
fn a_change_keeps_the_other_fields_and_notices_another_change() {
    let mut world = house();
    world.refuses(&founder(), daily(None), "a new one needs its times and a job type");
    let first: v1::JobScheduled = world.answer(&founder(), hourly(Missed::All, Overlap::Queue));
    let first = first.schedule.unwrap();
    world.refuses(&founder(), daily(Some("")), "exists already");

    let second: v1::JobScheduled = world.answer(&founder(), daily(Some(&first.revision())));
    assert_eq!(second.schedule, Some(v1::JobSchedule { cron: "@daily".into(), ..first.clone() }));
    world.refuses(&founder(), daily(Some(&first.revision())), "in the meantime");
    world.refuses(&founder(), change(first.clone(), "cron cron", None), "each field once");
    world.refuses(&founder(), change(first, "name", None), "unknown field");
}

#[test]
fn a_change_needs_the_grants_for_the_fields_that_it_keeps() {
    let mut world = house();
    output(&world.run(&founder(), hourly(Missed::One, Overlap::Skip)));
    world.grant(grant(&laptop(), "sys", jobs::SCHEDULE, ""));
    world.refuses(&laptop(), daily(None), "sys/jobs.manage");
    world.grant(grant(&laptop(), "sys", jobs::MANAGE, ""));
    world.refuses(&laptop(), daily(None), "sys/jobs.request");
}

#[test]
fn released_semantics_know_no_change_of_a_schedule() {
    World::founded_at(3).refuses(&founder(), daily(None), "jobs.reschedule of sys: does not exist");
}
