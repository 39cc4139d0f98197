//! Faults, drawn from the seed. Each seed enables a subset of the kinds, so that some runs see only one kind and some
//! see all.

use crate::bug::Bug;
use crate::chance::Chance;
use crate::operator::Job;
use crate::power::{Crash, Fuse};
use crate::switch::Switch;
use crate::world::World;
use althing_protocol::v1::MemberRole;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering::SeqCst;
use std::time::Duration;

/// A kind of fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Kind {
    /// A machine crashes.
    Crash,
    /// A machine crashes at a future sync.
    CrashAtSync,
    /// All machines lose power at once.
    Outage,
    /// The machines are split in two groups.
    Partition,
    /// A one-way partition drops a machine's outgoing messages.
    OneWay,
    /// The leader's incoming or outgoing messages are dropped.
    IsolateLeader,
    /// Messages are delayed.
    Slow,
    /// Links fail briefly.
    Lossy,
    /// A clock jumps.
    Clock,
    /// A machine joins, a member's role changes, or a member leaves.
    Members,
    /// A machine loses its disk, and comes back as a new member.
    LoseDisk,
    /// The leader transfers leadership.
    Transfer,
    /// The realm switches to the latest semantics, or a machine is upgraded or downgraded.
    Switch,
}

impl Kind {
    const ALL: [Self; 13] = [
        Self::Crash,
        Self::CrashAtSync,
        Self::Outage,
        Self::Partition,
        Self::OneWay,
        Self::IsolateLeader,
        Self::Slow,
        Self::Lossy,
        Self::Clock,
        Self::Members,
        Self::LoseDisk,
        Self::Transfer,
        Self::Switch,
    ];
}

/// How long a machine stays down.
pub(crate) const DOWN_MS: (u64, u64) = (50, 2_500);
/// How long a network fault lasts.
const NETWORK_MS: (u64, u64) = (200, 3_000);
/// The pause between faults.
const PAUSE_MS: (u64, u64) = (20, 900);
/// The largest clock jump, in microseconds: one hour.
const CLOCK_US: u64 = 3_600_000_000;
/// The voter count is never deliberately reduced below this.
const VOTERS_MIN: usize = 3;

/// An action for the driver to apply to the machines or the network.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Act {
    Crash {
        machine: usize,
        crash: Crash,
        down: Duration,
    },
    /// Erases the disks of a machine that is down.
    Wipe {
        machine: usize,
    },
    /// Installs the old or new binary on a stopped machine.
    Install {
        machine: usize,
        is_old: bool,
    },
    /// Drops messages for these `(from, to)` pairs. All other links work.
    Block(BTreeSet<(usize, usize)>),
    /// Sets the maximum message latency.
    Latency(Duration),
    /// Sets the chance of link failure per message, in percent.
    Loss(u64),
}

/// Draws faults and turns them into actions.
pub(crate) struct Faults {
    kinds: Vec<Kind>,
    chance: Chance,
    next: Duration,
    /// When the network heals.
    whole: Option<Duration>,
    /// The machine that is recovering from disk loss, if any.
    lost: Option<usize>,
    pub(crate) switch: Switch,
}

/// The maximum message latency without faults.
pub(crate) const LATENCY: Duration = Duration::from_millis(20);

impl Faults {
    pub(crate) fn new(world: &World) -> Self {
        let mut chance = world.chance(2);
        let mut switch = Switch::new(world.chance(3));
        let often = chance.within(15, 90);
        let kinds: Vec<_> = Kind::ALL.into_iter().filter(|_| chance.percent(often)).collect();
        if kinds.contains(&Kind::Switch) {
            switch.mix_binaries(world);
        }
        Self { kinds, chance, next: Duration::ZERO, whole: None, lost: None, switch }
    }

    pub(crate) fn kinds(&self) -> &[Kind] {
        &self.kinds
    }

    /// The faults and repairs that are due at `now`.
    pub(crate) fn due(&mut self, world: &Arc<World>, now: Duration) -> Vec<Act> {
        let mut acts = Vec::new();
        if self.whole.is_some_and(|at| at <= now) {
            self.whole = None;
            acts.extend([Act::Block(BTreeSet::new()), Act::Latency(LATENCY), Act::Loss(0)]);
        }
        if self.next <= now {
            self.next = now + self.span(PAUSE_MS);
            if let Some(kind) = self.chance.pick(&self.kinds).copied() {
                let done = self.fault(world, now, kind);
                if let Some(more) = done {
                    world.trace.note("fault", format_args!("{kind:?} {more:?}"));
                    acts.extend(more);
                }
            }
        }
        acts
    }

    fn span(&mut self, (low, high): (u64, u64)) -> Duration {
        Duration::from_millis(self.chance.within(low, high))
    }

    fn crash(&mut self) -> Crash {
        if self.chance.percent(40) { Crash::Kill } else { Crash::Power }
    }

    /// Machines that are up.
    fn up(world: &World) -> Vec<usize> {
        world.running().into_iter().map(|(machine, _)| machine).collect()
    }

