//! Devices that sign for a person.

use crate::common::{World, failure, founder, grant, key, output};
use althing_protocol::{SecretKey, leases, limits, people, sys, v1};

fn ann() -> SecretKey {
    key(10)
}

fn laptop() -> SecretKey {
    key(11)
}

fn phone() -> SecretKey {
    key(12)
}

fn ben() -> SecretKey {
    key(13)
}

fn of_ann(device: &SecretKey) -> v1::DeviceAdd {
    v1::DeviceAdd::new(device, &ann().public(), "device")
}

/// Ann and Ben may write everywhere, and Ann has added her laptop.
fn house() -> World {
    let mut world = World::new();
    world.grant(grant(&ann(), "sys", "put|leases.hold", ""));
    world.grant(grant(&ben(), "sys", "put", ""));
    output(&world.run(&ann(), people::add_device(&of_ann(&laptop()))));
    world
}

#[track_caller]
fn refused(outcome: &v1::Outcome, words: &str) {
    let error = failure(outcome).message;
    assert!(error.contains(words), "{error}");
}

#[track_caller]
fn assert_signed_out(world: &mut World, device: &SecretKey) {
    let (next, _) = world.machine.session_list(&world.view(), &device.public()).unwrap();
    let opening = world.envelope(device, 0, next, vec![sys::session_open("test")]);
    refused(&world.apply(&opening)[0], "has been signed out");
}

#[test]
fn a_device_acts_as_its_person() {
    let mut world = house();
    let lease = v1::LeaseAcquire { name: "oven".into(), ttl_us: 60_000_000, note: String::new() };
    let fence = world.run(&ann(), leases::acquire(&lease)).index;
    output(&world.run(&laptop(), leases::release(&v1::LeaseHeld { name: lease.name, fence })));
    refused(&world.run(&laptop(), sys::delete("/a")), &format!("key {} lacks", ann().public()));
}

#[test]
fn a_person_outlives_the_first_device() {
    let mut world = house();
    let session = world.open(&ann());
    output(&world.run(&laptop(), people::sign_out(&ann().public())));
    assert_signed_out(&mut world, &ann());
    let in_old_session = world.envelope(&ann(), session, 1, vec![sys::put("/a", "1")]);
    refused(&world.apply(&in_old_session)[0], "has been signed out");

    output(&world.run(&laptop(), people::add_device(&of_ann(&phone()))));
    output(&world.run(&phone(), sys::put("/a", "1")));
    output(&world.run(&phone(), people::sign_out(&laptop().public())));
    assert_signed_out(&mut world, &laptop());
    refused(&world.run(&phone(), people::add_device(&of_ann(&laptop()))), "is in use");
}

#[test]
fn only_a_person_and_whoever_may_grant_manage_devices() {
    let mut world = house();
    refused(&world.run(&ben(), people::add_device(&of_ann(&phone()))), "ask an owner");
    refused(&world.run(&ben(), people::sign_out(&laptop().public())), "ask an owner");
    refused(&world.run(&ben(), people::sign_out(&ann().public())), "ask an owner");
    output(&world.run(&founder(), people::add_device(&of_ann(&phone()))));
    output(&world.run(&founder(), people::sign_out(&laptop().public())));
}

#[test]
fn nobody_claims_a_key_that_is_not_new_or_not_theirs() {
    let mut world = house();
    refused(&world.run(&ann(), people::add_device(&of_ann(&ben()))), "is in use");
    let forged = v1::DeviceAdd { key: phone().public().0.to_vec(), ..of_ann(&key(14)) };
    refused(&world.run(&ann(), people::add_device(&forged)), "proof of the device");
    let of_device = v1::DeviceAdd::new(&phone(), &laptop().public(), "nested");
    refused(&world.run(&founder(), people::add_device(&of_device)), "is no person");
}

