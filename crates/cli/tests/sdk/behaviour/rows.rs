//! Table rows of the languages guide. Each derives its verdict from observed behaviour, without reading the guide.

use super::{
    page::{Kind, Language, Word},
    players::{self, Outcome},
    project::Project,
};
use althing_harness::Ran;
use std::{collections::BTreeSet, ops::RangeInclusive, time::UNIX_EPOCH};

const USE_WASI: &str = "add `wasi = true`";
/// Strings that indicate leaked SDK internals or a stack trace collapsed into one line.
const NOISE: [&str; 3] = ["RUST_BACKTRACE", "componentize", "\\n"];

pub(super) struct Row {
    pub(super) name: &'static str,
    /// The probes to run, in order, if the language supports them.
    probes: &'static [&'static str],
    /// Computes the verdict, or `None` if no verdict matches the evidence.
    pub(super) judge: fn(&Evidence) -> Option<Word>,
}

pub(super) const ROWS: [Row; 9] = [
    Row { name: "print an object", probes: &["print"], judge: print },
    Row { name: "throw or panic", probes: &["throw"], judge: throw },
    Row { name: "return nothing", probes: &["nothing"], judge: nothing },
    Row { name: "return a promise", probes: &["promise"], judge: promise },
    Row { name: "ask for the time", probes: &["time", "date"], judge: time },
    Row {
        name: "draw a random number or a UUID",
        probes: &["random", "random", "uuid", "uuid"],
        judge: random,
    },
    Row { name: "import a module late", probes: &["late", "computed"], judge: late },
    Row { name: "use a library", probes: &["library"], judge: library },
    // Run twice: an actor only writes its large state on the first run, and also reads it on the second.
    Row { name: "handle 100 entries and 64 KiB", probes: &["large", "large"], judge: large },
];

/// Returns the probes that `language` cannot express, or that would duplicate another probe.
fn lacking(language: Language) -> &'static [&'static str] {
    match language {
        Language::Rust => &["nothing", "promise", "late", "computed", "date", "random"],
        Language::Python => &[],
        Language::JavaScript => &["computed", "date"],
    }
}

/// All build and probe results for one table column.
pub(super) struct Evidence {
    language: Language,
    kind: Kind,
    /// Unit test results, for contracts only, from before any build installed the library.
    unit_tests: Option<Ran>,
    build: Ran,
    build_with_unfit_library: Option<Ran>,
    outcomes: Vec<Outcome>,
    place_of_throw: String,
    /// When the probes ran, in Unix seconds.
    seconds: RangeInclusive<u64>,
}

impl Evidence {
    pub(super) fn gather(project: &Project) -> Self {
        let language = project.column.language;
        let kind = project.column.kind;
        let test = || project.house.run(&format!("test {} --unit", project.name));
        let unit_tests = (kind == Kind::Contract && !project.column.switches_wasi_off).then(test);
        let build = project.build();
        assert_eq!(build.code, 0, "{}: {}", project.name, build.err);

        let probes = ROWS.iter().flat_map(|row| row.probes).copied();
        let probes: Vec<_> = probes.filter(|probe| !lacking(language).contains(probe)).collect();
        let now = || UNIX_EPOCH.elapsed().unwrap().as_secs();
        let start = now();
        let outcomes = players::play(project, &probes);
        Self {
            language,
            kind,
            unit_tests,
            build,
            outcomes,
            seconds: start..=now(),
            place_of_throw: project.place_of_throw(),
            build_with_unfit_library: project.build_with_unfit_library(),
        }
    }

    /// Formats diagnostics for an incorrect cell in `row`.
    pub(super) fn details(&self, row: &Row) -> String {
        let outcomes = self.of(row.probes).map(|Outcome { probe, result, log, has_stored }| {
            format!("  {probe}: {result:?}, has stored: {has_stored}\n{log}")
        });
        let commands = [
            ("build", Some(&self.build)),
            ("build with an unfit library", self.build_with_unfit_library.as_ref()),
            ("unit tests", self.unit_tests.as_ref()),
        ];
        let commands = commands
            .into_iter()
            .filter_map(|(name, ran)| Some(format!("  {name}: {:?}\n", ran?.err)));
        outcomes.chain(commands).collect()
    }

    fn of(&self, probes: &[&str]) -> impl Iterator<Item = &Outcome> {
        self.outcomes.iter().filter(|outcome| probes.contains(&outcome.probe))
    }

    fn has(&self, probe: &str) -> bool {
        self.of(&[probe]).next().is_some()
    }

    /// Returns whether at least one of `probes` ran and all their outcomes pass `test`.
    fn all(&self, probes: &[&str], test: impl Fn(&Outcome) -> bool) -> bool {
        self.of(probes).next().is_some() && self.of(probes).all(test)
    }

    fn answer(&self, probes: &[&str], fits: impl Fn(&str) -> bool) -> bool {
        self.all(probes, |outcome| outcome.result.as_deref().is_ok_and(&fits))
    }

    fn fail_with(&self, probes: &[&str], remedy: &str) -> bool {
        self.all(probes, |outcome| {
            !outcome.has_stored && outcome.result.as_ref().is_err_and(|it| it.contains(remedy))
        })
    }

    /// Returns the build warning that mentions `call`.
    fn warning(&self, call: &str) -> Option<&str> {
        self.build.err.lines().find(|line| line.starts_with("warning: ") && line.contains(call))
    }

    fn refuses_library(&self, remedy: &str) -> bool {
        let build = self.build_with_unfit_library.as_ref();
        build.is_some_and(|build| build.code != 0 && build.err.contains(remedy))
    }
}

