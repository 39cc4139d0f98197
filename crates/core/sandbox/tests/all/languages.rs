//! Tests that the Rust, Python and JavaScript counter contracts behave identically on every backend.

use crate::common::{Memory, apply, load};
use althing_protocol::{Error, Kind};
use althing_sandbox::{Backend, Call, Engine, EngineOptions, Export, Image, Level, Observed};
use serde_json::Value;
use std::{collections::BTreeMap, sync::Arc};

/// Memory limit per call, matching the manifest default.
const MEMORY: u64 = 64 << 20;

/// A sequence of instructions and queries to run against one keyspace.
const SCRIPT: &[(Export, &str, &str)] = &[
    (Export::Apply, "increment", ""),
    (Export::Apply, "increment", r#"{"name":"é","by":18446744073709551614}"#),
    (Export::Apply, "increment", r#"{"name":"é"}"#),
    (Export::Query, "value", r#"{"name":"é"}"#),
    (Export::Apply, "increment", r#"{"name":"é"}"#),
    (Export::Query, "list", r#"{"limit":1}"#),
    (Export::Query, "list", r#"{"after":"default"}"#),
    (Export::Apply, "reset", ""),
    (Export::Query, "value", ""),
    (Export::Apply, "increment", r#"{"by":-1}"#),
    (Export::Apply, "increment", "{"),
    (Export::Apply, "divide", ""),
    (Export::Query, "increment", ""),
    (Export::Apply, "increment", r#"{"name":""}"#),
];

/// The outcome of a call, with its host calls and its log.
#[derive(Debug, PartialEq)]
struct Ran {
    output: Result<Vec<u8>, Error>,
    fuel_used: u64,
    observed: Vec<Observed>,
    logs: Vec<(Level, String)>,
}

#[derive(Debug, PartialEq)]
struct Played {
    calls: Vec<Ran>,
    db: BTreeMap<Vec<u8>, Arc<[u8]>>,
}

/// The component of a guest that this repository builds.
fn guest(name: &str) -> Vec<u8> {
    althing_testing::component(&format!("guests/{name}"))
}

/// Creates an engine whose cache is shared with the `cli` and `corpus` tests and later runs, because compiling Python
/// is slow.
fn engine(backend: Backend) -> Engine {
    let cache_dir = althing_testing::compiled();
    let options = EngineOptions { backend, cache_dir: Some(cache_dir), ..EngineOptions::default() };
    Engine::new(&options).unwrap()
}

fn play(image: &Image) -> Played {
    let mut db = BTreeMap::new();
    let mut calls = Vec::new();
    for (export, method, args) in SCRIPT {
        let before: BTreeMap<_, _> = db.clone();
        let host = Memory { db, observed: Some(Vec::new()), ..Memory::default() };
        let call =
            Call { export: *export, method, memory_bytes_max: MEMORY, ..apply(args.as_bytes()) };
        let (host, finished) = image.call(host, call);
        let finished = finished.unwrap();
        // The writes of a failed call are undone.
        db = if finished.output.is_ok() { host.db } else { before };
        calls.push(Ran {
            output: finished.output,
            fuel_used: finished.fuel_used,
            observed: host.observed.unwrap(),
            logs: host.logs,
        });
    }
    Played { calls, db }
}

/// Asserts that two native runs and a portable run of the guest `name` agree, and returns the result.
fn same_everywhere(name: &str) -> Played {
    let component = guest(name);
    let native = load(&engine(Backend::Native), &component);
    let played = play(&native);
    assert_eq!(play(&native), played, "{name}, once more");
    let portable = load(&engine(Backend::Portable), &component);
    assert_eq!(play(&portable), played, "{name}, on the portable backend");
    played
}

/// Asserts that the guest `name` has the same outputs and final state as the Rust counter.
fn as_rust_does(name: &str) {
    let reference = play(&load(&engine(Backend::Native), &guest("counter")));
    let played = same_everywhere(name);
    assert_eq!(played.db, reference.db);
    for ((call, ours), theirs) in SCRIPT.iter().zip(&played.calls).zip(&reference.calls) {
        let show = |output: &Result<Vec<u8>, Error>| match output {
            Ok(json) => Ok(serde_json::from_slice::<Value>(json).unwrap()),
            Err(error) => Err(error.kind),
        };
        assert_eq!(show(&ours.output), show(&theirs.output), "{name}: {call:?}: {ours:?}");
        // Errors are returned as values. Nothing trapped, so no call used all its fuel.
        assert!(ours.fuel_used < crate::common::FUEL, "{name}: {call:?}: {ours:?}");
    }
    let failed = played.calls.iter().filter(|call| call.output.is_err()).count();
    assert!(failed >= 5, "{name}: the script has bad calls, {failed} failed");
}

#[test]
fn rust_counter_is_deterministic() {
    let played = same_everywhere("counter");
    assert_eq!(played.calls[0].output, Ok(b"1".to_vec()));
    let overflow = played.calls[4].output.as_ref().unwrap_err();
    assert_eq!(overflow.kind, Kind::GuestFailed);
}

#[test]
fn python_counter_matches_rust() {
    as_rust_does("counter-python");
}

#[test]
fn javascript_counter_matches_rust() {
    as_rust_does("counter-js");
}
