//! The switch of the semantics as a fault: old binaries, and crashes around the entry.
//!
//! A real leader refuses the switch while a voter is old. The simulation does not ask the voters,
//! because a voter can go back to the old binary right after its answer.

use crate::chance::Chance;
use crate::faults::{Act, DOWN_MS};
use crate::net::host;
use crate::operator::Job;
use crate::power::{Crash, Fuse};
use crate::world::World;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

/// How many machines begin with the old binary, in percent.
const OLD_PERCENT: u64 = 40;
/// How often a node that stopped is started with the old binary again, in percent.
const AGAIN_PERCENT: u64 = 25;
/// How many machines crash around the switch, in percent.
const CRASH_PERCENT: u64 = 30;
/// Such a machine crashes within this many syncs, of either the entry or the state after it.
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

    /// Gives some machines the old binary, before any node runs.
    pub(crate) fn mix_binaries(&mut self, world: &World) {
        for machine in &world.machines {
            machine.binary.install(self.chance.percent(OLD_PERCENT));
        }
    }

    /// Tells the operator to switch, or gives one machine the other binary.
    pub(crate) fn fault(&mut self, world: &World) -> Option<Vec<Act>> {
        if !self.is_ordered && self.chance.percent(75) {
            self.is_ordered = true;
            world.jobs.add(Job::Switch);
            return Some(Vec::new());
        }
        let machine = self.chance.pick(&world.running())?.0;
        Some(self.exchange(machine, !world.machines[machine].binary.is_old()).into())
    }

    /// The consequences of the switch in the last step. They go on after the other faults end.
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
                // An old leader would never propose the switch.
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
