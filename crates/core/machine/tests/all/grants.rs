//! Grants, roles and exclusive prefixes.

use crate::common::{World, failure, founder, grant, key, output};
use althing_machine::Machine;
use althing_protocol::{Kind, grant::visitors_of, sys, v1};
use althing_state::Key;
use std::sync::Arc;

/// The original requirement: "Only accept writes to /processed_photos/* if signed by the desktop's key".
#[test]
fn only_the_desktop_writes_processed_photos() {
    let mut world = World::new();
    let desktop = key(2);
    let phone = key(3);
    world.grant(grant(&phone, "sys", "*", ""));
    world.grant(v1::Grant {
        exclusive: true,
        ..grant(&desktop, "sys", "put|delete", "/processed_photos")
    });

    let put = |path: &str| sys::put(path, "photo");
    output(&world.run(&desktop, put("/processed_photos/a.jpg")));
    for other in [&phone, &founder()] {
        let error = failure(&world.run(other, put("/processed_photos/b.jpg")));
        assert_eq!(error.kind, Kind::Denied);
        assert!(error.message.contains("sys/put at /processed_photos/b.jpg"), "{error}");
        assert!(error.message.contains("exclusive"), "{error}");
        assert!(error.message.contains("althing grant key:"), "{error}");
        let error = failure(&world.run(other, sys::delete("/processed_photos/a.jpg")));
        assert_eq!(error.kind, Kind::Denied);
    }
    // Outside the prefix, the phone still writes, and the desktop has no grant.
    output(&world.run(&phone, put("/photos/a.jpg")));
    output(&world.run(&phone, put("/processed_photos_2/a.jpg")));
    assert_eq!(failure(&world.run(&desktop, put("/photos/a.jpg"))).kind, Kind::Denied);
    assert_eq!(world.value("/processed_photos/a.jpg").unwrap(), b"photo");
    assert_eq!(world.value("/processed_photos/b.jpg"), None);
}

/// The version of the grant table is a hash of all changes. Adding a member again must not give the version that
/// removing the member would give.
#[test]
fn adding_an_existing_role_member_changes_nothing() {
    let mut world = World::new();
    let of = v1::RoleMember { role: "gardener".into(), key: key(2).public().0.to_vec() };
    let mark = |world: &World| world.view().get(&Key::new("sys.meta", b"grants")).unwrap().unwrap();
    output(&world.run(&founder(), sys::role_add(&of)));
    let added = mark(&world);
    output(&world.run(&founder(), sys::role_add(&of)));
    assert_eq!(mark(&world), added);
    output(&world.run(&founder(), sys::role_remove(&of)));
    assert_ne!(mark(&world), added);
}

#[test]
fn a_transaction_needs_grants_for_all_keys_in_both_branches() {
    let mut world = World::new();
    let author = key(2);
    world.grant(grant(&author, "sys", "put|get", "/mine"));
    let put = |key: &str| v1::Op {
        op: Some(v1::op::Op::Put(v1::Put { key: key.into(), value: b"v".to_vec() })),
    };
    let txn = |success, failure| sys::txn(&v1::Txn { conditions: Vec::new(), success, failure });
    output(&world.run(&author, txn(vec![put("/mine/a")], Vec::new())));
    for denied in [
        txn(vec![put("/mine/b"), put("/yours")], Vec::new()),
        txn(vec![put("/mine/b")], vec![put("/yours")]),
    ] {
        assert_eq!(failure(&world.run(&author, denied)).kind, Kind::Denied);
    }
    assert_eq!(world.value("/mine/b"), None);
}

#[test]
fn expired_and_revoked_grants_stop_applying() {
    let mut world = World::new();
    let author = key(2);
    let expires_us = world.now_us + 5;
    world.grant(v1::Grant { expires_us, ..grant(&author, "sys", "put", "/") });
    let session = world.open(&author);
    let put = |world: &World, n| world.envelope(&author, session, n, vec![sys::put("/a", "1")]);
    let first = put(&world, 1);
    output(&world.apply(&first)[0]);
    world.now_us = expires_us;
    let second = put(&world, 2);
    assert_eq!(world.admit(&second).unwrap_err().kind, Kind::Denied);
    assert_eq!(failure(&world.apply(&second)[0]).kind, Kind::Denied);

    let id = world.grant(grant(&author, "sys", "put", "/"));
    let third = put(&world, 3);
    output(&world.apply(&third)[0]);
    output(&world.run(&founder(), sys::revoke(id)));
    let fourth = put(&world, 4);
    assert_eq!(failure(&world.apply(&fourth)[0]).kind, Kind::Denied);
    assert_eq!(failure(&world.run(&founder(), sys::revoke(id))).kind, Kind::NotFound);
}

#[test]
fn role_members_get_the_roles_grants() {
    let mut world = World::new();
    let author = key(2);
    world.grant(v1::Grant {
        subject: "role:uploader".into(),
        ..grant(&author, "sys", "put", "/in")
    });
    let member = v1::RoleMember { role: "uploader".into(), key: author.public().0.to_vec() };
    output(&world.run(&founder(), sys::role_add(&member)));
    output(&world.run(&author, sys::put("/in/a", "1")));
    output(&world.run(&founder(), sys::role_remove(&member)));
    let session = world.machine.session_list(&world.view(), &author.public()).unwrap().1[0].session;
    let put = world.envelope(&author, session, 2, vec![sys::put("/in/b", "1")]);
    assert_eq!(failure(&world.apply(&put)[0]).kind, Kind::Denied);
}

