//! Runs a fixed number of seeds with all kinds of faults.

use althing_sim::{Counts, Options, Report, hunt, run, threads};
use std::sync::Mutex;

/// Use `cargo xtask sim --seeds N` to run more.
const SEEDS: u64 = 20;

#[test]
fn all_invariants_hold() {
    let sum = Mutex::new(Counts::default());
    let count = |report: &Report| *sum.lock().unwrap() += report.counts;
    if let Some(report) = hunt(0..SEEDS, Options::default(), threads(), count) {
        let seed = report.seed;
        let breach = report.breach.unwrap();
        panic!("seed {seed}: {breach}\nreplay: cargo xtask sim --seed {seed} --trace");
    }
    let sum = sum.into_inner().unwrap();
    assert!(sum.switches > 0 && sum.stops_at_entry > 0, "no old binary met a switch: {sum}");
    assert!(sum.jobs > 0 && sum.late_results > 0, "no lease of a job ran out: {sum}");
}

#[test]
fn same_seed_produces_the_same_trace() {
    for seed in 1_000..1_012 {
        let options = Options { trace: true, ..Options::default() };
        let one = run(seed, options);
        let two = run(seed, options);
        let differs = one.trace.iter().zip(&two.trace).find(|(one, two)| one != two);
        assert_eq!(differs, None, "seed {seed}");
        assert_eq!(one.hash, two.hash, "seed {seed}");
        assert!(one.counts.acknowledged > 0, "seed {seed} did nothing");
    }
}
