//! Transforms that work, and transforms that do their worst: the host goes on, and says why they ended.
#![allow(clippy::unwrap_used, clippy::panic, missing_docs)]

use althing_transforms::{Policy, Transforms, limits::CHUNK_BYTES};
use althing_protocol::{Error, Kind, Result};
use std::{
    io::{self, Write as _},
    time::Instant,
};

/// A module with a memory of `pages`, an `alloc` that always gives 1024, and `rest`.
fn module(pages: u32, rest: &str) -> Vec<u8> {
    let text = format!(
        r#"(module (memory (export "memory") {pages})
             (func (export "alloc") (param i32) (result i32) i32.const 1024)
             (func (export "dealloc") (param i32 i32))
             {rest})"#
    );
    wat::parse_str(text).unwrap()
}

/// `process` that does this with its input `$at` and `$len`.
fn process(body: &str) -> String {
    format!(r#"(func (export "process") (param $at i32) (param $len i32) (result i64) {body})"#)
}

/// A result: `len` bytes at `at`.
fn gives(at: &str, len: &str) -> String {
    process(&format!(
        "(i64.or (i64.shl (i64.extend_i32_u {at}) (i64.const 32)) (i64.extend_i32_u {len}))"
    ))
}

fn same() -> String {
    gives("(local.get $at)", "(local.get $len)")
}

struct Run {
    result: Result<()>,
    output: Vec<u8>,
}

/// Runs `modules` one after the other, each with these lines of a policy.
fn run(modules: &[Vec<u8>], lines: &str, input: &[u8]) -> Run {
    let dir = tempfile::tempdir().unwrap();
    let transforms = Transforms::new(dir.path()).unwrap();
    let policy = (0..modules.len()).map(|n| format!("- name: t{n}\n  image: '{n}'\n{lines}"));
    let policy = Policy::parse(&format!("transform:\n{}", policy.collect::<String>())).unwrap();
    let image = |name: &str| Ok(modules[name.parse::<usize>().unwrap()].clone());
    let mut output = Vec::new();
    let result = transforms.chain(policy.transform, image).and_then(|chain| {
        chain.run(io::Cursor::new(input.to_vec()), |piece| {
            output.extend_from_slice(piece);
            Ok(())
        })
    });
    Run { result, output }
}

fn fails(module: Vec<u8>, lines: &str) -> Error {
    run(&[module], lines, b"some input").result.unwrap_err()
}

#[test]
fn bytes_pass_through_a_chain_unchanged_and_in_order() {
    let input: Vec<u8> = (0..3 * CHUNK_BYTES + 7).map(|n| (n % 251) as u8).collect();
    let modules = vec![module(3, &same()); 3];
    for input in [&input[..], &input[..1], &[]] {
        let run = run(&modules, "", input);
        run.result.unwrap();
        assert!(run.output == input, "{} bytes", input.len());
    }
}

#[test]
fn a_transform_gets_whole_chunks_and_may_end_with_more() {
    // Each chunk becomes its length, in four bytes; the end is the first four bytes of its memory.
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
fn what_lies_outside_of_a_guests_memory_is_not_read() {
    for (at, len) in [("65530", "7"), ("-1", "1"), ("0", "-1"), ("-1", "-1"), ("65536", "1")] {
        let constant = |n: &str| format!("(i32.const {n})");
        let error = fails(module(1, &gives(&constant(at), &constant(len))), "");
        assert!(error.kind == Kind::GuestFailed && error.message.contains("t0: names"), "{error}");
    }
    let alloc = r#"(module (memory (export "memory") 1)
        (func (export "alloc") (param i32) (result i32) i32.const 65535)
        (func (export "dealloc") (param i32 i32))"#;
    let bytes = wat::parse_str(format!("{alloc} {})", same())).unwrap();
    assert!(fails(bytes, "").message.contains("10 bytes at 65535"));
}

#[test]
fn a_guest_that_wants_too_much_is_told_which_limit_to_raise() {
    let endless = process("(loop $on (br $on)) (i64.const 0)");
    let begun = Instant::now();
    let error = fails(module(1, &endless), "  resources: {fuel_limit: 100000}\n");
    assert!(error.message.contains("raise resources.fuel_limit"), "{error}");
    assert!(begun.elapsed().as_secs() < 30, "fuel ends it, not the clock");

    let grows = process(
        "(if (i32.eq (memory.grow (i32.const 9)) (i32.const -1)) (then unreachable)) (i64.const 0)",
    );
    let error = fails(module(1, &grows), "  resources: {max_memory_pages: 9}\n");
    assert!(error.message.contains("more than 9 pages"), "{error}");
    let error = fails(module(10, &same()), "  resources: {max_memory_pages: 9}\n");
    assert!(error.message.contains("more than 9 pages"), "{error}");
}

#[test]
fn a_chain_that_fails_in_its_middle_does_not_end_as_if_it_were_whole() {
    // The second chunk is one too many.
    let once = process(
        "(if (i32.load (i32.const 0)) (then unreachable)) (i32.store (i32.const 0) (i32.const 1)) \
         (i64.or (i64.shl (i64.extend_i32_u (local.get $at)) (i64.const 32)) (i64.extend_i32_u (local.get $len)))",
    );
    let chain = [module(3, &same()), module(3, &once), module(3, &same())];
    let run = run(&chain, "", &vec![1; 3 * CHUNK_BYTES]);
    let error = run.result.unwrap_err();
    assert!(
        error.kind == Kind::GuestFailed && error.message.starts_with("transform t1: "),
        "{error}"
    );
    assert!(run.output.len() <= CHUNK_BYTES);
}

#[test]
fn whoever_stops_listening_ends_the_chain() {
    let dir = tempfile::tempdir().unwrap();
    let transforms = Transforms::new(dir.path()).unwrap();
    let policy = Policy::parse("transform: [{name: t, image: x}]").unwrap();
    let chain = transforms.chain(policy.transform, |_| Ok(module(3, &same()))).unwrap();
    let closed = || Error::unavailable("nobody listens");
    let error = chain.run(io::repeat(1), |_| Err(closed())).unwrap_err();
    assert_eq!(error, closed());
}

#[test]
fn a_failure_does_not_wait_for_more_input() {
    // It stays open, and nothing more comes.
    let (input, mut open) = io::pipe().unwrap();
    open.write_all(&vec![1; CHUNK_BYTES]).unwrap();
    let dir = tempfile::tempdir().unwrap();
    let transforms = Transforms::new(dir.path()).unwrap();
    let policy = Policy::parse("transform: [{name: t, image: x}]").unwrap();
    let fails = module(3, &process("unreachable"));
    let chain = transforms.chain(policy.transform, |_| Ok(fails.clone())).unwrap();
    assert_eq!(chain.run(input, |_| Ok(())).unwrap_err().kind, Kind::GuestFailed);
}

#[test]
fn a_module_that_does_not_fit_is_refused_with_the_reason() {
    let with = |rest: &str| module(1, &format!("{} {rest}", same()));
    let imports = r#"(module (import "env" "open" (func)) (memory (export "memory") 1))"#;
    for (bytes, reason) in [
        (wat::parse_str(imports).unwrap(), "imports open of \"env\""),
        (module(1, ""), "process(i32, i32) -> (i64) is missing"),
        (with(r#"(func (export "finish"))"#), "finish() -> (i64) is something else"),
        (wat::parse_str("(module)").unwrap(), "no memory"),
        (wat::parse_str("(component)").unwrap(), "not a component"),
        (b"(module)".to_vec(), "not text"),
        (b"\0asm\x01\0\0\0junk".to_vec(), "does not compile"),
    ] {
        let error = fails(bytes, "");
        assert!(error.kind == Kind::Invalid && error.message.contains(reason), "{reason}: {error}");
    }
    let error = fails(with(""), "  args: {width: 3}\n");
    assert!(error.message.contains("takes none"), "{error}");
    let hash = "00".repeat(32);
    let error = fails(with(""), &format!("  verification: {{sha256: '{hash}'}}\n"));
    assert!(error.kind == Kind::Denied && error.message.contains("verification.sha256"), "{error}");
}
