//! Tests fair scheduling by checking log order rather than timing.

use crate::common::{DONE, World, contract, key, output};
use althing_protocol::{SecretKey, sys, v1};
use futures::{StreamExt, stream::FuturesUnordered};

const BUSY_CALLS: usize = 64;
/// A loop that takes several milliseconds, longer than the scheduler's whole window.
const SLOW: &str = "(local.set 0 (i32.const 20000000))
    (loop $again (br_if $again (local.tee 0 (i32.sub (local.get 0) (i32.const 1)))))
    (global.get $done)";

fn call(program: &str) -> v1::Instruction {
    v1::Instruction::new(program, "run", Vec::new())
}

/// A realm with a slow program and a quick one, and a second author who has used both.
async fn house() -> (World, SecretKey) {
    let world = World::new().await;
    let neighbour = key(2);
    world.deploy("slow", &contract(SLOW, DONE)).await;
    world.deploy("quick", &contract(DONE, DONE)).await;
    for program in ["sys", "slow", "quick"] {
        let subject = format!("key:{}", neighbour.public());
        let grant = v1::Grant {
            subject,
            program: program.into(),
            method: "*".into(),
            ..Default::default()
        };
        output(&world.run(sys::grant(&grant)).await);
    }
    for author in [&world.founder, &neighbour] {
        output(&world.run_as(author, call("slow")).await);
        output(&world.run_as(author, call("quick")).await);
    }
    (world, neighbour)
}

/// Returns how many previously submitted slow calls `instruction` overtakes in the log.
async fn calls_passed_by(instruction: v1::Instruction) -> usize {
    let (world, neighbour) = house().await;
    let mut busy = FuturesUnordered::from_iter((0..BUSY_CALLS).map(|_| world.run(call("slow"))));
    // By the first response, all calls have been submitted.
    busy.next().await.unwrap();
    let (own, rest) =
        tokio::join!(world.run_as(&neighbour, instruction), busy.collect::<Vec<v1::Outcome>>());
    output(&own);
    rest.iter().for_each(|outcome| drop(output(outcome)));
    rest.iter().filter(|outcome| outcome.index > own.index).count()
}

#[tokio::test(flavor = "multi_thread")]
async fn other_authors_overtake_a_backlog_of_slow_calls() {
    for instruction in [sys::put("/door", "open"), call("quick"), call("slow")] {
        let program = instruction.program_id.clone();
        let passed = calls_passed_by(instruction).await;
        assert!(passed > BUSY_CALLS / 4, "{program} passed {passed} calls");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_envelopes_of_one_author_keep_their_order() {
    let (world, neighbour) = house().await;
    let session = world.session(&neighbour, 2).await;
    let instructions = (0..8).map(|_| call("slow")).chain([sys::put("/last", "")]);
    let envelopes = (1..).zip(instructions).map(|(sequence, instruction)| {
        world.realm.submit(world.envelope(&neighbour, session, sequence, vec![instruction]))
    });
    let outcomes = futures::future::try_join_all(envelopes).await.unwrap();
    let indices: Vec<_> = outcomes.iter().map(|outcomes| outcomes[0].index).collect();
    assert!(indices.is_sorted(), "{indices:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn shutdown_completes_all_queued_calls() {
    let (world, _) = house().await;
    let submit = |_| world.realm.submit_as(&world.founder, vec![call("slow")]);
    let mut busy = FuturesUnordered::from_iter((0..BUSY_CALLS).map(submit));
    busy.next().await.unwrap().unwrap();
    let (stopped, answers) = tokio::join!(world.realm.shutdown(), busy.collect::<Vec<_>>());
    stopped.unwrap();
    for error in answers.into_iter().filter_map(Result::err) {
        assert_eq!(error.kind, althing_protocol::Kind::Unavailable, "{error}");
    }
}
