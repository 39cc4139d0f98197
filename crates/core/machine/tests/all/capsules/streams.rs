//! Tests capsule readers, writers and `sys/capsules.call`.

use super::{
    Realm,
    bytes::{CHUNK_BYTES, letters},
    has, naming, record, said, to,
};
use crate::{
    common::{failure, founder, grant, key, output},
    relay,
};
use althing_machine::{EntryAt, capsules::Occasion};
use althing_protocol::{
    Batch, Kind,
    capsules::{CAPSULE_BYTES_MAX, ENVELOPE_NAMED_MAX, NAMED_MAX, POLICIES},
    sys, v1,
};

fn entry(signed: v1::Signed) -> v1::Entry {
    v1::Entry { timestamp_us: 1, seed: vec![7; 16], kind: Some(v1::entry::Kind::Signed(signed)) }
}

#[test]
fn a_read_returns_at_most_a_block_and_nothing_past_the_end() {
    let mut realm = Realm::new();
    realm.put("/in/a", 25_000);
    realm.put("/in/empty", 0);
    let answer =
        realm.call(&["/in/a"], "o/in/a n3 n0 j9000 n99999 j24998 n9 n9 j25001 n9 j4294967295 n9");
    let parts: Vec<_> = answer.split_whitespace().collect();
    assert_eq!(parts, ["abc".to_owned(), letters(9_000..13_096), letters(24_998..25_000)]);
    assert_eq!(realm.node.seen().loaded, [0, CHUNK_BYTES, 2 * CHUNK_BYTES]);
    assert_eq!(realm.call(&["/in/empty"], "o/in/empty a"), "0:0");
}

#[test]
fn the_largest_capsule_costs_only_the_chunks_that_are_read() {
    let mut realm = Realm::new();
    realm.put("/in/a", CAPSULE_BYTES_MAX);
    let far = 2_000_000_000;
    assert_eq!(realm.call(&["/in/a"], &format!("o/in/a j{far} n2")), letters(far..far + 2));
    assert_eq!(realm.node.seen().loaded, [far]);
    for endless in ["a".to_owned(), format!("z{far}")] {
        realm.node.seen().loaded.clear();
        let outcome = realm.send(naming(&["/in/a"], to("p", &format!("o/in/a {endless}"))));
        has(&failure(&outcome).message, "fuel");
        assert!(realm.node.seen().loaded.len() < 50, "each chunk is paid for");
    }
}

#[test]
fn apply_can_open_only_declared_capsules_but_queries_need_no_declaration() {
    let mut realm = Realm::new();
    let id = realm.put("/in/a", 5);
    realm.put("/in/b", 5);
    realm.put("/out/a", 5);
    has(&realm.plain("o/in/a"), "the instruction does not name it");
    has(&realm.call(&["/in/b"], "o/in/a"), "the instruction does not name it");
    has(&realm.call(&["/out/a"], "o/out/a"), "lacks a grant for sys/get");
    has(&realm.call(&[], "b f o^"), "the instruction does not name it");
    // Capsules named by another instruction in the envelope do not count.
    let both = realm.prepare(vec![naming(&["/in/a"], to("p", "")), naming(&[], to("p", "o/in/a"))]);
    has(&said(&realm.apply(both)[1]), "the instruction does not name it");
    assert_eq!(realm.node.seen().opened, []);

    assert_eq!(realm.ask("o/in/a n9"), "abcde");
    assert_eq!(realm.node.seen().opened, [Occasion::Query]);
    assert!(realm.call(&["/in/a"], "h/in/a o^ n9").ends_with(" abcde"));
    output(&realm.run(sys::delete("/in/a")));
    assert_eq!(realm.call(&[&id], "o^ n9"), "abcde");
}