#[test]
fn a_key_without_grants_leaves_no_trace() {
    let mut world = World::new();
    let stranger = key(9);
    let open = world.envelope(&stranger, 0, 1, vec![sys::session_open("x")]);
    assert_eq!(world.admit(&open).unwrap_err().kind, Kind::Denied);
    let applied = world.apply_all(&open);
    assert_eq!(failure(&applied.result.outcomes[0]).kind, Kind::Denied);
    assert!(applied.writes.is_empty());
}

#[test]
fn the_last_administrator_cannot_be_revoked() {
    let mut world = World::new();
    let founders_grant = world.machine.grant_list(&world.view()).unwrap()[0].0;
    let error = failure(&world.run(&founder(), sys::revoke(founders_grant)));
    assert_eq!(error.kind, Kind::Conflict);
    // The revocation needs another key with a permanent `sys/grant`. An expiring grant is not enough.
    world.grant(v1::Grant { expires_us: u64::MAX, ..grant(&key(2), "sys", "grant", "") });
    assert!(failure(&world.run(&founder(), sys::revoke(founders_grant))).kind == Kind::Conflict);
    world.grant(grant(&key(2), "sys", "grant", ""));
    output(&world.run(&founder(), sys::revoke(founders_grant)));
    assert_eq!(failure(&world.run(&key(2), sys::put("/a", "b"))).kind, Kind::Denied);
}

#[test]
fn malformed_grant_errors_name_the_field() {
    let mut world = World::new();
    let check = |world: &mut World, grant: v1::Grant, words: &str| {
        let error = failure(&world.run(&founder(), sys::grant(&grant)));
        assert_eq!(error.kind, Kind::Invalid, "{error}");
        assert!(error.message.contains(words), "{error}");
    };
    let good = grant(&key(2), "sys", "put", "/");
    for subject in ["", "key:12", "key:", "role:", "program:Sys", "everyone", "any:x"] {
        check(&mut world, v1::Grant { subject: subject.into(), ..good.clone() }, "subject");
    }
    let upper = format!("key:{}", key(2).public().to_string().to_uppercase());
    check(&mut world, v1::Grant { subject: upper, ..good.clone() }, "lower case");
    check(&mut world, v1::Grant { program: "a/b".into(), ..good.clone() }, "program");
    check(&mut world, v1::Grant { method: "put|".into(), ..good.clone() }, "method");
    check(&mut world, v1::Grant { prefix: vec![b'a'; 5_000], ..good }, "prefix");
}

#[test]
fn a_table_that_follows_each_change_equals_one_that_is_loaded() {
    let mut world = World::new();
    let check = |world: &World| {
        let fresh = Machine::new(world.realm, Arc::clone(&world.images) as _, Vec::new());
        let view = world.view();
        assert_eq!(world.machine.grants(&view).unwrap(), fresh.grants(&view).unwrap());
    };
    let subjects =
        [format!("key:{}", key(2).public()), "role:a".into(), "program:b".into(), "any".into()];
    let mut ids = Vec::new();
    for (subject, exclusive) in subjects.iter().flat_map(|it| [(it, false), (it, true)]) {
        let grant =
            v1::Grant { subject: subject.clone(), exclusive, ..grant(&key(2), "sys", "put", "/x") };
        ids.push(world.grant(grant));
        check(&world);
    }
    let member = |role: &str| v1::RoleMember { role: role.into(), key: key(2).public().0.into() };
    let roles = ["a", "b", "a"].map(|role| sys::role_add(&member(role)));
    let removals = ["a", "b", "b"].map(|role| sys::role_remove(&member(role)));
    // The founder's own grant has the id 1. It is the last to allow granting, so its revocation is rolled back.
    let revocations = ids.into_iter().chain([1]).map(sys::revoke);
    for instruction in roles.into_iter().chain(removals).chain(revocations) {
        world.run(&founder(), instruction);
        check(&world);
    }
}

#[test]
fn the_visitors_of_an_app_may_use_its_contract_and_no_other() {
    let of_visitors = |program: &str| v1::Grant {
        subject: visitors_of("shop"),
        ..grant(&founder(), program, "book", "")
    };
    let mut world = World::new();
    let [ann, ben] = [key(2), key(3)];
    world.grant(of_visitors("shop"));
    let visit = world.grant(grant(&ann, "app", "visit", "shop/"));
    world.grant(grant(&ben, "app", "visit", "diary/"));
    let kind = |world: &mut World, who, method: &str| {
        let call = v1::Instruction {
            program_id: "shop".into(),
            method: method.into(),
            ..Default::default()
        };
        failure(&world.run(who, call)).kind
    };
    // No such program is deployed, which only those learn who may call it.
    assert_eq!(kind(&mut world, &ann, "book"), Kind::NotFound);
    assert_eq!(kind(&mut world, &ann, "logs"), Kind::Denied);
    assert_eq!(kind(&mut world, &ben, "book"), Kind::Denied);
    world.grant(grant(&ann, "sys", "put", "/ann"));
    output(&world.run(&founder(), sys::revoke(visit)));
    assert_eq!(kind(&mut world, &ann, "book"), Kind::Denied);

    for program in ["diary", "sys", "*"] {
        failure(&world.run(&founder(), sys::grant(&of_visitors(program))));
    }
    failure(&World::founded_at(3).run(&founder(), sys::grant(&of_visitors("shop"))));
}
