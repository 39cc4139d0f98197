//! Tests that deadlines only apply to queries.

use crate::common::{Memory, apply, component, fails, image, load, module, query, run};
use althing_protocol::Kind;
use althing_sandbox::{
    Call, Deadline, Engine, EngineOptions, limits::RESERVED_INSTANCES, limits::THREAD_STACK_BYTES,
};
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
    time::{Duration, Instant},
};

const FOREVER: &str = "(loop $again (br $again)) (unreachable)";
const PLENTY: u64 = 1 << 60;

#[test]
fn a_looping_query_fails_with_a_deadline_error() {
    let image = image("", FOREVER);
    let begun = Instant::now();
    let late = Call { fuel: PLENTY, deadline: Some(Deadline::after_ms(50)), ..query(b"") };
    let (error, fuel) = fails(&image, late);
    assert_eq!(error.kind, Kind::Exhausted);
    for part in ["guest: run", "longer than 50 ms", "sandbox.query_deadline_ms"] {
        assert!(error.message.contains(part), "{part}: {error}");
    }
    assert!(fuel < PLENTY, "what it used, not the limit");
    assert!(begun.elapsed() < Duration::from_secs(30), "{:?}", begun.elapsed());
}

#[test]
fn an_expired_deadline_stops_the_query_promptly() {
    let passed = Deadline::after_ms(0);
    let late = Call { fuel: PLENTY, deadline: Some(passed), ..query(b"") };
    assert_eq!(fails(&image("", FOREVER), late).0.kind, Kind::Exhausted);
}

#[test]
fn a_query_within_its_deadline_succeeds() {
    let image = image("", "(call $ok (local.get 0) (local.get 1))");
    let soon = Call { deadline: Some(Deadline::after_ms(60_000)), ..query(b"answer") };
    assert_eq!(run(&image, soon).1.output.unwrap(), b"answer");
}

/// Calls on the apply thread must be limited only by fuel, however far the epoch advances.
#[test]
fn the_epoch_never_stops_a_call_without_a_deadline() {
    let engine =
        Engine::new(&EngineOptions { pooling: false, ..EngineOptions::default() }).unwrap();
    let image = load(&engine, &component(&module("", FOREVER)));
    let quiet = fails(&image, apply(b""));
    assert_eq!(quiet.0.kind, Kind::Exhausted);
    assert!(quiet.0.message.contains("fuel"), "{}", quiet.0);
    let stop = Arc::new(AtomicBool::new(false));
    let ticking = {
        let engine = engine.wasmtime().clone();
        let stop = Arc::clone(&stop);
        thread::spawn(move || {
            let mut ticks = 0_u64;
            while !stop.load(Ordering::Relaxed) {
                engine.increment_epoch();
                ticks += 1;
            }
            ticks
        })
    };
    for call in [apply(b""), query(b"")] {
        assert_eq!(fails(&image, call), quiet);
    }
    stop.store(true, Ordering::Relaxed);
    assert!(ticking.join().unwrap() > 1_000);
}

#[test]
fn queries_cannot_take_the_slots_reserved_for_apply() {
    let options =
        EngineOptions { instances_max: RESERVED_INSTANCES + 1, ..EngineOptions::default() };
    let engine = Engine::new(&options).unwrap();
    assert_eq!(engine.query_instances_max(), 1);
    let reads = "(call $get (i32.const 512) (i32.const 1) (global.get $ret))
        (call $ok (i32.const 512) (i32.const 0))";
    let image = load(&engine, &component(&module("", reads)));
    let deadline = Some(Deadline::after_ms(60_000));
    // A query makes a nested call while it holds the only query slot.
    let nested = Memory { nested: Some(image.clone()), ..Memory::default() };
    let (host, outer) = image.call(nested, Call { deadline, ..query(b"") });
    outer.unwrap().output.unwrap();
    // The test host makes nested calls without a deadline, like the apply thread, so they use a reserved slot.
    host.nested_result.unwrap().unwrap().output.unwrap();
    // The query slot is free again.
    run(&image, Call { deadline, ..query(b"") }).1.output.unwrap();

    let none = EngineOptions { instances_max: RESERVED_INSTANCES, ..EngineOptions::default() };
    let image = load(&Engine::new(&none).unwrap(), &component(&module("", reads)));
    let (error, fuel) = fails(&image, Call { deadline, ..query(b"") });
    assert_eq!((error.kind, fuel), (Kind::Exhausted, 0));
    assert!(error.retry_after_ms.is_some() && error.message.contains("sandbox.instances_max"));
    run(&image, apply(b"")).1.output.unwrap();
}

/// Nests program calls to the maximum depth, each from deep within its own recursion.
#[test]
fn thread_stack_fits_maximally_nested_calls() {
    let dive = |depth: u32| {
        let items = "(func $dive (param $depth i32)
            (if (local.get $depth)
              (then (call $dive (i32.sub (local.get $depth) (i32.const 1))))
              (else (call $get (i32.const 512) (i32.const 1) (global.get $ret)))))";
        let body =
            format!("(call $dive (i32.const {depth})) (call $ok (i32.const 512) (i32.const 0))");
        image(items, &body)
    };
    let too_deep = dive(300_000);
    let deep = dive(100_000);
    assert_eq!(fails(&too_deep, apply(b"")).0.kind, Kind::GuestFailed);
    let nested_depth = althing_protocol::limits::CALL_DEPTH_MAX - 1;
    let run = move || {
        let host = Memory { nested: Some(deep.clone()), nested_depth, ..Memory::default() };
        let (host, finished) = deep.call(host, apply(b""));
        finished.unwrap().output.unwrap();
        host.nested_result.unwrap().unwrap().output.unwrap();
    };
    let thread = thread::Builder::new().stack_size(THREAD_STACK_BYTES).spawn(run).unwrap();
    thread.join().unwrap();
}
