//! `stat`, `hold` and `release`, and removing a program that holds capsules.

use super::{GUEST, Realm, has, record, said, to};
use crate::{
    common::{failure, founder, output},
    relay,
};
use althing_machine::capsules::{
    JOURNAL_CHANGES_MAX, RELEASED_AT_ONCE_MAX, changed_since, changes, find, held_by, held_in_row,
    list,
};
use althing_protocol::{Hash, capsules::CAPSULE_BYTES_MAX, sys, v1};
use althing_state::{Key, Writes};
use prost::Message;

#[test]
fn a_hold_outlives_its_path_and_each_hold_needs_a_release() {
    let mut realm = Realm::new();
    let id = realm.put("/in/a", 70);
    let short = &id[..6];
    let hash = id.parse::<Hash>().unwrap();
    let answer = realm.plain("s/in/a h/in/a h^");
    assert_eq!(answer, format!("{short}:70:0 {short}:70:1 {short}:70:2"));
    assert_eq!(realm.holdings("p"), (1, 70));

    let newer = realm.put("/in/a", 5);
    assert_eq!(realm.ask("s/in/a s^"), format!("{}:5:0 {short}:70:2", &newer[..6]));
    output(&realm.run(sys::delete("/in/a")));
    let held = held_by(&realm.world.view(), "p", &hash).unwrap().unwrap();
    assert_eq!((held.path.as_str(), &held.record), ("/in/a", &record(70)));
    assert_eq!(list(&realm.world.view(), 0).unwrap(), [(1, held)]);
    let row = realm.world.view().get(&Key::new("capsules.held", &1_u64.to_be_bytes())).unwrap();
    assert_eq!(held_in_row("capsules.held", &row.unwrap()).unwrap().record, record(70));

    assert_eq!(realm.plain("r^ s^"), format!("{short}:70:1"));
    has(&realm.plain("r^ s^"), "program p does not hold it");
    let view = realm.world.view();
    assert_eq!((realm.holdings("p"), find(&view, &hash).unwrap()), ((0, 0), None));
    assert_eq!(changed_since(&view, 0).unwrap(), Some(vec![hash, hash]));
    assert_eq!(changed_since(&view, 2).unwrap(), Some(Vec::new()));
    assert_eq!(changed_since(&view, 3).unwrap(), None);
}

#[test]
fn a_program_can_access_its_prefixes_and_holds_and_release_only_its_own() {
    let mut realm = Realm::new();
    realm.deploy("other", &GUEST, "1");
    let id = realm.put("/in/a", 70);
    realm.put("/out/a", 1);
    has(&realm.plain("h/out/a"), "althing grant program:p sys/get --prefix '/out/a'");
    assert_eq!(realm.plain("s/out/a").replace("/a", "/b"), realm.plain("s/out/b"));
    has(&realm.plain("s/in/b"), "does not exist");
    has(&realm.plain("sin/a"), "neither a path");
    has(&realm.plain("r/in/a"), "takes no path");
    has(&realm.ask("h/in/a"), "a query cannot change anything");

    realm.plain("h/in/a");
    has(&realm.ask("r^"), "a query cannot change anything");
    for word in ["s", "h", "r", "o"] {
        let answer = said(&realm.run(to("other", &format!("{word}{id}"))));
        has(&answer, "program other does not hold it");
    }
    realm.allow("other", "sys", "get", "/in");
    output(&realm.run(to("other", "h/in/a")));
    realm.plain("r^ r^");
    assert_eq!((realm.holdings("p"), realm.holdings("other")), ((0, 0), (1, 70)));
    assert_eq!(list(&realm.world.view(), 0).unwrap().len(), 1);
}

#[test]
fn only_a_record_counts_as_a_capsule() {
    let mut realm = Realm::new();
    let whole = record(1);
    for value in
        [b"text".to_vec(), whole[..whole.len() - 1].to_vec(), record(CAPSULE_BYTES_MAX + 1)]
    {
        output(&realm.run(sys::put("/in/a", value)));
        has(&realm.plain("h/in/a"), "the key has a plain value");
    }
    assert_eq!(realm.holdings("p"), (0, 0));
}

