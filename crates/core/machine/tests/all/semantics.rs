//! Switching to a higher semantics version.

use crate::common::{World, failure, founder, grant, key, output};
use althing_machine::{EntryAt, IntakeDecision, check_genesis};
use althing_protocol::{Batch, Kind, SEMANTICS, sys, v1};
use althing_state::Writes;
use prost::Message;

fn number(world: &World) -> u32 {
    let number = world.view().semantics().unwrap();
    assert_eq!(world.machine.grants(&world.view()).unwrap().semantics(), number);
    number
}

fn switch(world: &mut World, to: u32) -> v1::Envelope {
    world.first_envelope(&founder(), vec![sys::semantics(to, false)])
}

fn entry(envelope: v1::Envelope, semantics: u32) -> v1::Entry {
    let signed = v1::Signed { envelope: Some(envelope), semantics, prepared: None };
    v1::Entry { kind: Some(v1::entry::Kind::Signed(signed)), ..Default::default() }
}

fn next<'a>(world: &World, entry: &'a v1::Entry) -> EntryAt<'a> {
    EntryAt { index: world.index + 1, entry, is_verified: false }
}

#[test]
fn semantics_version_can_only_increase() {
    let mut world = World::founded_at(1);
    let envelope = switch(&mut world, 2);
    assert_eq!((number(&world), world.admit(&envelope)), (1, Ok(IntakeDecision::Propose)));
    assert_eq!(world.machine.semantics_field(&Batch::decode(&envelope).unwrap()), 2);
    let outcome = world.apply_with_field(&envelope, 2);
    assert_eq!((number(&world), outcome.events[0].topic.as_str()), (2, "semantics.raised"));

    assert_eq!(world.apply_with_field(&envelope, 2), outcome, "a retry");
    assert_eq!(world.admit(&envelope), Ok(IntakeDecision::Decided(vec![outcome])));
    for to in [2, 1] {
        let again = switch(&mut world, to);
        let refused = world.admit(&again).unwrap_err();
        assert_eq!(failure(&world.apply_with_field(&again, to)), refused);
        assert_eq!((refused.kind, number(&world)), (Kind::Conflict, 2));
    }
}

#[test]
fn the_intake_refuses_a_switch_that_would_fail_or_stop_the_node() {
    let mut world = World::founded_at(1);
    world.grant(grant(&key(2), "sys", "put", ""));
    let to = |to| sys::semantics(to, false);
    for (author, instructions, kind) in [
        (key(2), vec![to(2)], Kind::Denied),
        (founder(), vec![to(0)], Kind::Conflict),
        (founder(), vec![to(SEMANTICS + 1)], Kind::Invalid),
        (founder(), vec![sys::put("/a", "b"), to(2)], Kind::Invalid),
        (founder(), vec![to(2), to(2)], Kind::Invalid),
        (founder(), vec![v1::Instruction::new("sys", "semantics", vec![0xff])], Kind::Invalid),
    ] {
        let envelope = world.first_envelope(&author, instructions.clone());
        assert_eq!(world.admit(&envelope).unwrap_err().kind, kind, "{instructions:?}");
    }
}

#[test]
fn switch_method_is_unknown_unless_the_entry_has_the_semantics_field() {
    let mut world = World::founded_at(1);
    world.grant(grant(&key(2), "sys", "put", ""));
    let fly = failure(&world.run(&founder(), v1::Instruction::new("sys", "fly", Vec::new())));
    assert!(fly.message.ends_with("member_remove, member_leave"), "{fly}");
    for author in [founder(), key(2)] {
        for args in [sys::semantics(2, false).args, vec![0xff]] {
            let outcome = world.run(&author, v1::Instruction::new("sys", "semantics", args));
            assert_eq!(failure(&outcome).message, fly.message.replace("fly", "semantics"));
        }
    }
    assert_eq!(number(&world), 1);
}

#[test]
fn a_non_switch_envelope_with_the_semantics_field_does_not_run() {
    let mut world = World::founded_at(1);
    let put = sys::put("/a", "b");
    let to = |to| sys::semantics(to, false);
    for instructions in [vec![put.clone()], vec![to(2), put], vec![to(3)]] {
        let envelope = world.first_envelope(&founder(), instructions);
        assert_eq!(failure(&world.apply_with_field(&envelope, 2)).kind, Kind::Invalid);
        assert_eq!((number(&world), world.value("/a")), (1, None));
    }
}

#[test]
fn a_switch_that_loses_its_grant_after_intake_keeps_the_version() {
    let mut world = World::founded_at(1);
    let id = world.grant(grant(&key(2), "sys", "semantics", ""));
    let envelope = world.first_envelope(&key(2), vec![sys::semantics(2, false)]);
    assert_eq!(world.admit(&envelope), Ok(IntakeDecision::Propose));
    output(&world.run(&founder(), sys::revoke(id)));
    assert_eq!(failure(&world.apply_with_field(&envelope, 2)).kind, Kind::Denied);
    assert_eq!(number(&world), 1);
}

#[test]
fn a_machine_halts_at_an_entry_or_state_with_a_newer_version() {
    for (founded, field, runs) in [(1, 2, 1), (2, 0, 1), (2, SEMANTICS + 1, SEMANTICS)] {
        let mut world = World::founded_at(founded);
        let entry = entry(switch(&mut world, field), field);
        world.machine = world.machine.up_to(runs);
        let halt = world.machine.apply(world.view(), next(&world, &entry)).unwrap_err();
        let remedy = format!("a binary that runs semantics {}", runs + 1);
        assert!(halt.to_string().contains(&remedy), "{halt}");
    }
}

#[test]
fn a_node_that_receives_results_follows_only_successful_switches() {
    for (to, follows) in [(2, true), (1, false)] {
        let mut world = World::founded_at(1);
        let entry = entry(switch(&mut world, to), 2);
        let view = world.view();
        let mut told = world.machine.apply(view.clone(), next(&world, &entry)).unwrap();
        told.writes = Writes::new();
        world.machine.follow_switch(&view, &entry, &mut told).unwrap();
        assert_eq!(told.writes.get(&althing_state::Key::semantics()).is_some(), follows);
        assert!(world.machine.up_to(1).follow_switch(&view, &entry, &mut told).is_err());
    }
}

#[test]
fn a_genesis_must_have_a_supported_version() {
    let world = World::new();
    assert_eq!(number(&world), SEMANTICS);
    for semantics in [0, SEMANTICS + 1] {
        let genesis = v1::Genesis { semantics, ..check_genesis(&world.store.genesis()).unwrap() };
        assert_eq!(check_genesis(&genesis.encode_to_vec()).unwrap_err().kind, Kind::Unavailable);
    }
}
