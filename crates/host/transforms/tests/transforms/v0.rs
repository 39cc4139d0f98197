//! Tests the ABI v0 calling convention and buffer handling.

use crate::common::*;
use althing_protocol::Kind;
use althing_transforms::limits::CHUNK_BYTES;

#[test]
fn transform_receives_full_chunks_and_finish_can_append_output() {
    // `process` outputs each chunk's length as four bytes, and `finish` outputs the first four bytes of memory.
    let lengths = process(
        "(i32.store (i32.const 8) (local.get $len)) \
         (i64.or (i64.shl (i64.const 8) (i64.const 32)) (i64.const 4))",
    );
    let finish = r#"(data (i32.const 0) "end.") (func (export "finish") (result i64) i64.const 4)"#;
    let twice = [module(3, &same()), module(3, &format!("{lengths} {finish}"))];
    let run = run(&twice, "", &vec![0; CHUNK_BYTES + 5]);
    run.result.unwrap();
    assert_eq!(run.output, [0, 0, 1, 0, 5, 0, 0, 0, b'e', b'n', b'd', b'.']);
}

#[test]
fn out_of_bounds_guest_memory_is_not_read() {
    for (at, len) in [("65530", "7"), ("-1", "1"), ("0", "-1"), ("-1", "-1"), ("65536", "1")] {
        let constant = |n: &str| format!("(i32.const {n})");
        let error = fails(module(1, &gives(&constant(at), &constant(len))), "");
        assert!(
            error.kind == Kind::GuestFailed && error.message.contains("t0: refers to"),
            "{error}"
        );
    }
    let alloc = r#"(module (memory (export "memory") 1)
        (func (export "alloc") (param i32) (result i32) i32.const 65535)
        (func (export "dealloc") (param i32 i32))"#;
    let bytes = wat::parse_str(format!("{alloc} {})", same())).unwrap();
    assert!(fails(bytes, "").message.contains("10 bytes at 65535"));
}

#[test]
fn module_with_wrong_abi_is_rejected_with_a_reason() {
    let with = |rest: &str| module(1, &format!("{} {rest}", same()));
    let imports = r#"(module (import "env" "open" (func)) (memory (export "memory") 1))"#;
    for (bytes, reason) in [
        (wat::parse_str(imports).unwrap(), "imports open of \"env\""),
        (module(1, ""), "process(i32, i32) -> (i64) is missing"),
        (with(r#"(func (export "finish"))"#), "finish() -> (i64) has the wrong type"),
        (wat::parse_str("(module)").unwrap(), "no memory"),
        (wat::parse_str("(component)").unwrap(), "is not a transform"),
        (b"(module)".to_vec(), "not text"),
        (b"\0asm\x01\0\0\0junk".to_vec(), "does not compile"),
    ] {
        let error = fails(bytes, "");
        assert!(error.kind == Kind::Invalid && error.message.contains(reason), "{reason}: {error}");
    }
    let hash = "00".repeat(32);
    let error = fails(with(""), &format!("  verification: {{sha256: '{hash}'}}\n"));
    assert!(error.kind == Kind::Denied && error.message.contains("verification.sha256"), "{error}");
}

#[test]
fn both_buffers_are_freed_unless_they_overlap() {
    // `dealloc` records address and length in one byte each, and `finish` returns those records.
    let noting = r#"(module (memory (export "memory") 1) (global $end (mut i32) (i32.const 0))
        (func (export "alloc") (param i32) (result i32) i32.const 100)
        (func (export "dealloc") (param i32 i32)
          (i32.store8 (global.get $end) (local.get 0))
          (i32.store8 offset=1 (global.get $end) (local.get 1))
          (global.set $end (i32.add (global.get $end) (i32.const 2))))
        (func (export "finish") (result i64) (i64.extend_i32_u (global.get $end)))"#;
    for (at, output, freed) in [
        (98, b"\0\0", &[100, 3, 98, 2][..]),
        (99, b"\0a", &[100, 3]),
        (100, b"ab", &[100, 3]),
        (102, b"c\0", &[100, 3]),
        (103, b"\0\0", &[100, 3, 103, 2]),
    ] {
        let process = gives(&format!("(i32.const {at})"), "(i32.const 2)");
        let image = wat::parse_str(format!("{noting} {process})")).unwrap();
        assert_eq!(run(&[image], "", b"abc").output, [&output[..], freed].concat(), "at {at}");
    }
}

#[test]
fn rejected_args_fail_chain_construction() {
    let refuses = format!(r#"{} (func (export "configure") (param i32 i32) unreachable)"#, same());
    let error = Host::new().chain(&[module(1, &refuses)], "  args: {by: 007}\n").err().unwrap();
    assert_eq!(error.kind, Kind::Invalid);
    says(&error, r#"transform t0: refuses its args {"by":"007"}"#);
}

#[test]
fn rejection_includes_the_guest_message_if_readable() {
    for (body, refusal, expected) in [
        ("unreachable", "i64.const 7", "refuses its input: no text"),
        ("unreachable", "i64.const 0", "it gave up"),
        ("unreachable", "i64.const -1", "it gave up"),
        ("unreachable", "unreachable", "it gave up"),
        ("(i64.load (i32.const -1))", "i64.const 7", "out of bounds"),
    ] {
        let exports = format!(
            r#"{} (data (i32.const 0) "no\ntext") (func (export "refusal") (result i64) {refusal})"#,
            process(body)
        );
        says(&run(&[module(3, &exports)], "", b"a").result.unwrap_err(), expected);
    }
}

#[test]
fn module_without_configure_ignores_args_with_a_warning() {
    let plain = [module(1, &same())];
    let args = "  args: {width: 3}\n";
    assert_eq!(run(&plain, args, b"abc").output, b"abc");
    let notes = |images: &[Vec<u8>], lines: &str| {
        let chain = Host::new().chain(images, lines).unwrap();
        String::from_iter(chain.unused_args())
    };
    assert!(notes(&plain, args).contains("t0: its args are ignored"));
    assert_eq!(notes(&plain, ""), "");
    let takes = format!(r#"{} (func (export "configure") (param i32 i32))"#, same());
    assert_eq!(notes(&[module(1, &takes)], args), "");
}
