//! Tests that the counter contract behaves identically in every language.

use crate::common::{cached, corpus};
use althing_corpus::{NUMBERS, Ran, Runner};
use althing_sandbox::EngineOptions;
use std::ops::Bound;

/// What must match across languages: outcomes apart from fuel, and every pair in the keyspace.
#[derive(Debug, PartialEq)]
struct Seen {
    outcomes: Vec<(&'static str, Vec<u8>, Vec<String>)>,
    pairs: Vec<(Vec<u8>, Vec<u8>)>,
}

fn seen(ran: &Ran) -> Seen {
    // Skip session setup and deployment, which refer to the language-specific image.
    let outcomes = ran.lines.iter().skip(2).flat_map(|line| &line.outcomes);
    // Error messages may differ between languages.
    let bytes = |kind, bytes: &Vec<u8>| if kind == "ok" { bytes.clone() } else { Vec::new() };
    let page = ran.state.scan("counter", Bound::Unbounded, b"", 1_000, usize::MAX).unwrap();
    Seen {
        outcomes: outcomes
            .map(|outcome| {
                (outcome.kind, bytes(outcome.kind, &outcome.bytes), outcome.topics.clone())
            })
            .collect(),
        pairs: page.pairs.into_iter().map(|(key, value)| (key, value.to_vec())).collect(),
    }
}

#[test]
fn every_language_produces_the_same_state_as_rust() {
    let runner = Runner::new(&cached(EngineOptions::default())).unwrap();
    for number in NUMBERS {
        compare_counters(&runner, number);
    }
}

fn compare_counters(runner: &Runner, number: u32) {
    crate::common::build_guests();
    let corpus = corpus();
    let mut all: Vec<(String, Seen)> = Vec::new();
    for (name, scenario) in corpus.scenarios(number).unwrap() {
        if name.split('/').next() == Some("counter") {
            let log = scenario.log(&corpus, number, &name).unwrap();
            all.push((name, seen(&runner.run(&log).unwrap())));
        }
    }
    let names: Vec<&str> = all.iter().map(|(name, _)| name.as_str()).collect();
    assert_eq!(names, ["counter", "counter/counter-js", "counter/counter-python"]);
    let (_, rust) = &all[0];
    assert_eq!(rust.pairs.len(), 3, "{rust:?}");
    for (name, other) in &all {
        assert_eq!(rust, other, "{number}/{name}");
    }
}