#[test]
fn a_limited_device_has_only_the_rights_within_its_limits() {
    let mut world = house();
    let limit = |method: &str, prefix: &str| v1::Grant {
        program: "sys".into(),
        method: method.into(),
        prefix: prefix.into(),
        ..Default::default()
    };
    let limits = vec![limit("put|delete", "/camera"), limit("put", "/.althing")];
    output(&world.run(&ann(), people::add_device(&v1::DeviceAdd { limits, ..of_ann(&phone()) })));
    output(&world.run(&phone(), sys::put("/camera/a", "1")));
    refused(&world.run(&phone(), sys::delete("/camera/a")), "lacks a grant");
    for outside in ["/notes", "/.althing/a"] {
        refused(&world.run(&phone(), sys::put(outside, "1")), "may not use sys/put");
    }
    refused(&world.run(&phone(), people::add_device(&of_ann(&key(14)))), "only a device with all");
    refused(&world.run(&phone(), people::sign_out(&laptop().public())), "only a device with all");
}

#[test]
fn only_the_newest_code_works_once_in_its_time_and_for_nothing_else() {
    let mut world = house();
    let make = |world: &mut World, code: &SecretKey| {
        let code_ends_us = world.now_us + 600_000_000;
        let code = v1::DeviceAdd { code_ends_us, ..of_ann(code) };
        output(&world.run(&ann(), people::add_device(&code)));
    };
    let [replaced, code, late] = [20, 21, 22].map(key);
    let redeem = |device| people::add_device(&of_ann(&key(device)));
    make(&mut world, &replaced);
    make(&mut world, &code);
    assert_signed_out(&mut world, &replaced);
    refused(&world.run(&code, sys::put("/a", "1")), "may not use sys/put");
    output(&world.run(&code, redeem(30)));
    assert_signed_out(&mut world, &code);
    output(&world.run(&key(30), sys::put("/a", "1")));

    make(&mut world, &late);
    world.now_us += 600_000_000;
    assert_signed_out(&mut world, &late);
}

#[test]
fn the_last_device_that_can_grant_stays() {
    let mut world = World::new();
    let first = people::sign_out(&founder().public());
    refused(&world.run(&founder(), first.clone()), "nobody could grant");
    let second = v1::DeviceAdd::new(&laptop(), &founder().public(), "laptop");
    output(&world.run(&founder(), people::add_device(&second)));
    output(&world.run(&laptop(), first));
    refused(&world.run(&laptop(), people::sign_out(&laptop().public())), "nobody could grant");
}

fn numbered(number: usize) -> SecretKey {
    SecretKey::from_seed(&althing_protocol::Hash::of(&number.to_le_bytes()).0)
}

#[test]
fn live_devices_are_limited_and_the_oldest_ended_one_makes_room() {
    let mut world = house();
    let add = |number| people::add_device(&of_ann(&numbered(number)));
    output(&world.run(&founder(), people::sign_out(&ben().public())));
    for number in 0..limits::DEVICES_MAX {
        let code = v1::DeviceAdd { code_ends_us: 1, ..of_ann(&numbered(number)) };
        output(&world.run(&ann(), people::add_device(&code)));
    }
    let table = world.machine.grants(&world.view()).unwrap();
    assert_eq!(table.devices().count(), limits::DEVICES_MAX);
    assert!(table.device(&numbered(0).public()).is_none());
    assert!(table.device(&ben().public()).is_some(), "he would be signed in again");

    for number in 1..limits::DEVICES_PER_PERSON_MAX {
        output(&world.run(&ann(), add(limits::DEVICES_MAX + number)));
    }
    refused(&world.run(&ann(), add(usize::MAX)), "a person may have 64");
}

#[test]
fn released_semantics_know_no_devices() {
    let device = v1::DeviceAdd::new(&laptop(), &founder().public(), "laptop");
    let outcome = World::founded_at(3).run(&founder(), people::add_device(&device));
    refused(&outcome, "people.add_device of sys: does not exist");
}
