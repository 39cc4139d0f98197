//! Placement programs: their world, their decisions, and their faults.

use crate::common::{component_of, engine, load, on_stack};
use althing_protocol::Error;
use althing_sandbox::{
    Engine, EngineOptions, Image, Kind, inspect, inspect_under,
    placement::{
        Capsule, Compression, Decision, Encryption, Facts, LABELS_MAX, Label, Node, Scheme, Stripe,
        TEXT_BYTES_MAX,
    },
};

/// The corpus's placement program, described in its header comment.
fn placer() -> Vec<u8> {
    let prelude = include_str!("../../../../../verify/corpus/guests/prelude.wat");
    let text = include_str!("../../../../../verify/corpus/guests/placer.wat");
    component_of("placement", &format!("(module {prelude} {text})"))
}

fn label(name: &str, value: &str) -> Label {
    Label { name: name.into(), value: value.into() }
}

/// Builds placement input with seven nodes, one of them absent.
fn facts(path: &str, size: u64) -> Facts {
    let labels = || vec![label("room", "cellar"), label("disk", "ssd")];
    let node = |id| Node { id, labels: labels(), free_bytes: 1 << 40, is_absent: id == 3 };
    let path = path.to_owned();
    let content_type = String::new();
    let capsule = Capsule { path, size, content_type, labels: vec![], reads_a_day: 0 };
    Facts { capsule, nodes: (1..=7).map(node).collect(), args: vec![label("disk", "ssd")] }
}

fn decide(image: &Image, facts: &Facts) -> Result<Decision, Error> {
    on_stack(|| image.decide(facts)).unwrap()
}

#[test]
fn decision_depends_only_on_its_input() {
    let image = load(engine(), &placer());
    assert_eq!((image.kind(), image.semantics_min()), (Kind::Placement, 2));
    let small = Decision {
        scheme: Scheme::Replicate(6),
        require: vec![label("disk", "ssd")],
        avoid: Vec::new(),
        spread_by: None,
        compression: Some(Compression::Zstd),
        encryption: None,
    };
    let large = Decision {
        scheme: Scheme::Erasure(Stripe { data: 4, parity: 2 }),
        spread_by: Some("room".into()),
        compression: None,
        encryption: Some(Encryption::Chacha),
        ..small.clone()
    };
    // The guest adds the number of its earlier calls to each answer.
    for _ in 0..3 {
        assert_eq!(decide(&image, &facts("/a", 10)).unwrap(), small);
        assert_eq!(decide(&image, &facts("/a", 1 << 33)).unwrap(), large);
    }
}

#[test]
fn each_fault_of_the_program_is_an_error() {
    let image = load(engine(), &placer());
    for (path, words) in [
        ("/trap", "trapped: unreachable code (a panic or an abort)"),
        ("/loop", "used all its 10000000 fuel; do less in `decide`"),
        ("/recurse", "trapped: stack overflow (recursion too deep)"),
        ("/memory", "wanted more than its 16777216 bytes of memory; keep less in memory"),
        ("/fail", "failed: /fail"),
    ] {
        assert_eq!(decide(&image, &facts(path, 1)).unwrap_err().message, words);
    }
    let long = decide(&image, &facts(&format!("/fa{}", "ä".repeat(2_000)), 1)).unwrap_err();
    assert_eq!(long.message.len(), "failed: ".len() + TEXT_BYTES_MAX - 1);
}

#[test]
fn decision_size_is_limited() {
    let image = load(engine(), &placer());
    let with = |args| decide(&image, &Facts { args, ..facts("/a", 1) });
    assert!(with(vec![label("a", "b"); LABELS_MAX]).is_ok());
    let error = with(vec![label("a", "b"); LABELS_MAX + 1]).unwrap_err();
    assert!(error.message.contains("17 labels, the limit is 16"), "{error}");
    assert!(with(vec![label("a", &"b".repeat(TEXT_BYTES_MAX - 1))]).is_ok());
    let error = with(vec![label("a", &"b".repeat(TEXT_BYTES_MAX))]).unwrap_err();
    assert!(error.message.contains("1025 bytes of text, the limit is 1024"), "{error}");
}

#[test]
fn a_decision_does_not_use_slots_reserved_for_apply() {
    let instances_max = althing_sandbox::limits::RESERVED_INSTANCES;
    let engine = Engine::new(&EngineOptions { instances_max, ..EngineOptions::default() }).unwrap();
    let halt = load(&engine, &placer()).decide(&facts("/a", 1)).unwrap_err();
    assert!(halt.to_string().contains("no more are allowed at once"), "{halt}");
}

#[test]
fn imports_that_could_affect_a_decision_are_rejected() {
    let refused = |import: &str| {
        let wat = format!(
            r#"(component {import}
                 (core module $m (func (export "f")))
                 (core instance $i (instantiate $m))
                 (func (export "decide") (canon lift (core func $i "f"))))"#
        );
        inspect(&wat::parse_str(wat).unwrap()).unwrap_err().message
    };
    for name in ["wasi:random/random@0.2.0", "althing:contract/context@0.1.0"] {
        let text = refused(&format!(r#"(import "{name}" (instance))"#));
        assert!(text.contains(&format!("`{name}`; a placement program imports nothing")), "{text}");
    }
    let text = refused("");
    assert!(text.contains("`decide` has another type, func(); a placement program"), "{text}");
}

#[test]
fn semantics_1_rejects_placement_programs() {
    assert_eq!(
        inspect_under(1, &placer()).unwrap_err().message,
        "component: has no export `apply`; a contract exports `apply: func(method: string, args: \
         list<u8>) -> result<list<u8>, string>`"
    );
}

/// The Rust toolchain must produce a component that matches the placement world and fits its limits.
#[test]
fn bundled_placement_program_returns_a_decision() {
    let component = althing_testing::component("guests/placement");
    let facts = Facts { args: Vec::new(), ..facts("/a", 10) };
    assert_eq!(decide(&load(engine(), &component), &facts).unwrap().scheme, Scheme::Replicate(3));
}
