//! The bounds on kept outcomes. The corpus has the rules for repeats.

use crate::common::{World, failure, founder, grant, key, output};
use althing_machine::Due;
use althing_protocol::{
    Kind, SecretKey,
    idempotency::{IdempotencyKey, Once},
    limits, sys, v1,
};

/// Reads the key `/large` with the idempotency key `number`.
fn read(world: &mut World, author: &SecretKey, number: u64, released: &[u64]) -> v1::Outcome {
    let key = |number: &u64| IdempotencyKey::parse(number.to_string().as_bytes()).unwrap();
    let get = v1::Op { op: Some(v1::op::Op::Get(v1::Get { key: "/large".into() })) };
    let mut instruction = [sys::txn(&v1::Txn { success: vec![get], ..v1::Txn::default() })];
    Once::new(key(&number), released.iter().map(key).collect()).mark(&mut instruction);
    let [instruction] = instruction;
    world.run(author, instruction)
}

#[test]
fn a_full_store_refuses_new_keys_and_forgets_none_early() {
    const VALUE_BYTES: u64 = 32 << 10;
    let (mut world, ann) = (World::new(), key(2));
    world.grant(grant(&ann, "sys", "get", ""));
    output(&world.run(&founder(), sys::put("/large", vec![0; VALUE_BYTES as usize])));
    let first = read(&mut world, &founder(), 0, &[]);
    let is_refused =
        |number: &u64| read(&mut world, &founder(), *number, &[]).into_output().is_err();
    let room = (1..=limits::IDEMPOTENCY_BYTES_MAX / VALUE_BYTES).find(is_refused).unwrap();

    assert_eq!(failure(&read(&mut world, &founder(), room, &[])).kind, Kind::Exhausted);
    assert_eq!(read(&mut world, &founder(), 0, &[]), first);
    output(&read(&mut world, &ann, room, &[]));
    output(&read(&mut world, &founder(), room, &[1]));

    let due = |world: &World| world.machine.due(&world.view(), world.now_us).unwrap();
    assert_ne!(due(&world), Due::Now);
    world.now_us += 2 * limits::IDEMPOTENCY_US;
    for _ in 0..4 {
        world.tick();
    }
    assert_ne!(due(&world), Due::Now);
    assert!(read(&mut world, &founder(), 0, &[]).index > first.index);
}
