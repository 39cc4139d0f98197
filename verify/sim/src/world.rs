//! State shared by a simulation's nodes, clients and driver.

use crate::binary::Binary;
use crate::bug::Bug;
use crate::chance::Chance;
use crate::ledger::Ledger;
use crate::log_disk::LogDisk;
use crate::net::AddressBook;
use crate::node::Running;
use crate::operator::Jobs;
use crate::power::Supply;
use crate::replica::Verified;
use crate::state_disk::StateDisk;
use crate::trace::Trace;
use crate::worker::Results;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

/// The true start time, in microseconds since the Unix epoch.
const EPOCH_US: u64 = 1_700_000_000_000_000;

/// A simulated machine: the state that survives node restarts.
#[derive(Default)]
pub(crate) struct Machine {
    pub(crate) binary: Binary,
    pub(crate) supply: Supply,
    pub(crate) log_disk: LogDisk,
    pub(crate) state_disk: StateDisk,
    /// Clock skew, in microseconds.
    pub(crate) clock_us: AtomicI64,
    /// The Raft id of this machine's node, or `None` for a spare.
    member: Mutex<Option<u64>>,
    running: Mutex<Option<Running>>,
}

impl Machine {
    fn new(bug: Option<Bug>) -> Self {
        Self { log_disk: LogDisk::new(bug), ..Self::default() }
    }

    pub(crate) fn member(&self) -> Option<u64> {
        *self.member.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn set_member(&self, member: Option<u64>) {
        *self.member.lock().unwrap_or_else(PoisonError::into_inner) = member;
    }

    /// Returns this machine's node, if it is running.
    pub(crate) fn running(&self) -> Option<Running> {
        self.running.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub(crate) fn set_running(&self, running: Option<Running>) {
        // Drop the previous run outside the lock.
        let _old = std::mem::replace(
            &mut *self.running.lock().unwrap_or_else(PoisonError::into_inner),
            running,
        );
    }
}

/// Settings shared by all nodes of a run.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Settings {
    pub(crate) seed: u64,
    pub(crate) bug: Option<Bug>,
    /// Whether nodes purge their logs, so that lagging nodes need snapshots.
    pub(crate) compacts: bool,
    /// How many clients there are.
    pub(crate) clients: u64,
}

pub(crate) struct World {
    pub(crate) settings: Settings,
    pub(crate) machines: Vec<Machine>,
    pub(crate) book: AddressBook,
    pub(crate) trace: Trace,
    pub(crate) ledger: Ledger,
    pub(crate) verified: Verified,
    pub(crate) jobs: Jobs,
    pub(crate) results: Results,
    /// Machines waiting to be started by the driver.
    pub(crate) to_start: Mutex<BTreeSet<usize>>,
    /// Machines whose node is no longer a member.
    pub(crate) to_retire: Mutex<BTreeSet<usize>>,
    /// Whether the first node has initialised the log.
    pub(crate) is_founded: AtomicBool,
    /// Whether a semantics switch is in flight.
    pub(crate) is_switching: AtomicBool,
    /// Set to stop clients from starting new requests.
    pub(crate) is_ending: AtomicBool,
    transfer_to: Mutex<Option<u64>>,
    /// Increments of the counter that were acknowledged.
    pub(crate) increments: AtomicU64,
}

impl World {
    pub(crate) fn new(settings: Settings, machines: usize, trace: Trace) -> Arc<Self> {
        Arc::new(Self {
            settings,
            machines: (0..machines).map(|_| Machine::new(settings.bug)).collect(),
            book: AddressBook::default(),
            ledger: Ledger::new(trace.clone()),
            trace,
            verified: Verified::default(),
            jobs: Jobs::default(),
            to_start: Mutex::default(),
            to_retire: Mutex::default(),
            is_founded: AtomicBool::new(false),
            is_switching: AtomicBool::new(false),
            is_ending: AtomicBool::new(false),
            transfer_to: Mutex::default(),
            results: Results::default(),
            increments: AtomicU64::new(0),
        })
    }

    /// Returns an independent random number generator for `purpose`.
    pub(crate) fn chance(&self, purpose: u64) -> Chance {
        Chance::new(self.settings.seed, purpose)
    }

    pub(crate) fn has(&self, bug: Bug) -> bool {
        self.settings.bug == Some(bug)
    }

    /// Returns a machine's local time, including skew.
    pub(crate) fn clock_us(&self, machine: usize) -> u64 {
        let now = EPOCH_US + self.trace.now().as_micros() as u64;
        now.saturating_add_signed(self.machines[machine].clock_us.load(SeqCst))
    }

    pub(crate) fn set_time(&self, now: Duration) {
        self.trace.set_time(now);
    }

    /// The running nodes and their machines, excluding those without power.
    pub(crate) fn running(&self) -> Vec<(usize, Running)> {
        let on = |(_, machine): &(usize, &Machine)| machine.supply.off().is_none();
        let machines = self.machines.iter().enumerate().filter(on);
        machines.filter_map(|(n, machine)| Some((n, machine.running()?))).collect()
    }

    /// Requests a leadership transfer to the voter `to`.
    pub(crate) fn transfer(&self, to: u64) {
        *self.transfer_to.lock().unwrap_or_else(PoisonError::into_inner) = Some(to);
    }

    /// Takes the target of a requested leadership transfer.
    pub(crate) fn take_transfer(&self) -> Option<u64> {
        self.transfer_to.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// Diagnostics for a run that does not finish.
    pub(crate) fn summary(&self) -> String {
        let of = |(machine, node): (usize, Running)| {
            let seen = node.log.metrics();
            format!(
                "m{machine} is node {}: term {}, leads {}, last {:?}, applied {:?}, {:?}",
                node.id,
                seen.term,
                seen.leads,
                seen.last,
                seen.applied,
                node.log.membership()
            )
        };
        let nodes: Vec<_> = self.running().into_iter().map(of).collect();
        format!(
            "jobs {:?}; known to {}; {}",
            self.jobs,
            self.ledger.acknowledged_to(),
            nodes.join("; ")
        )
    }

    /// The node that leads in the highest term.
    pub(crate) fn leader(&self) -> Option<(usize, Running)> {
        let running = self.running().into_iter().map(|(n, node)| (node.log.standing(), n, node));
        let leaders = running.filter(|(standing, ..)| standing.leads);
        leaders.max_by_key(|(standing, ..)| standing.term).map(|(_, n, node)| (n, node))
    }
}
