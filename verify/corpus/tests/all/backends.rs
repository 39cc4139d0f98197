//! A log has the same result natively and on the portable interpreter, regardless of memory allocation and flush
//! timing.

use crate::common::{cached, corpus};
use althing_corpus::{Log, NUMBERS, Runner, first_difference, generate};
use althing_protocol::SEMANTICS;
use althing_sandbox::{Backend, EngineOptions, Reservation};

/// A flush interval that disables flushing.
const NEVER: u64 = u64::MAX;

/// The alternative node configurations, each compared with the default.
fn others() -> Vec<(&'static str, EngineOptions, u64)> {
    let native = EngineOptions::default();
    let portable = EngineOptions { backend: Backend::Portable, ..native.clone() };
    let on_demand = |options: &EngineOptions| EngineOptions { pooling: false, ..options.clone() };
    vec![
        ("portable, on demand", on_demand(&portable), 3),
        ("portable, from a pool", portable, NEVER),
        ("native, on demand", on_demand(&native), NEVER),
        ("native, written after each entry", native.clone(), 1),
        ("native, copied", EngineOptions { copy_on_write: false, ..native.clone() }, 7),
        ("native, small", EngineOptions { reservation: Reservation::Small, ..native }, NEVER),
    ]
}

/// Returns only the interpreter configuration, which differs most from the default. Used for guests that are slow to
/// compile.
fn interpreter() -> Vec<(&'static str, EngineOptions, u64)> {
    let others = others().into_iter().take(1);
    others.map(|(how, options, flush_entries)| (how, cached(options), flush_entries)).collect()
}

fn check(logs: &[(String, Log)], ours: &EngineOptions, others: Vec<(&str, EngineOptions, u64)>) {
    let lines = |options: &EngineOptions, flush_entries: u64| -> Vec<Vec<String>> {
        let runner = Runner::new(options).unwrap();
        logs.iter()
            .map(|(_, log)| runner.run_flushing(log, flush_entries).unwrap().texts())
            .collect()
    };
    let ours = lines(ours, NEVER);
    for (how, options, flush_entries) in others {
        let both = ours.iter().zip(lines(&options, flush_entries));
        for ((name, _), (ours, theirs)) in logs.iter().zip(both) {
            if let Some(difference) = first_difference(ours, theirs) {
                panic!("{name}, native from a pool and {how}, differ in {difference}");
            }
        }
    }
}

/// The golden or the non-golden scenarios, as logs for every semantics number.
fn logs(are_golden: bool) -> Vec<(String, Log)> {
    let corpus = corpus();
    let mut logs = Vec::new();
    for number in NUMBERS {
        for (name, scenario) in corpus.scenarios(number).unwrap() {
            if scenario.is_golden() == are_golden {
                let log = scenario.log(&corpus, number, &name).unwrap();
                logs.push((format!("{number}/{name}"), log));
            }
        }
    }
    logs
}

#[test]
fn backends_agree_on_wat_guests() {
    check(&logs(true), &EngineOptions::default(), others());
}

#[test]
fn backends_agree_on_built_guests() {
    crate::common::build_guests();
    check(&logs(false), &cached(EngineOptions::default()), interpreter());
}

#[test]
fn backends_agree_on_a_generated_log() {
    let log = |number| generate(&corpus(), number, 7, 2_500).unwrap();
    let logs: Vec<_> = NUMBERS.map(|number| (format!("{number}/generated"), log(number))).collect();
    check(&logs, &EngineOptions::default(), others());
}

/// Different seeds must produce different logs, or comparing backends on generated logs would prove nothing.
#[test]
fn logs_are_generated_from_their_seeds() {
    let runner = Runner::new(&EngineOptions::default()).unwrap();
    let lines =
        |seed| runner.run(&generate(&corpus(), SEMANTICS, seed, 50).unwrap()).unwrap().texts();
    assert_eq!(first_difference(lines(1), lines(1)), None);
    assert_ne!(first_difference(lines(1), lines(2)), None);
}