#[test]
fn a_long_value_costs_fuel() {
    let mut realm = Realm::new();
    output(&realm.run(sys::put("/in/a", [record(1), vec![0; 1_000_000]].concat())));
    let outcome = realm.run(to("p", &"s/in/a ".repeat(1_000)));
    has(&failure(&outcome).message, "fuel");
}

#[test]
fn holds_are_undone_with_the_call_that_made_them() {
    let mut realm = Realm::new();
    for program in ["outer", "middle"] {
        realm.deploy(program, &relay::relay(), "1");
        realm.allow(program, "*", "run", "");
    }
    realm.put("/in/a", 1);
    realm.put("/in/b", 20);
    failure(&realm.run(to("p", "h/in/a t")));
    assert_eq!(changes(&realm.world.view()).unwrap(), 0);
    let undone = relay::all(&[&relay::to('c', "p", "r^ h/in/a"), b"fno"]);
    let item = relay::all(&[&relay::to('c', "p", "h/in/b"), &relay::to('t', "middle", undone)]);
    output(&realm.run(v1::Instruction::new("outer", "run", item)));
    assert_eq!((realm.holdings("p"), realm.holdings("outer")), ((1, 20), (0, 0)));
}

#[test]
fn a_migration_can_hold_but_not_open_or_create() {
    let mut realm = Realm::new();
    realm.put("/in/a", 70);
    realm.deploy("p", &GUEST, "h/in/a o/in/a b wtext f");
    // An empty custom section changes the image hash.
    realm.deploy("p", &[GUEST.as_slice(), &[0, 2, 1, b'v']].concat(), "2");
    assert_eq!(realm.holdings("p"), (1, 70));
    assert_eq!(realm.node.seen().opened, []);
}

#[test]
fn removing_a_program_releases_holds_in_batches_and_none_are_inherited() {
    let mut realm = Realm::new();
    let paths: Vec<_> = (0..=RELEASED_AT_ONCE_MAX).map(|at| format!("/in/{at}")).collect();
    for paths in paths.chunks(250) {
        let mut instructions: Vec<_> =
            paths.iter().map(|path| sys::put(&**path, record(2))).collect();
        instructions.push(to("p", &format!("h{}", paths.join(" h"))));
        let envelope = realm.world.first_envelope(&founder(), instructions);
        output(realm.world.apply(&envelope).last().unwrap());
    }
    let count = paths.len() as u64;
    assert_eq!(realm.holdings("p"), (count, 2 * count));
    realm.deploy("p2", &GUEST, "1");
    realm.allow("p2", "sys", "get", "/in");
    output(&realm.run(to("p2", "h/in/0")));

    output(&realm.run(sys::disable("p")));
    for (more, left) in [(true, (1, 2)), (false, (0, 0))] {
        let removed = v1::Removed::decode(&*output(&realm.run(sys::remove("p")))).unwrap();
        assert_eq!((removed.more, realm.holdings("p")), (more, left));
    }
    let left = list(&realm.world.view(), 0).unwrap();
    assert_eq!((left.len(), realm.holdings("p2")), (1, (1, 2)));
    realm.deploy("p", &GUEST, "1");
    has(&realm.plain(&format!("s{}", left[0].1.id)), "does not hold it");
}

#[test]
fn the_journal_wraps_and_reports_when_a_reader_is_too_far_behind() {
    let mut realm = Realm::new();
    let ids = ["/in/a", "/in/b"].map(|path| realm.put(path, 1).parse::<Hash>().unwrap());
    let mut writes = Writes::new();
    writes.put(Key::new("capsules.meta", b"changes"), (JOURNAL_CHANGES_MAX - 1).encode_to_vec());
    realm.world.tip.merge(writes);
    realm.plain("h/in/a h/in/b");
    let view = realm.world.view();
    assert_eq!(changed_since(&view, JOURNAL_CHANGES_MAX - 1).unwrap(), Some(ids.to_vec()));
    assert_eq!(changed_since(&view, 0).unwrap(), None);
    assert!(view.get(&Key::new("capsules.journal", &[0; 8])).unwrap().is_some());
}
