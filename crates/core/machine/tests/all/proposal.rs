//! Tests the intake checks that run before an entry is proposed.

use crate::common::{World, first_node, founder, output};
use althing_machine::Prerequisite;
use althing_protocol::{Batch, Hash, Kind, limits, sys, v1};
use althing_state::{Key, Writes};
use prost::Message;

/// A realm whose program `p` runs image 1, and ran the images 2 and 3 before.
fn with_program() -> World {
    let mut world = World::new();
    let image = |n| v1::ImageInfo { image: vec![n; 32], ..Default::default() };
    let info = v1::ProgramInfo {
        active: Some(image(1)),
        versions: vec![image(2), image(3)],
        ..Default::default()
    };
    let mut writes = Writes::new();
    writes.put(Key::new("sys.program", b"p"), info.encode_to_vec());
    world.tip.merge(writes);
    world
}

#[test]
fn prepared_calls_list_their_prerequisites_and_get_their_own_entry() {
    use Prerequisite::{ImageHere, ImageOnQuorum, MembersRun, QuorumWithout};
    let world = with_program();
    let here = |n| ImageHere(Hash([n; 32]));
    let on_quorum = |n| ImageOnQuorum(Hash([n; 32]));
    let back = |image| sys::rollback(&v1::Rollback { program: "p".into(), image });
    let role = |role: Option<v1::MemberRole>| {
        sys::member_set(&v1::MemberSet { id: 3, role: role.map(Into::into), ..Default::default() })
    };
    for (instruction, expected) in [
        (sys::stage(&v1::Stage { image: vec![4; 32], ..Default::default() }), vec![here(4)]),
        (
            sys::activate(&v1::Activate { image: vec![4; 32], ..Default::default() }),
            vec![on_quorum(4)],
        ),
        (back(None), vec![here(2), on_quorum(2)]),
        (back(Some(vec![3; 32])), vec![here(3), on_quorum(3)]),
        (back(Some(vec![9; 32])), vec![]),
        (sys::enable("p"), vec![here(1)]),
        (sys::enable("unknown"), vec![]),
        (sys::member_remove(2), vec![QuorumWithout(2)]),
        (sys::member_leave(), vec![QuorumWithout(1)]),
        (role(Some(v1::MemberRole::Learner)), vec![QuorumWithout(3)]),
        (role(Some(v1::MemberRole::Voter)), vec![]),
        (role(None), vec![]),
        (sys::semantics(2, true), vec![MembersRun(v1::Semantics { to: 2, anyway: true })]),
    ] {
        assert_eq!(world.machine.footprint(&world.view(), &instruction).unwrap(), None);
        let envelope = world.envelope(&first_node(), 1, 1, vec![sys::put("/a", "b"), instruction]);
        let batch = Batch::decode(&envelope).unwrap();
        assert_eq!(world.machine.prerequisites(&world.view(), &batch).unwrap(), Ok(expected));
    }
}

#[test]
fn footprint_lists_the_keys_a_call_may_write() {
    let world = World::new();
    let of = |instruction| world.machine.footprint(&world.view(), &instruction).unwrap();
    let delete =
        |key: &str| v1::Op { op: Some(v1::op::Op::Delete(v1::Delete { key: key.into() })) };
    let txn =
        v1::Txn { success: vec![delete("a")], failure: vec![delete("b")], ..Default::default() };
    assert_eq!(of(sys::put("a", "1")), Some(vec!["a".into()]));
    assert_eq!(of(sys::txn(&txn)), Some(vec!["a".into(), "b".into()]));
    assert_eq!(of(v1::Instruction::new("counter", "stage", Vec::new())), Some(Vec::new()));
    let malformed = v1::Instruction::new("sys", "put", vec![0xff]);
    for alone in [sys::session_open(""), sys::session_close(1), sys::revoke(1), malformed] {
        assert_eq!(of(alone), None);
    }
}

#[test]
fn transactions_and_contracts_are_never_single_key_calls() {
    let world = World::new();
    let calls = [
        sys::put("a", "1"),
        sys::txn(&v1::Txn::default()),
        v1::Instruction::new("counter", "put", Vec::new()),
    ];
    assert_eq!(calls.map(|call| world.machine.handling(&call).has_one_key), [true, false, false]);
}

#[test]
fn long_session_label_is_rejected_at_intake_but_not_at_apply() {
    let mut world = World::founded_at(1);
    let open = sys::session_open("x".repeat(limits::SESSION_LABEL_BYTES_MAX + 1));
    let envelope = world.envelope(&founder(), 0, 1, vec![open]);
    assert_eq!(world.admit(&envelope).unwrap_err().kind, Kind::Invalid);
    output(&world.apply(&envelope)[0]);
}