#[test]
fn a_capsule_changed_since_the_proposal_fails_without_loading_bytes() {
    let mut realm = Realm::new();
    let read = || naming(&["/in/a"], to("p", "o/in/a"));
    for (change, answer) in [
        (sys::delete("/in/a"), "does not exist"),
        (sys::put("/in/a", record(6)), "is not the version that the leader found"),
    ] {
        realm.put("/in/a", 5);
        let signed = realm.prepare(vec![change, read()]);
        has(&said(&realm.apply(signed)[1]), answer);
    }
    // An entry without the `prepared` field.
    has(&said(&realm.run(read())), "is not the version that the leader found");
    has(&said(&realm.run(naming(&[], to("p", "b")))), "the realm had no key");
    assert_eq!(realm.node.seen().opened, []);
}

#[test]
fn a_call_needs_its_instructions_grant_and_has_a_capsule_limit() {
    let mut realm = Realm::new();
    realm.world.grant(grant(&key(2), "p", "run", ""));
    output(&realm.world.run(&key(2), naming(&["/in/a"; NAMED_MAX], to("p", ""))));
    for (instruction, kind, text) in [
        (
            naming(&["/in/a"; 1_000], to("p", "")),
            Kind::Invalid,
            "1000 named capsules; use at most 64",
        ),
        (naming(&["a"], to("p", "")), Kind::Invalid, "neither a path"),
        (naming(&[], to("q", "")), Kind::Denied, "lacks a grant for q/run"),
        (naming(&[], sys::put("/a", "b")), Kind::Invalid, "is part of the node"),
    ] {
        let envelope = realm.world.first_envelope(&key(2), vec![instruction]);
        let refusal = realm.world.admit(&envelope).unwrap_err();
        assert_eq!((refusal.kind, &refusal), (kind, &failure(&realm.world.apply(&envelope)[0])));
        has(&refusal.message, text);
    }
    let too_many =
        vec![naming(&["/in/a"; NAMED_MAX], to("p", "")); ENVELOPE_NAMED_MAX / NAMED_MAX + 1];
    for (instructions, text) in
        [(too_many, "use at most 256"), (vec![naming(&[], to("q", ""))], "not in this realm")]
    {
        let batch = Batch::decode(&realm.world.first_envelope(&founder(), instructions)).unwrap();
        let prerequisites = realm.world.machine.prerequisites(&realm.world.view(), &batch);
        has(&prerequisites.unwrap().unwrap_err().message, text);
    }
}

