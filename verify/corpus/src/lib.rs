//! The corpus: logs whose every result is on record, and the means to run them.
//!
//! A realm's nodes must arrive at the same state whatever they run on. This crate takes logs through
//! the machine, over a state in memory, and says entry by entry what came of it. The same log is run
//! in several ways (compiled for this processor, interpreted, on another processor) and the lines
//! must be equal; and for each semantics number they are kept, so that a change of semantics is seen.
//!
//! ```text
//!   Scenario   a text that people write: verify/corpus/logs/NUMBER/NAME.toml
//!     | guests verify/corpus/guests/NAME.wat, or a built one: target/guests/NAME.wasm
//!   Log        the entries it stands for, times, seeds and signatures among them
//!     | run    machine and state; no realm, no disk
//!   Line       what one entry gave, as a text that is the same everywhere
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

/// The semantics numbers that this binary runs.
pub const NUMBERS: RangeInclusive<u32> = SEMANTICS_FIRST..=SEMANTICS;

/// Where the parts of the corpus are: a checkout, or a copy of `corpus`, `wit` and `target/guests`.
#[derive(Clone, Debug)]
pub struct Corpus {
    root: PathBuf,
}

impl Corpus {
    /// The corpus in the checkout at `root`.
    pub fn at(root: impl Into<PathBuf>) -> Self {
        Self { root: root.into() }
    }

    /// The scenarios of the semantics `number`, by name: its own, and those of all lower numbers. Of
    /// two files with one name, the file of the higher number counts. A scenario that is `also` for
    /// other guests is there once for each: `NAME` and `NAME/GUEST`.
    ///
    /// # Errors
    /// When a number has no directory, or a file is no scenario.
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

    /// The file with the lines on record for the scenario `name`.
    pub fn expected(&self, number: u32, name: &str) -> PathBuf {
        self.logs(number).join(name).with_extension("expected")
    }

    /// A hash over the directory of `number`, the guests of its scenarios, and their preludes.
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
