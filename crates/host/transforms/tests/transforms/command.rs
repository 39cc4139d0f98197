//! WASI commands as transforms.

use crate::common::{Host, LOOP, body, fails, length, module, run, same, says, until};
use althing_protocol::{Error, Kind};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use std::time::Duration;

/// Sleeps for an hour.
const SLEEP: &str = "(i32.store (i32.const 112) (i32.const 1))
    (i64.store (i32.const 120) (i64.const 3600000000000))
    (drop (call $poll (i32.const 96) (i32.const 200) (i32.const 1) (i32.const 8)))";

/// Builds a WASI preview 1 command that runs `body`. Its `$say` helper writes a memory range to a file descriptor.
fn command(body: &str) -> Vec<u8> {
    let text = format!(
        r#"(module
  (import "wasi_snapshot_preview1" "fd_write" (func $write (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "args_get" (func $args (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "args_sizes_get" (func $sizes (param i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "poll_oneoff" (func $poll (param i32 i32 i32 i32) (result i32)))
  (import "wasi_snapshot_preview1" "proc_exit" (func $exit (param i32)))
  (memory (export "memory") 2)
  (type $bytes (array i8))
  (tag $oops (param i32))
  (data (i32.const 512) "no such\1b table\n")
  (func $say (param $to i32) (param $at i32) (param $len i32)
    (i32.store (i32.const 0) (local.get $at))
    (i32.store (i32.const 4) (local.get $len))
    (drop (call $write (local.get $to) (i32.const 0) (i32.const 1) (i32.const 8))))
  (func (export "_start") {body}))"#
    );
    wat::parse_str(text).unwrap()
}

fn upper() -> Vec<u8> {
    wat::parse_str(include_str!("upper.wat")).unwrap()
}

#[test]
fn a_command_works_between_other_transforms() {
    let input = b"some text, ".repeat(8_000);
    let ran = run(&[module(2, &same()), upper(), module(2, &same())], "", &input);
    ran.result.unwrap();
    assert!(ran.output == input.to_ascii_uppercase());
    assert!(!Host::new().chain(&[upper()], "").unwrap().is_seekable());
}

#[tokio::test]
async fn output_does_not_wait_for_the_end_of_the_input() {
    let chain = Host::new().chain(&[upper()], "").unwrap();
    let mut output = chain.stream(body(b"first").chain(stream::pending()).boxed());
    assert_eq!(output.try_next().await.unwrap().unwrap(), "FIRST");
}

#[test]
fn the_args_of_the_policy_become_a_command_line() {
    let echo = command(
        "(drop (call $sizes (i32.const 16) (i32.const 20)))
         (drop (call $args (i32.const 32) (i32.const 1024)))
         (call $say (i32.const 1) (i32.const 1024) (i32.load (i32.const 20)))",
    );
    let args = "  args: {width: 007, tables: '', argv: \"-x 'a b' $HOME\"}";
    let ran = run(std::slice::from_ref(&echo), args, b"");
    assert_eq!(ran.output, b"t0\0--tables\0--width=007\0-x\0a b\0$HOME\0");
    says(&fails(echo, "  args: {argv: \"it's\"}"), "args.argv: ends within a quote");
}

#[test]
fn nonzero_exit_code_fails_with_stderr_in_the_error() {
    run(&[command("(call $exit (i32.const 0))")], "", b"").result.unwrap();
    says(&fails(command("(call $exit (i32.const 0))"), ""), "wrote nothing to stdout");
    let complains = "(call $say (i32.const 2) (i32.const 512) (i32.const 15))";
    let error = fails(command(&format!("{complains} (call $exit (i32.const 3))")), "");
    assert_eq!(error.kind, Kind::GuestFailed);
    says(&error, "transform t0: exited with code 3: no such table;");
}

#[tokio::test]
async fn a_broken_input_is_an_error_even_if_the_command_does_not_read_it() {
    for image in [upper(), command("")] {
        let broken = Error::unavailable("the sender is gone");
        let input = body(b"half").chain(stream::iter([Err(broken.clone())])).boxed();
        let chain = Host::new().chain(&[image], "").unwrap();
        assert_eq!(length(chain.stream(input)).await, Err(broken));
    }
}

#[tokio::test]
async fn exceeded_limit_stops_the_command_and_is_reported() {
    let flood = |to| {
        format!(
            "(loop $on (call $say (i32.const {to}) (i32.const 1024) (i32.const 4096)) (br $on))"
        )
    };
    let grow =
        "(loop $on (br_if $on (i32.ne (memory.grow (i32.const 1)) (i32.const -1)))) unreachable";
    let recurse = "(call 6)";
    let patient = Host::new();
    let hasty = Host::with_call_time(Duration::from_millis(50));
    for (host, code, lines, words) in [
        (&hasty, LOOP, "", "took longer than 0.05 s"),
        (&hasty, SLEEP, "", "took longer than 0.05 s"),
        (&patient, LOOP, "  resources: {fuel_limit: 9999}", "more than 9999 units of fuel"),
        (&patient, grow, "  resources: {max_memory_pages: 9}", "more than 9 pages of memory"),
        (&patient, recurse, "", "call stack exhausted"),
        (&patient, &flood(1), "", "the limit is 256 MiB"),
        (&patient, &flood(2), "", "more than 16 MiB to stderr"),
    ] {
        let chain = host.chain(&[command(code)], lines).unwrap();
        says(&length(chain.stream(body(b""))).await.unwrap_err(), words);
    }
}

#[tokio::test]
async fn a_command_ends_when_its_reader_is_dropped() {
    for code in [LOOP, SLEEP] {
        let host = Host::new();
        let chain = host.chain(&[command(code)], "").unwrap();
        let reader = tokio::spawn(length(chain.stream(body(b""))));
        until(|| host.transforms.running() == 1).await;
        reader.abort();
        until(|| host.transforms.running() == 0).await;
    }
}

#[test]
fn unsupported_wasm_file_is_rejected_with_a_hint() {
    let module = |import: &str, export: &str| {
        format!(r#"(module (import {import} (func)) (func (export "{export}")))"#)
    };
    let component = |export: &str| {
        format!(r#"(component (instance $empty) (export "{export}" (instance $empty)))"#)
    };
    let threads = r#"(module (memory 1 1 shared) (func (export "_start")))"#.to_owned();
    for (text, words) in [
        (module(r#""gojs" "debug""#, "run"), "is a module for JavaScript"),
        (module(r#""wasi_snapshot_preview1" "sched_yield""#, "_initialize"), "is a WASI library"),
        (module(r#""wasi_snapshot_preview1" "sock_open""#, "_start"), r#"imports "sock_open""#),
        (module(r#""wasi_unstable" "fd_write""#, "_start"), "plain WASI 0.2 or preview 1"),
        (threads, "build it without threads"),
        (r#"(module (memory i64 1) (func (export "_start")))"#.to_owned(), "is off here (memory64"),
        (
            r#"(module (func (export "_start") try catch_all end))"#.to_owned(),
            "is off here (legacy",
        ),
        (component("wasi:http/incoming-handler@0.2.0"), "is a WASI HTTP handler"),
        (component("wasi:cli/run@0.3.0"), "another version of WASI"),
    ] {
        let error = fails(wat::parse_str(text).unwrap(), "");
        assert_eq!(error.kind, Kind::Invalid, "{error}");
        says(&error, words);
    }
    let whole = upper();
    says(&fails(whole[..whole.len() - 90].to_vec(), ""), "it is damaged");
}

#[test]
fn caught_exceptions_are_freed_and_an_uncaught_one_fails_the_command() {
    // Together, these exceptions are larger than the memory limit.
    let catches = command(
        "(local $count i32)
         (loop $on
           (local.set $count (block $caught (result i32)
             (try_table (catch $oops $caught) (throw $oops (i32.add (local.get $count) (i32.const 1))))
             unreachable))
           (br_if $on (i32.lt_u (local.get $count) (i32.const 50000))))
         (return_call $say (i32.const 1) (i32.const 512) (i32.const 7))",
    );
    let ran = run(&[catches], "  resources: {max_memory_pages: 6}", b"");
    ran.result.unwrap();
    assert_eq!(ran.output, b"no such");
    says(&fails(command("(throw $oops (i32.const 0))"), ""), "crashed (thrown Wasm exception)");
}

#[test]
fn the_garbage_collected_heap_shares_the_memory_limit() {
    const LIMIT: &str = "  resources: {max_memory_pages: 100}";
    const GROW: &str =
        "(if (i32.lt_s (memory.grow (i32.const 90)) (i32.const 0)) (then unreachable))";
    const ALLOCATE: &str = "(drop (array.new_default $bytes (i32.const 1000000)))";
    for alone in [GROW, ALLOCATE] {
        run(&[command(alone)], LIMIT, b"").result.unwrap();
    }
    let both = format!("{GROW} {ALLOCATE}");
    let without_wasi = format!("(type $bytes (array i8)) (start 2) (func {both}) {}", same());
    let in_a_global = r#"(module (type (array i8)) (func (export "_start"))
        (global (ref 0) (array.new_default 0 (i32.const 10000000))))"#;
    for image in [
        command(&both),
        command(&format!("{ALLOCATE} {GROW}")),
        module(2, &without_wasi),
        wat::parse_str(in_a_global).unwrap(),
    ] {
        says(&fails(image, LIMIT), "more than 100 pages of memory");
    }
}

#[test]
#[cfg(any(target_arch = "x86_64", target_arch = "aarch64"))]
fn atomic_instructions_work_but_cannot_block() {
    let adds = command(
        "(drop (i32.atomic.rmw.add (i32.const 512) (i32.const 5)))
         (call $say (i32.const 1) (i32.const 512) (i32.const 2))",
    );
    assert_eq!(run(&[adds], "", b"").output, b"so");
    let waits = "(drop (memory.atomic.wait32 (i32.const 0) (i32.const 0) (i64.const -1)))";
    says(&fails(command(waits), ""), "non-shared memory");
    says(&fails(module(2, &format!("(memory 1 1 shared) {}", same())), ""), "shared memory");
}
