//! Tests guest resource limits.

use crate::common::*;
use althing_transforms::limits::{CHUNK_BYTES, INSTANCES_MAX, MEMORIES_MAX};
use futures::StreamExt as _;
use std::time::{Duration, Instant};

#[test]
fn limit_errors_name_the_setting_to_raise() {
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
fn limits_apply_to_the_total_across_memories_and_tables() {
    let with = |more: &str| {
        fails(module(5, &format!("{more} {}", same())), "  resources: {max_memory_pages: 9}\n")
    };
    says(&with("(memory 5)"), "more than 9 pages");
    says(&with(&"(table 60000 funcref)".repeat(2)), "more than 100000 elements");
    says(&with(&"(memory 0)".repeat(MEMORIES_MAX)), "memory count too high");
    says(&with(&"(table 0 funcref)".repeat(INSTANCES_MAX + 1)), "table count too high");
}

#[test]
fn leaking_guest_hits_its_memory_limit() {
    let leaks = gives("(i32.shl (memory.grow (i32.const 1)) (i32.const 16))", "(local.get $len)");
    let run = run(&[module(2, &leaks)], "  resources: {max_memory_pages: 4}\n", &vec![0; 1 << 20]);
    assert!(run.result.is_err() && run.output.len() <= 2 * CHUNK_BYTES);
}

#[test]
fn guest_stack_overflow_does_not_crash_the_host() {
    let deep = format!("(func $deep (call $deep)) (start $deep) {}", same());
    says(&fails(module(1, &deep), ""), "call stack exhausted");
}

#[test]
fn fuel_is_reset_for_each_call() {
    let burn = "(local $n i32) (loop $on (local.set $n (i32.add (local.get $n) (i32.const 1))) \
                (br_if $on (i32.lt_u (local.get $n) (i32.const 10000)))) (i64.const 0)";
    let works = |code: &str, fuel: u64, bytes: usize| {
        let lines = format!("  resources: {{fuel_limit: {fuel}}}\n");
        run(&[module(2, code)], &lines, &vec![0; bytes]).result.is_ok()
    };
    // Find a fuel limit that covers one call but not two.
    let fuel = (13..30).map(|n| 1 << n).find(|fuel| works(&process(burn), *fuel, 1)).unwrap();
    let both = format!(r#"{} (func (export "finish") (result i64) {burn})"#, process(burn));
    assert!(works(&both, fuel, 3 * CHUNK_BYTES));
}

#[tokio::test]
async fn the_deadline_stops_a_loop_in_any_call() {
    let host = Host::with_call_time(Duration::from_millis(300));
    for code in [
        process(LOOP),
        format!(r#"{} (func (export "finish") (result i64) {LOOP})"#, same()),
        format!(r#"{} (func (export "configure") (param i32 i32) {LOOP})"#, same()),
        format!("{} (func $start {LOOP}) (start $start)", same()),
    ] {
        let read = async { length(host.chain(&[module(1, &code)], "")?.stream(body(b"a"))).await };
        says(&read.await.unwrap_err(), "took longer than 0.3 s");
    }
}

#[tokio::test]
async fn backpressure_does_not_count_against_the_deadline() {
    let time = Duration::from_secs(1);
    let bytes = 8 << 20;
    let large = gives("(i32.const 0)", &format!("(i32.const {bytes})"));
    let code = format!(r#"{large} (func (export "finish") (result i64) i64.const 1)"#);
    let chain = Host::with_call_time(time).chain(&[module(128, &code)], "").unwrap();
    let mut output = chain.stream(body(b"a"));
    let first = output.next().await.unwrap().unwrap();
    tokio::time::sleep(2 * time).await;
    assert_eq!(first.len() + length(output).await.unwrap(), bytes + 1);
}

#[tokio::test]
async fn total_output_is_limited() {
    let all = module(4096, &gives("(i32.const 0)", "(i32.const 0x10000000)"));
    let output = Host::new().chain(&[all], "").unwrap().stream(body(&vec![0; CHUNK_BYTES + 1]));
    says(&length(output).await.unwrap_err(), "produced too much output");
}

#[test]
fn if_both_limits_are_lowered_the_first_error_explains_how_to_lift_both() {
    let both = "  resources: {max_memory_pages: 9, fuel_limit: 100000}\n";
    for image in [module(10, &same()), module(1, &process(LOOP))] {
        let way = "leave `resources` out, which lifts both max_memory_pages and fuel_limit";
        says(&fails(image, both), way);
    }
    let error = fails(module(10, &same()), "  resources: {max_memory_pages: 9}\n");
    assert!(!error.message.contains("fuel_limit"), "{error}");
}
