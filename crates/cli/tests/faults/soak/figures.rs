//! Soak run statistics, as printed by `cargo xtask soak`.

use super::{Plan, fault::Fault};
use crate::load::Ledger;
use althing_harness::Machine;
use std::{collections::BTreeMap, fmt, fs, time::Duration};

/// Maximum differences listed per workload.
const DIFFERENCES_SHOWN: usize = 10;
/// Maximum characters shown per error.
const ERROR_CHARS: usize = 150;

/// The results of one workload.
pub(super) struct Row {
    pub(super) name: &'static str,
    pub(super) acknowledged: usize,
    /// The errors that the client got.
    pub(super) errors: Vec<String>,
    /// One line per item that is missing, duplicated or corrupt on a node.
    pub(super) differences: Vec<String>,
}

#[derive(Default)]
pub(super) struct Figures {
    head: String,
    faults: BTreeMap<Fault, usize>,
    stops_for_room: usize,
    pub(super) rows: Vec<Row>,
    pub(super) entries: u64,
    stall: Duration,
    memory_kib: u64,
    files: usize,
}

impl Figures {
    pub(super) fn add_fault(&mut self, fault: Fault) {
        *self.faults.entry(fault).or_default() += 1;
    }

    pub(super) fn add_stop_for_room(&mut self) {
        self.stops_for_room += 1;
    }

    /// Adds the key-value workload's results. `ledger` must already have been checked.
    pub(super) fn add_keys(&mut self, ledger: &Ledger) {
        let errors = ledger.errors().into_iter().flat_map(|(error, times)| vec![error; times]);
        let name = "keys";
        let acknowledged = ledger.acknowledged();
        self.rows.push(Row { name, acknowledged, errors: errors.collect(), differences: vec![] });
        self.stall = ledger.stall();
    }

    /// Samples a node's memory use and open file count. The peak values reveal leaks.
    pub(super) fn look_at(&mut self, machine: &Machine) {
        let status = fs::read_to_string(machine.process().join("status")).unwrap_or_default();
        let line = status.lines().find_map(|line| line.strip_prefix("RssAnon:"));
        let kib = line.and_then(|line| line.split_whitespace().next()?.parse().ok());
        self.memory_kib = self.memory_kib.max(kib.unwrap_or(0));
        let files = fs::read_dir(machine.process().join("fd")).map_or(0, Iterator::count);
        self.files = self.files.max(files);
    }

    pub(super) fn end(&mut self, plan: &Plan, took: Duration) {
        let seed = plan.seed;
        let seconds = took.as_secs();
        self.head = format!("seed {seed}, {seconds} s");
    }

    pub(super) fn agrees(&self) -> bool {
        self.rows.iter().all(|row| row.differences.is_empty())
    }

    /// Counts client errors, grouping those that differ only in numbers.
    fn errors(&self) -> BTreeMap<String, usize> {
        let mut errors = BTreeMap::new();
        for row in &self.rows {
            for error in &row.errors {
                let words = error.split(' ').map(|word| {
                    if word.contains(|letter: char| letter.is_ascii_digit()) { "N" } else { word }
                });
                let text =
                    format!("{}: {:.ERROR_CHARS$}", row.name, Vec::from_iter(words).join(" "));
                *errors.entry(text).or_default() += 1;
            }
        }
        errors
    }
}

impl fmt::Display for Figures {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "\nErrors that the clients got:")?;
        for (error, times) in self.errors() {
            writeln!(f, "{times:6}  {error}")?;
        }
        writeln!(f, "\nSoak: {}\n\n| fault | times |\n|---|---|", self.head)?;
        for (fault, times) in &self.faults {
            writeln!(f, "| {} | {times} |", fault.words())?;
        }
        writeln!(f, "\n| work | acknowledged | errors | differences |\n|---|---|---|---|")?;
        for Row { name, acknowledged, errors, differences } in &self.rows {
            writeln!(f, "| {name} | {acknowledged} | {} | {} |", errors.len(), differences.len())?;
        }
        writeln!(f, "\n| figure | value |\n|---|---|")?;
        writeln!(f, "| entries of the log | {} |", self.entries)?;
        writeln!(f, "| nodes that ended for lack of room | {} |", self.stops_for_room)?;
        writeln!(f, "| longest put of a key | {:.1} s |", self.stall.as_secs_f64())?;
        writeln!(f, "| most private memory of a node | {} MiB |", self.memory_kib >> 10)?;
        writeln!(f, "| most open files of a node | {} |\n", self.files)?;
        for row in &self.rows {
            for difference in row.differences.iter().take(DIFFERENCES_SHOWN) {
                writeln!(f, "{}: {difference}", row.name)?;
            }
        }
        write!(f, "{}", if self.agrees() { "Everything agrees." } else { "The count differs." })
    }
}
