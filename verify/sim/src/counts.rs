//! Run statistics, used to confirm that faults are actually injected.

use std::fmt::{self, Display};
use std::ops::AddAssign;

/// Event counts for a simulation run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Instructions acknowledged to clients.
    pub acknowledged: u64,
    /// Completed linearizable reads.
    pub reads: u64,
    /// Machines that crashed.
    pub crashes: u64,
    /// Snapshots that were installed.
    pub snapshots: u64,
    /// Leaders that were elected.
    pub leaders: u64,
    /// Entries that were applied.
    pub entries: u64,
    /// Semantics switches.
    pub switches: u64,
    /// Completed jobs.
    pub jobs: u64,
    /// Job results rejected because their lease had expired.
    pub late_results: u64,
    /// Old binaries that halted at a semantics switch entry.
    pub stops_at_entry: u64,
    /// Old binaries that rejected a snapshot with newer semantics.
    pub stops_at_snapshot: u64,
    /// Old binaries that rejected a state file with newer semantics.
    pub stops_at_state: u64,
}

impl AddAssign for Counts {
    fn add_assign(&mut self, more: Self) {
        self.acknowledged += more.acknowledged;
        self.reads += more.reads;
        self.crashes += more.crashes;
        self.snapshots += more.snapshots;
        self.leaders += more.leaders;
        self.entries += more.entries;
        self.switches += more.switches;
        self.jobs += more.jobs;
        self.late_results += more.late_results;
        self.stops_at_entry += more.stops_at_entry;
        self.stops_at_snapshot += more.stops_at_snapshot;
        self.stops_at_state += more.stops_at_state;
    }
}

impl Display for Counts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { acknowledged, reads, crashes, snapshots, leaders, entries, switches, .. } = self;
        write!(
            f,
            "{entries} entries, {acknowledged} acknowledged, {reads} reads, {leaders} leaders, \
             {crashes} crashes, {snapshots} snapshots installed, {switches} switches; old binaries \
             stopped at {} entries, {} snapshots, {} state files; {} jobs, {} late results",
            self.stops_at_entry,
            self.stops_at_snapshot,
            self.stops_at_state,
            self.jobs,
            self.late_results
        )
    }
}
