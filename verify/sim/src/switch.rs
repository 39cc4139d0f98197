//! Injects faults around a semantics switch: old binaries, and crashes near the switch entry.
//!
//! A real leader refuses to switch while any voter runs an old binary. The simulation skips that check, because a voter
//! could be downgraded right after passing it.

use crate::chance::Chance;
use crate::faults::{Act, DOWN_MS};
use crate::net::host;
use crate::operator::Job;
use crate::power::{Crash, Fuse};
use crate::world::World;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

/// Percentage of machines that start with the old binary.
const OLD_PERCENT: u64 = 40;
/// Chance, in percent, that a halted node restarts without being upgraded.
const AGAIN_PERCENT: u64 = 25;
/// Percentage of machines that crash during the semantics switch.
const CRASH_PERCENT: u64 = 30;
/// Maximum number of log or state syncs between the semantics switch and an injected crash.
const CRASH_SYNCS: u64 = 16;

/// Decides which machine has which binary, and when the realm switches.
pub(crate) struct Switch {
    chance: Chance,
    is_ordered: bool,
    are_fuses_armed: bool,
}

impl Switch {
    pub(crate) fn new(chance: Chance) -> Self {
        Self { chance, is_ordered: false, are_fuses_armed: false }
    }

    /// Installs the old binary on random machines before any node starts.
    pub(crate) fn mix_binaries(&mut self, world: &World) {
        for machine in &world.machines {
            machine.binary.install(self.chance.percent(OLD_PERCENT));
        }
    }

    /// Requests the semantics switch, or upgrades or downgrades one machine.
    pub(crate) fn fault(&mut self, world: &World) -> Option<Vec<Act>> {
        if !self.is_ordered && self.chance.percent(75) {
            self.is_ordered = true;
            world.jobs.add(Job::Switch);
            return Some(Vec::new());
        }
        let machine = self.chance.pick(&world.running())?.0;
        Some(self.exchange(machine, !world.machines[machine].binary.is_old()).into())
    }

    /// Returns follow-up actions for the semantics switch. These continue after other faults have stopped.
    pub(crate) fn due(&mut self, world: &World) -> Vec<Act> {
        let is_ending = world.is_ending.load(SeqCst);
        let is_switching = world.is_switching.load(SeqCst);
        if is_switching && !self.are_fuses_armed {
            self.arm_fuses(world);
        }
        let leader = is_switching.then(|| world.leader()).flatten().map(|(machine, _)| machine);
        let mut acts = Vec::new();
        for (machine, binary) in world.machines.iter().map(|this| &this.binary).enumerate() {
            if let Some(stop) = binary.stop() {
                world.trace.note(host(machine), format_args!("is too old for: {stop:?}"));
                world.ledger.stopped(stop);
                let is_old = !is_ending && self.chance.percent(AGAIN_PERCENT);
                acts.extend(self.exchange(machine, is_old));
            } else if leader == Some(machine) && binary.is_old() {
                // Upgrade the leader, because an old binary would never propose the switch.
                acts.extend(self.exchange(machine, false));
            }
        }
        acts
    }

    fn arm_fuses(&mut self, world: &World) {
        self.are_fuses_armed = true;
        for (machine, _) in world.running() {
            if self.chance.percent(CRASH_PERCENT) {
                let syncs = self.chance.below(CRASH_SYNCS);
                let after = self.chance.percent(50);
                world.machines[machine].supply.arm(Fuse { syncs, after, crash: Crash::Power });
            }
        }
    }

    fn exchange(&mut self, machine: usize, is_old: bool) -> [Act; 2] {
        let down = Duration::from_millis(self.chance.within(DOWN_MS.0, DOWN_MS.1));
        [Act::Crash { machine, crash: Crash::Kill, down }, Act::Install { machine, is_old }]
    }
}
