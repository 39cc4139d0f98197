//! `sys/capsules.write`: the keys in a mount go to the mount's contract.

use super::{GUEST, Realm, has, record};
use crate::{
    common::{failure, grant, key, output},
    guests,
};
use althing_machine::capsules::{Mount, held_by, mount_of, mounts};
use althing_protocol::{Kind, capsules, sys, v1};
use althing_state::Key;
use prost::Message;
use v1::{condition::Target, op::Op};

/// A realm in which `component` manages `/m` as the program `keeper`.
fn mounted(component: &[u8]) -> Realm {
    let mut realm = Realm::new();
    realm.deploy("keeper", component, "1");
    realm.allow("keeper", "sys", "get", "/m");
    output(&realm.run(sys::put("/.althing/mounts/m", "keeper")));
    realm
}

/// Builds a contract that stores its arguments under key `k`, emits them and returns `answer`.
fn answering(answer: &str) -> Vec<u8> {
    let items = format!(r#"(data (i32.const 1024) "k") (data (i32.const 2048) {answer:?})"#);
    let args =
        "(i32.const 1024) (i32.const 1) (local.get $args) (local.get $len) (global.get $ret)";
    let body = format!(
        "(call $put {args}) (call $emit {args}) (call $ok (i32.const 2048) (i32.const {}))",
        answer.len()
    );
    guests::component(&guests::module(&items, &body))
}

fn put(key: &str, value: impl Into<Vec<u8>>) -> Op {
    Op::Put(v1::Put { key: key.into(), value: value.into() })
}

fn delete(key: &str) -> Op {
    Op::Delete(v1::Delete { key: key.into() })
}

fn txn(conditions: &[(&str, Target)], success: Vec<Op>, failure: Vec<Op>) -> v1::Txn {
    let condition = |(key, target): &(&str, Target)| v1::Condition {
        key: (*key).into(),
        target: Some(target.clone()),
        ..Default::default()
    };
    let ops = |ops: Vec<Op>| ops.into_iter().map(|op| v1::Op { op: Some(op) }).collect();
    let conditions = conditions.iter().map(condition).collect();
    v1::Txn { conditions, success: ops(success), failure: ops(failure) }
}

fn result(outcome: &v1::Outcome) -> v1::TxnResult {
    v1::TxnResult::decode(&*output(outcome)).unwrap()
}

#[test]
fn the_contract_holds_the_record_and_no_key_is_written() {
    let mut realm = mounted(&GUEST);
    let write = |path| capsules::write(&txn(&[], vec![put(path, record(7))], Vec::new()));
    realm.world.grant(grant(&key(2), "sys", "put", "/m/mine"));
    assert_eq!(failure(&realm.world.run(&key(2), write("/m/yours/a"))).kind, Kind::Denied);
    let envelope = realm.world.first_envelope(&key(2), vec![write("/m/mine/a")]);
    let applied = realm.world.apply_all(&envelope);
    assert!(result(&applied.result.outcomes[0]).succeeded);
    assert_eq!(applied.writes.get(&Key::new("sys", b"/m/mine/a")), None);
    let id = capsules::id("/m/mine/a", &record(7));
    assert_eq!(held_by(&realm.world.view(), "keeper", &id).unwrap().unwrap().size, 7);
}

#[test]
fn mounted_keys_go_to_the_contract_and_the_rest_run_as_a_transaction() {
    let mut realm = mounted(&answering(r#"{"succeeded":true}"#));
    let conditions = [("/m/a", Target::Modify(4)), ("/other", Target::Create(0))];
    let ops = vec![
        put("/m/b", record(1)),
        put("/m/a", record(1)),
        delete("/m/b"),
        put("/m/a/.vdfs/entry", "x"),
        put("/mm/a", "y"),
    ];
    let outcome = realm.run(capsules::write(&txn(&conditions, ops, Vec::new())));
    let args = r#"{"delete":["/m/b"],"expect":[{"path":"/m/a","revision":4}],"put":["/m/a"]}"#;
    assert_eq!(String::from_utf8_lossy(&outcome.events[0].data), args);
    let are_keys: Vec<_> = result(&outcome).results.iter().map(|op| op.result.is_some()).collect();
    assert_eq!(are_keys, [false, false, false, true, true]);
    assert_eq!(realm.world.value("/m/a/.vdfs/entry").unwrap(), b"x");
    assert_eq!(realm.world.value("/mm/a").unwrap(), b"y");
    assert!(outcome.fuel > 0);
}

#[test]
fn false_condition_inside_or_outside_a_mount_runs_only_the_failure_branch() {
    for (answer, revision) in [(r#"{"succeeded":false}"#, 0), (r#"{"succeeded":true}"#, 1)] {
        let mut realm = mounted(&answering(answer));
        let success = vec![put("/m/a", record(1)), put("/yes", "")];
        let txn = txn(&[("/other", Target::Modify(revision))], success, vec![put("/no", "")]);
        let outcome = realm.run(capsules::write(&txn));
        assert!(!result(&outcome).succeeded && outcome.events.is_empty());
        assert_eq!(realm.world.view().get(&Key::new("keeper", b"k")).unwrap(), None);
        assert_eq!((realm.world.value("/yes"), realm.world.value("/no")), (None, Some(Vec::new())));
    }
}

#[test]
fn an_unsupported_mount_operation_rejects_the_whole_transaction() {
    let mut realm = mounted(&answering("yes"));
    output(&realm.run(sys::put("/.althing/mounts/n", "p")));
    let only = |op| txn(&[], vec![put("/yes", ""), op], Vec::new());
    for (txn, text) in [
        (only(put("/m/a", record(1))), "must answer {\"succeeded\": true}"),
        (only(put("/m/a", "text")), "only put or delete a capsule"),
        (only(Op::Get(v1::Get { key: "/m/a".into() })), "only put or delete a capsule"),
        (only(delete("/n/a")), "althing grant program:p sys/get --prefix '/n'"),
        (txn(&[], vec![delete("/m/a"), delete("/n/a")], Vec::new()), "a second mount"),
        (txn(&[], Vec::new(), vec![delete("/m/a")]), "failure branch"),
        (
            txn(&[("/m/a", Target::Create(0))], vec![delete("/b")], Vec::new()),
            "equal modify revision",
        ),
    ] {
        has(&failure(&realm.run(capsules::write(&txn))).message, text);
    }
    assert_eq!(realm.world.value("/yes"), None);
    has(&failure(&realm.run(sys::put("/m/a", record(1)))).message, "the program keeper keeps");
    output(&realm.run(sys::put("/m/a", "text")));
}

#[test]
fn a_mounts_name_and_value_must_be_program_ids() {
    let mut realm = mounted(&GUEST);
    for (name, program) in [(".althing", "p"), ("a/b", "p"), ("", "p"), ("c", "No id")] {
        output(&realm.run(sys::put(format!("{}{name}", capsules::MOUNTS), program)));
    }
    let view = realm.world.view();
    let mount = Mount { path: "/m".into(), program: "keeper".into() };
    assert_eq!(mount_of(&view, "/m/a").unwrap().as_ref(), Some(&mount));
    assert_eq!(mounts(&view).unwrap(), [mount]);
    for path in ["/m", "/mm/a", "m/a", "/m/a/.vdfs/entry", "/.althing/a", "/a/b/c", "//a", "/c/a"] {
        assert_eq!(mount_of(&view, path).unwrap(), None, "{path}");
    }
}
