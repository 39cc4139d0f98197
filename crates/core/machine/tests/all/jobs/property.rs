//! Property test: after any sequence of calls, counters match the jobs, every job can finish, and no rows are leaked.

use super::*;
use althing_machine::jobs::Listed;
use althing_protocol::Hash;
use althing_state::{Order, Range};
use v1::job_fail::Cause;

fn step(world: &mut World, attempts: &mut Vec<v1::JobHeld>, lots: [u64; 32]) {
    let last_id = JobTables::of(&world.view()).totals().unwrap().last_id;
    let recent = |lot: u64| last_id.saturating_sub(lot % 8);
    let held = attempts.iter().rev().nth(lots[1] as usize % 3).copied().unwrap_or_default();
    let causes = [Cause::Passing, Cause::Permanent, Cause::WorkerStops];
    let (author, instruction) = match lots[0] % 12 {
        0..4 => {
            let deadline = within(lots[1] * SECOND).filter(|_| lots[2] < 64);
            let priority = lots[3] as i32 % 3;
            let request = v1::JobRequest {
                spec: Some(v1::JobSpec {
                    deadline,
                    priority,
                    ..if lots[4] < 99 { on_gpu() } else { work() }
                }),
                idempotency_key: "k".repeat(lots[5].saturating_sub(200) as usize),
                after: lots[10..10 + lots[6] as usize % 3].iter().copied().map(recent).collect(),
                start: within(lots[7].saturating_sub(200) * SECOND),
                group: "g".repeat(lots[8] as usize % 3),
            };
            (if lots[9] < 128 { phone() } else { founder() }, jobs::request(&request))
        }
        4 | 5 => return attempts.extend(world.claim(&desktop(), 2)),
        6 => (desktop(), result(held, &["/out/a"])),
        7 => (desktop(), failing(held, causes[lots[2] as usize % 3])),
        8 => (desktop(), jobs::renew(&held)),
        9 => (founder(), jobs::cancel(recent(lots[1]))),
        10 => (founder(), jobs::retry(recent(lots[1]))),
        _ => return drop(world.pass(lots[1] * SECOND / 6)),
    };
    world.run(&author, instruction);
}

fn audit(tables: JobTables<'_>) {
    let list = |listed| tables.page(listed, Order::Ascending, None, usize::MAX).unwrap().jobs;
    let all = list(Listed::All);
    let count =
        |test: &dyn Fn(&v1::Job) -> bool| all.iter().filter(|(_, job)| test(job)).count() as u64;
    let counts = tables.totals().unwrap().counts.unwrap_or_default();
    for state in JobState::OPEN.into_iter().chain(JobState::ENDS) {
        let expected = count(&|job| job.state() == state);
        assert_eq!([counts.of(state), list(Listed::State(state)).len() as u64], [expected; 2]);
    }
    for (key, lane) in tables.lanes().unwrap() {
        let of = |state| count(&|job| job.lane == key && job.state() == state);
        assert_eq!(
            (lane.open, lane.running),
            (count(&|job| job.lane == key), of(JobState::Running))
        );
        let reached = tables.front(&key, &lane, usize::MAX).unwrap().len() as u64;
        assert_eq!([lane.queued, reached], [of(JobState::Queued); 2]);
    }
}

#[test]
fn the_records_stay_consistent() {
    for seed in 0..8 {
        let mut world = house();
        world.configure(&v1::JobRulesChange { keep_jobs: Some(seed), ..Default::default() });
        let mut attempts = Vec::new();
        for number in 0..250 {
            let lots = Hash::of(format!("{seed} {number}").as_bytes()).0.map(u64::from);
            step(&mut world, &mut attempts, lots);
            audit(JobTables::of(&world.view()));
        }
        for _ in 0..20 {
            world.claim(&desktop(), 99).into_iter().for_each(|held| world.finish(held));
            world.pass(8 * DAY);
        }
        let view = world.view();
        for space in
            "job by_state by_group by_key follower lane ready author group alarm".split(' ')
        {
            let page = view.range(&format!("jobs.{space}"), Range::of_prefix(b""), 1, 1).unwrap();
            assert_eq!(page.pairs, [], "{space} with seed {seed}");
        }
        assert_eq!(JobTables::of(&view).totals().unwrap().load, Some(v1::JobLoad::default()));
        assert_eq!(world.machine.due(&view, world.now_us).unwrap(), Due::Never);
    }
}