/// Returns the first verdict whose condition holds.
fn first<const N: usize>(words: [(Word, bool); N]) -> Option<Word> {
    words.into_iter().find_map(|(word, is_true)| is_true.then_some(word))
}

fn print(seen: &Evidence) -> Option<Word> {
    let has_fields =
        |line: &str| ["name", "milk", "cents", "129"].iter().all(|it| line.contains(it));
    let is_logged = seen.all(&["print"], |outcome| outcome.log.lines().any(has_fields));
    let goes_on = seen.answer(&["print"], |answer| answer == "printed");
    let remedy = match seen.kind {
        Kind::Actor => "log with `info!`",
        Kind::Transform | Kind::Placement => "return an error",
        _ => USE_WASI,
    };
    match seen.warning("`println!`") {
        Some(warning) => {
            first([(Word::Warning, goes_on && !is_logged && warning.contains(remedy))])
        }
        None => first([(Word::Works, goes_on && is_logged)]),
    }
}

fn throw(seen: &Evidence) -> Option<Word> {
    let is_explained = seen.all(&["throw"], |outcome| {
        let Err(error) = &outcome.result else { return false };
        let all = format!("{error}\n{}", outcome.log);
        let has_foreign_panic = seen.language != Language::Rust && all.contains("panicked");
        let is_readable = !has_foreign_panic && !NOISE.iter().any(|noise| all.contains(noise));
        // A contract trap carries no message.
        let leads_on = seen.kind != Kind::Contract
            || error.contains("the probe fails")
            || error.contains("althing program logs");
        let is_located = all.contains("the probe fails") && all.contains(&seen.place_of_throw);
        !outcome.has_stored && is_located && is_readable && leads_on
    });
    let is_mute = seen.all(&["throw"], |it| !format!("{it:?}").contains("the probe fails"));
    first([
        (Word::Works, is_explained),
        (Word::NoText, is_mute && seen.fail_with(&["throw"], "trapped")),
    ])
}

fn nothing(seen: &Evidence) -> Option<Word> {
    let remedy = match (seen.kind, seen.language) {
        (Kind::Actor, _) => "`return state`",
        (_, Language::Python) => "return the readings in a list",
        _ => "return a list of readings",
    };
    // Without a value, an actor would lose its state, and a driver would measure nothing.
    let needs_value = matches!(seen.kind, Kind::Actor | Kind::Driver);
    first([
        (Word::Inexpressible, !seen.has("nothing")),
        (Word::Works, !needs_value && seen.answer(&["nothing"], str::is_empty)),
        (Word::Error, seen.fail_with(&["nothing"], remedy)),
    ])
}

fn promise(seen: &Evidence) -> Option<Word> {
    first([
        (Word::Inexpressible, !seen.has("promise")),
        (Word::Error, seen.fail_with(&["promise"], "remove `async`")),
    ])
}

fn time(seen: &Evidence) -> Option<Word> {
    let probes = ["time", "date"];
    if let Some(warning) = seen.warning("`std::time`") {
        let remedy = match seen.kind {
            Kind::Actor => "put the value into the message",
            Kind::Transform => "pass the value as an argument",
            Kind::Placement => "decide by the facts alone",
            _ => USE_WASI,
        };
        let fails = seen.all(&probes, |outcome| outcome.result.is_err() && !outcome.has_stored);
        return first([(Word::Warning, fails && warning.contains(remedy))]);
    }
    let is_now = |answer: &str| answer.parse().is_ok_and(|second| seen.seconds.contains(&second));
    first([
        (Word::Works, seen.answer(&probes, is_now)),
        (Word::Error, seen.fail_with(&probes, "no clock; put the time into the message")),
    ])
}

fn random(seen: &Evidence) -> Option<Word> {
    let probes = ["random", "uuid"];
    let is_number = |answer: &str| answer.parse().is_ok_and(|it: f64| (0.0..1.0).contains(&it));
    let is_uuid = |answer: &str| answer.split('-').map(str::len).eq([8, 4, 4, 4, 12]);
    let draws: BTreeSet<_> = seen.of(&probes).map(|outcome| &outcome.result).collect();
    let are_random = seen.answer(&["uuid"], is_uuid)
        && (!seen.has("random") || seen.answer(&["random"], is_number))
        && draws.len() == seen.of(&probes).count();
    let remedy = match seen.kind {
        Kind::Actor | Kind::Transform | Kind::Placement => "must get such values as input",
        _ => USE_WASI,
    };
    first([
        (Word::Works, are_random),
        (Word::Error, seen.fail_with(&probes, "no randomness; put the ")),
        (Word::BuildError, seen.refuses_library(remedy)),
    ])
}

fn late(seen: &Evidence) -> Option<Word> {
    let is_imported = seen.answer(&["late"], |answer| answer == "(0.0, 1.0, 1.0) 2026-12-24 Käse");
    // The build cannot resolve a module name computed at run time.
    let remedy = match seen.kind {
        Kind::Driver => "copy the code that you need",
        _ => "import it at the top of the file",
    };
    first([
        (Word::Inexpressible, !seen.has("late")),
        (Word::Works, is_imported && seen.fail_with(&["computed"], remedy)),
        (Word::Error, seen.fail_with(&["late"], "import modules at the top of the file")),
    ])
}

fn library(seen: &Evidence) -> Option<Word> {
    let tests_pass = seen.unit_tests.as_ref().is_none_or(|ran| ran.code == 0);
    first([
        (Word::Works, tests_pass && seen.answer(&["library"], |answer| answer == "green_tea")),
        (Word::BuildError, seen.refuses_library("copy the code that you need")),
    ])
}

fn large(seen: &Evidence) -> Option<Word> {
    first([(Word::Works, seen.answer(&["large"], |answer| answer == "100 whole entries"))])
}