    fn fault(&mut self, world: &Arc<World>, now: Duration, kind: Kind) -> Option<Vec<Act>> {
        match kind {
            Kind::Crash => {
                let machine = *self.chance.pick(&Self::up(world))?;
                let crash = self.crash();
                let down = self.span(DOWN_MS);
                Some(vec![Act::Crash { machine, crash, down }])
            }
            Kind::CrashAtSync => {
                let machine = *self.chance.pick(&Self::up(world))?;
                let syncs = self.chance.below(12);
                let after = self.chance.percent(50);
                world.machines[machine].supply.arm(Fuse { syncs, after, crash: self.crash() });
                Some(Vec::new())
            }
            Kind::Outage => {
                let crash = self.crash();
                let down = |machine| Act::Crash { machine, crash, down: self.span(DOWN_MS) };
                Some(Self::up(world).into_iter().map(down).collect())
            }
            Kind::Partition | Kind::OneWay | Kind::IsolateLeader | Kind::Slow | Kind::Lossy => {
                self.whole = Some(now + self.span(NETWORK_MS));
                self.network(world, kind)
            }
            Kind::Clock => {
                let machine = self.chance.below(world.machines.len() as u64) as usize;
                let by = self.chance.below(2 * CLOCK_US) as i64 - CLOCK_US as i64;
                world.machines[machine].clock_us.store(by, SeqCst);
                Some(Vec::new())
            }
            Kind::Switch => self.switch.fault(world),
            Kind::Members => self.members(world),
            Kind::LoseDisk => self.lose_disk(world),
            Kind::Transfer => {
                let (_, leader) = world.leader()?;
                let voters: Vec<_> = leader.log.membership().voters.into_iter().collect();
                let to = *self.chance.pick(&voters).filter(|to| **to != leader.id)?;
                world.transfer(to);
                Some(Vec::new())
            }
        }
    }

    fn network(&mut self, world: &World, kind: Kind) -> Option<Vec<Act>> {
        let machines = 0..world.machines.len();
        let pairs = |from: BTreeSet<usize>, to: BTreeSet<usize>| -> BTreeSet<(usize, usize)> {
            from.iter().flat_map(|from| to.iter().map(move |to| (*from, *to))).collect()
        };
        match kind {
            Kind::Slow => {
                return Some(vec![Act::Latency(Duration::from_millis(
                    self.chance.within(50, 400),
                ))]);
            }
            Kind::Lossy => return Some(vec![Act::Loss(self.chance.within(1, 5))]),
            _ => {}
        }
        let (one, way) = if kind == Kind::IsolateLeader {
            (BTreeSet::from([world.leader()?.0]), self.chance.below(4))
        } else {
            let one = machines.clone().filter(|_| self.chance.percent(40)).collect();
            (one, if kind == Kind::OneWay { self.chance.below(2) } else { 2 })
        };
        let others: BTreeSet<_> = machines.filter(|machine| !one.contains(machine)).collect();
        let blocked = match way {
            0 => pairs(one, others),
            1 => pairs(others, one),
            _ => pairs(one.clone(), others.clone()).union(&pairs(others, one)).copied().collect(),
        };
        Some(vec![Act::Block(blocked)])
    }

    fn members(&mut self, world: &World) -> Option<Vec<Act>> {
        if !world.jobs.is_idle() {
            return None;
        }
        let (_, leader) = world.leader()?;
        let members = leader.log.membership();
        let spare: Vec<_> = (0..world.machines.len())
            .filter(|machine| world.machines[*machine].member().is_none())
            .collect();
        let voters: Vec<_> = members.voters.iter().copied().collect();
        let learners: Vec<_> = members.learners.iter().copied().collect();
        let may_shrink = voters.len() > VOTERS_MIN;
        let job = match self.chance.below(4) {
            0 => {
                let role =
                    if self.chance.percent(50) { MemberRole::Voter } else { MemberRole::Learner };
                Job::Join { machine: *self.chance.pick(&spare)?, role }
            }
            1 => Job::Role { node: *self.chance.pick(&learners)?, role: MemberRole::Voter },
            2 if may_shrink => {
                Job::Role { node: *self.chance.pick(&voters)?, role: MemberRole::Learner }
            }
            3 if may_shrink => Job::Remove { node: *self.chance.pick(&voters)? },
            _ => Job::Remove { node: *self.chance.pick(&learners)? },
        };
        world.jobs.add(job);
        Some(Vec::new())
    }

    /// Destroys a disk, but only after recovery from any earlier loss. Otherwise a quorum and acknowledged writes could
    /// be lost.
    fn lose_disk(&mut self, world: &World) -> Option<Vec<Act>> {
        if !world.jobs.is_idle() || self.lost.is_some_and(|lost| !is_voter(world, lost)) {
            return None;
        }
        let (_, leader) = world.leader()?;
        let members = leader.log.membership();
        if members.voters.len() < VOTERS_MIN || members.is_joint || !members.is_decided {
            return None;
        }
        let voters: Vec<_> = members.voters.into_iter().collect();
        let node = *self.chance.pick(&voters)?;
        let machine = world.book.machine(node)?;
        let down = self.span(DOWN_MS);
        if !world.has(Bug::ReusedId) {
            self.lost = Some(machine);
            world.machines[machine].set_member(None);
            world.jobs.add(Job::Remove { node });
            world.jobs.add(Job::Join { machine, role: MemberRole::Voter });
        }
        Some(vec![Act::Crash { machine, crash: Crash::Power, down }, Act::Wipe { machine }])
    }
}

fn is_voter(world: &World, machine: usize) -> bool {
    let member = world.machines[machine].member();
    let leader = world.leader();
    member
        .zip(leader)
        .is_some_and(|(node, (_, leader))| leader.log.membership().voters.contains(&node))
}
