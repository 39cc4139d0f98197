//! Components of ABI v1.

use crate::common::*;
use althing_protocol::Kind;
use althing_transforms::{identity, limits::INSTANCES_MAX};

/// Fragments of the identity component that the tests substitute.
const PROCESS: &str = "(call $ok (local.get $at) (local.get $len))";
const FINISH: &str = "(call $ok (i32.const 0) (i32.const 0))";
const INSTANCE: &str = "(core instance $guest";

fn changed(changes: &[(&str, &str)]) -> Vec<u8> {
    let text = changes.iter().fold(identity::V1.to_owned(), |text, (old, new)| {
        assert!(text.contains(old), "{old}");
        text.replace(old, new)
    });
    wat::parse_str(text).unwrap()
}

#[test]
fn a_chain_mixes_both_abis_and_is_seekable_if_all_its_transforms_are() {
    let chain = [changed(&[]), changed(&[]), wat::parse_str(identity::V0).unwrap()];
    let input: Vec<u8> = (0..1_000_000).map(|n| (n % 251) as u8).collect();
    let run = run(&chain, "", &input);
    run.result.unwrap();
    assert!(run.output == input);
    assert!(Host::new().chain(&chain[..2], "").unwrap().is_seekable());
    assert!(!Host::new().chain(&chain, "").unwrap().is_seekable());
}

#[test]
fn only_a_seekable_guest_must_keep_the_length() {
    let long = "(call $ok (i32.const 0) (i32.const 70000))";
    says(&fails(changed(&[(PROCESS, long)]), ""), "returned 70000 bytes for 10");
    says(&fails(changed(&[(FINISH, long)]), ""), "returned 70000 bytes for 0");
    let free = [changed(&[(FINISH, long), ("(i32.const 1)", "(i32.const 0)")])];
    assert!(!Host::new().chain(&free, "").unwrap().is_seekable());
    assert_eq!(run(&free, "", b"a").output.len(), 70_001);
}

#[test]
fn guest_errors_are_truncated_and_sanitised() {
    for (case, kind, lead) in [
        (0, Kind::Invalid, "refuses its args"),
        (1, Kind::GuestFailed, "refuses its input"),
        (2, Kind::GuestFailed, "does not support its input"),
        (3, Kind::GuestFailed, "failed"),
    ] {
        // This guest returns its input as the error message.
        let code = format!(
            "(i32.store (i32.const 0) (i32.const 1)) (i32.store (i32.const 4) (i32.const {case})) \
             (i32.store (i32.const 8) (local.get $at)) (i32.store (i32.const 12) (local.get $len)) (i32.const 0)"
        );
        let input = "é\x1b".repeat(1_000);
        let error = run(&[changed(&[(PROCESS, &code)])], "", input.as_bytes()).result.unwrap_err();
        assert_eq!(
            (error.kind, error.message),
            (kind, format!("transform t0: {lead}: {}", "é ".repeat(200)))
        );
    }
}

#[test]
fn components_have_the_same_limits_as_modules() {
    let lines = "  resources: {max_memory_pages: 3, fuel_limit: 100000}\n";
    let second = format!("(core instance (instantiate $code)) {INSTANCE}");
    let many = "(core instance (instantiate $empty))".repeat(INSTANCES_MAX);
    let many = format!("(core module $empty) {many} {INSTANCE}");
    for (old, new, words) in [
        (PROCESS, LOOP, "raise resources.fuel_limit"),
        (PROCESS, "(call $ok (i32.const 0) (i32.const -1))", "out of bounds"),
        (INSTANCE, &second, "more than 3 pages"),
        (INSTANCE, &many, "instance count too high"),
        ("(component", r#"(component (import "now" (func))"#, "imports \"now\""),
        ("(result bool)", "(result u32)", "is not a transform"),
    ] {
        says(&fails(changed(&[(old, new)]), lines), words);
    }
}

#[tokio::test]
async fn the_deadline_stops_a_component() {
    let host = Host::with_call_time(std::time::Duration::from_secs(1));
    let chain = host.chain(&[changed(&[(PROCESS, LOOP)])], "").unwrap();
    says(&length(chain.stream(body(b"a"))).await.unwrap_err(), "took longer than 1 s");
}
