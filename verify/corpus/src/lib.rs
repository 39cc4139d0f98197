//! The corpus: logs with recorded results, and a runner for them.
//!
//! A realm's nodes must reach the same state on any platform. This crate runs logs through the machine with in-memory
//! state, and prints the result of each entry. The output must be identical when a log runs natively, interpreted, or
//! on another processor. It is also recorded for each semantics number, to detect changes in semantics.
//!
//! ```text
//!   Scenario   the source file: verify/corpus/logs/NUMBER/NAME.toml
//!     | guests verify/corpus/guests/NAME.wat, or a built one: target/guests/NAME.wasm
//!   Log        the resulting entries, including times, seeds and signatures
//!     | run    machine and state; no realm, no disk
//!   Line       the result of one entry, as platform-independent text
//! ```

mod capsules;
mod compare;
mod contents;
mod generate;
mod guests;
mod jobs;
mod log;
mod making;
mod placement;
mod run;
mod scenario;

pub use compare::{Difference, first_difference};
pub use contents::Chunks;
pub use generate::generate;
pub use log::{Log, LogBuilder, Step, key};
pub use run::{Line, Outcome, Ran, Runner};
pub use scenario::Scenario;

use althing_protocol::{Hash, SEMANTICS, SEMANTICS_FIRST};
use anyhow::{Context, Result};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

/// The semantics versions that this binary supports.
pub const NUMBERS: RangeInclusive<u32> = SEMANTICS_FIRST..=SEMANTICS;

/// The corpus root: a checkout, or a copy of `corpus`, `wit` and `target/guests`.
#[derive(Clone, Debug)]
pub struct Corpus {
    root: PathBuf,
}

impl Corpus {
    /// The corpus in the checkout at `root`.
    pub fn at(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// The scenarios for semantics `number`, by name, including those of all lower numbers. If two files share a name,
    /// the higher number wins. A scenario that lists other guests in `also` appears once for each: `NAME` and
    /// `NAME/GUEST`.
    ///
    /// # Errors
    /// If a number has no directory, or a file is not a valid scenario.
    pub fn scenarios(&self, number: u32) -> Result<BTreeMap<String, Scenario>> {
        let mut scenarios = BTreeMap::new();
        for dir in (SEMANTICS_FIRST..=number).map(|number| self.logs(number)) {
            for file in fs::read_dir(&dir).with_context(|| format!("reading {}", dir.display()))? {
                let path = file?.path();
                if path.extension().is_none_or(|extension| extension != "toml") {
                    continue;
                }
                let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
                let scenario: Scenario = toml::from_str(&String::from_utf8(read(&path)?)?)
                    .with_context(|| format!("in {}", path.display()))?;
                let others = scenario.variants();
                scenarios.extend(others.map(|(guest, other)| (format!("{name}/{guest}"), other)));
                scenarios.insert(name, scenario);
            }
        }
        Ok(scenarios)
    }

    /// The file with the expected output of the scenario `name`.
    pub fn expected(&self, number: u32, name: &str) -> PathBuf {
        self.logs(number).join(name).with_extension("expected")
    }

    /// Hashes the log directory for semantics `number`, together with its scenarios' guests and preludes.
    ///
    /// # Errors
    /// When a file cannot be read.
    pub fn hash(&self, number: u32) -> Result<Hash> {
        let guests = self.root.join("verify/corpus/guests");
        let mut paths = BTreeSet::from(guests::PRELUDE_FILES.map(|name| guests.join(name)));
        for scenario in self.scenarios(number)?.values() {
            paths.extend(scenario.text_guests().map(|name| guests.join(name)));
        }
        for file in fs::read_dir(self.logs(number))? {
            paths.insert(file?.path());
        }
        let mut listing = String::new();
        for path in paths {
            let name = path.file_name().unwrap_or_default().display();
            listing += &format!("{}  {name}\n", Hash::of(&read(&path)?));
        }
        Ok(Hash::of(listing.as_bytes()))
    }

    fn logs(&self, number: u32) -> PathBuf {
        self.root.join("verify/corpus/logs").join(number.to_string())
    }
}

fn read(path: &Path) -> Result<Vec<u8>> {
    fs::read(path).with_context(|| format!("reading {}", path.display()))
}
