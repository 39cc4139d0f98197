//! Compares the result of every corpus entry with the recorded one.

use crate::common::corpus;
use althing_corpus::{NUMBERS, Outcome, Runner, first_difference};
use althing_protocol::SEMANTICS;
use althing_sandbox::EngineOptions;
use std::{env, fs};

/// Released semantics versions and the hashes of their files. Never edit an entry: the hash detects a scenario being
/// changed along with its expected output.
const FROZEN: &[(u32, &str)] = &[
    (1, "a82886a695af93885efa33bc3d1241b0b876b11107eebc4ebf0d3164199c6914"),
    (2, "2529d22622f732c2f417e79a1461efffd7592fc1c8676011630ad824ac446a5d"),
    (3, "b2efe81a9125474ad9badeab8ed5d9044165768c2cd835e98fbffdbc9db3d56b"),
];

fn is_frozen(number: u32) -> bool {
    FROZEN.iter().any(|(frozen, _)| *frozen == number)
}

#[test]
fn corpus_files_for_released_semantics_are_unchanged() {
    for number in NUMBERS {
        let found = corpus().hash(number).unwrap().to_string();
        match FROZEN.iter().find(|(frozen, _)| *frozen == number) {
            Some((_, hash)) => assert_eq!(
                found, *hash,
                "verify/corpus/logs/{number} or one of its guests has changed; undo the change, and put \
                 new scenarios into verify/corpus/logs/{SEMANTICS}"
            ),
            None => assert_eq!(number, SEMANTICS, "add ({number}, {found:?}) to FROZEN"),
        }
    }
}

/// `ALTHING_BLESS=1` re-records the latest semantics version's output, unless it is frozen.
#[test]
fn output_matches_the_golden_files() {
    let bless = env::var_os("ALTHING_BLESS").is_some_and(|value| value == "1");
    let corpus = corpus();
    let runner = Runner::new(&EngineOptions::default()).unwrap();
    let mut differences = Vec::new();
    for number in NUMBERS {
        let scenarios = corpus.scenarios(number).unwrap();
        for (name, scenario) in scenarios.iter().filter(|(_, scenario)| scenario.is_golden()) {
            let found = runner.run(&scenario.log(&corpus, number, name).unwrap()).unwrap().texts();
            let path = corpus.expected(number, name);
            if bless && number == SEMANTICS && !is_frozen(number) {
                fs::write(&path, found.join("\n") + "\n").unwrap();
            }
            let recorded = fs::read_to_string(&path).unwrap_or_default();
            if let Some(difference) = first_difference(recorded.lines(), &found) {
                differences.push(format!("{number}/{name}, {difference}"));
            }
        }
    }
    assert!(
        differences.is_empty(),
        "on record, and found now, differ; verify/corpus/README.md says what to do\n{}",
        differences.join("\n")
    );
}

/// The latest semantics version's output can be re-recorded, but these messages must match the released binary.
#[test]
fn semantics_1_rejects_new_worlds_with_its_released_messages() {
    const NO_IMPORT: &str = "component: imports `althing:contract/capsules@0.1.0`, which is not offered \
        to contracts; offered are althing:contract/types@0.1.0, althing:contract/db@0.1.0, \
        althing:contract/context@0.1.0, althing:contract/events@0.1.0, althing:contract/log@0.1.0, \
        althing:contract/crypto@0.1.0, althing:contract/programs@0.1.0";
    const NO_WORLD: &str = "component: has no export `apply`; a contract exports `apply: func(method: \
        string, args: list<u8>) -> result<list<u8>, string>`";
    let corpus = corpus();
    let runner = Runner::new(&EngineOptions::default()).unwrap();
    let log = corpus.scenarios(2).unwrap()["new-worlds"].log(&corpus, 2, "new-worlds").unwrap();
    let lines = runner.run(&log).unwrap().lines;
    let reason = |outcome: &Outcome| {
        let text = String::from_utf8_lossy(&outcome.bytes);
        (outcome.kind, text.split_once(": ").unwrap().1.to_owned())
    };
    let before: Vec<_> = lines[1].outcomes.iter().map(reason).collect();
    assert_eq!(before, [NO_IMPORT, NO_WORLD, NO_WORLD].map(|text| ("invalid", text.to_owned())));
    let after = &lines[3].outcomes;
    assert_eq!((after[0].kind, after[1].kind), ("ok", "ok"));
    assert!(reason(&after[2]).1.contains("does not start"), "{:?}", reason(&after[2]));
}