#[test]
fn opening_needs_the_raw_grant_under_on_read_transforms_or_a_broken_rule() {
    let mut realm = Realm::new();
    let id = realm.put("/in/x/a", 5);
    realm.plain("h/in/x/a");
    output(&realm.run(sys::delete("/in/x/a")));
    let chain = |steps: &str| format!(r#"{{"policy":{{"transform":[{steps}]}}}}"#);
    for (prefix, rule, opens) in [
        ("/in/xy", chain(r#"{"trigger":"on-read"}"#), true),
        ("/", chain(r#"{"trigger":"on-write"},{"trigger":"on-read"}"#), false),
        ("/in", chain(r#"{"trigger":"on-write"}"#), true),
        ("/in/x", chain("{}"), false),
        ("/in/x", r#"{"policy":{}}"#.to_owned(), true),
        ("/in/x", r#"{"policy":{"transform":1}}"#.to_owned(), false),
        ("/in/x", "[]".to_owned(), false),
        ("/in/x", "{".to_owned(), false),
    ] {
        output(&realm.run(sys::put(format!("{POLICIES}{prefix}"), rule.as_str())));
        for answer in [realm.call(&[&id], "o^ n9"), realm.ask("o^ n9")] {
            has(&answer, if opens { "abcde" } else { "althing grant program:p sys/get_raw" });
        }
    }
    realm.allow("p", "sys", "get_raw", "/in/x");
    assert_eq!(realm.call(&[&id], "o^ n9"), "abcde");
}

#[test]
fn handles_are_limited_and_close_when_the_call_ends() {
    let mut realm = Realm::new();
    realm.put("/in/a", 5);
    let full = "o/in/a b ".repeat(8);
    assert_eq!(realm.call(&["/in/a"], &format!("{full}c o/in/a n2")), "ab");
    for one_more in ["o/in/a", "b"] {
        has(&realm.call(&["/in/a"], &format!("{full}{one_more}")), "16 are open");
    }
    for words in
        ["u1 n1", "u1 j1", "u1 c", "o/in/a c n1", "o/in/a wx", "o/in/a f", "b n1", "b f wx"]
    {
        has(&realm.call(&["/in/a"], words), "is not open in this call");
    }
}

#[test]
fn only_a_finished_writer_leaves_a_capsule_and_each_writer_has_its_own_seed() {
    let mut realm = Realm::new();
    has(&realm.plain("b"), "send it as sys/capsules.call");
    has(&realm.ask("b"), "a query cannot change anything");
    realm.call(&[], "b wlost b wclosed c");
    failure(&realm.send(naming(&[], to("p", "b wundone f t"))));
    assert_eq!(realm.holdings("p"), (0, 0));

    let answer = realm.call(&[], "b wone b wtw wo f u1 f");
    assert_eq!((answer.matches(":3:1").count(), realm.holdings("p")), (2, (2, 6)));
    let seen = realm.node.seen();
    let [_, (two, second), (one, first)] = &seen.finished[..] else { panic!("not three") };
    assert_eq!((&first[..], &second[..], &one.key[..]), (&b"one"[..], &b"two"[..], &b"key"[..]));
    assert!(one.seed != two.seed && one.path != two.path);
}

#[test]
fn callees_inherit_named_capsules_but_use_their_own_grants_and_seeds() {
    let mut realm = Realm::new();
    realm.deploy("outer", &relay::relay(), "1");
    realm.allow("outer", "p", "run", "");
    realm.put("/in/a", 5);
    let outer = |item| v1::Instruction::new("outer", "run", item);
    for how in ['c', 'q'] {
        let read = || outer(relay::to(how, "p", "o/in/a n9"));
        has(&said(&realm.run(read())), "the instruction does not name it");
        assert_eq!(said(&realm.send(naming(&["/in/a"], read()))), "abcde");
        assert_eq!(realm.node.seen().opened.pop(), Some(Occasion::Entry(realm.world.index)));
    }
    let write = relay::to('c', "p", "b f");
    output(&realm.send(naming(&[], outer(relay::all(&[&write, &write])))));
    assert_eq!(realm.holdings("p"), (2, 0));
    let caller = realm.send(naming(&[], outer(b"w".to_vec())));
    assert_eq!(output(&caller), [b"k".as_slice(), &founder().public().0].concat());
}

#[test]
fn a_damaged_chunk_halts_an_entry_and_is_an_error_in_a_query() {
    let mut realm = Realm::new();
    realm.put("/in/a", 5);
    realm.node.seen().is_damaged = true;
    has(&realm.ask("o/in/a n9"), "<chunk: is damaged>");
    for words in ["o/in/a n9", "b f"] {
        let entry = entry(realm.prepare(vec![naming(&["/in/a"], to("p", words))]));
        let at = EntryAt { index: realm.world.index + 1, entry: &entry, is_verified: true };
        let halt = realm.world.machine.apply(realm.world.view(), at).unwrap_err();
        has(&halt.to_string(), "chunk: is damaged");
    }
}

#[test]
fn explain_traces_each_capsule_host_call() {
    let mut realm = Realm::new();
    realm.put("/in/a", 5);
    let entry = entry(realm.prepare(vec![naming(&["/in/a"], to("p", "o/in/a n9 b wx f"))]));
    let at = EntryAt { index: realm.world.index + 1, entry: &entry, is_verified: true };
    let applied = realm.world.machine.apply(realm.world.view(), at).unwrap();
    let explained = realm.world.machine.explain(realm.world.view(), at).unwrap();
    assert_eq!(explained.applied.result, applied.result);
    let only = &explained.instructions[0];
    let steps: Vec<_> = only.calls.iter().map(|call| call.observed.function).collect();
    let expected =
        "capsules.open capsules.read capsules.create capsules.write capsules.finish db.put";
    assert_eq!(
        (steps.join(" ").as_str(), only.grants[0].need.to_string().as_str()),
        (expected, "p/run")
    );
}
