//! Fault injection for the soak test. Faults never overlap, so a majority stays healthy unless a fault hits all nodes.

use super::{Soak, house::NODES};
use crate::{disks::MIB, jobs::clocks::YEAR, lots::Lots};

const DAY: i64 = 86_400;
const WEEK: i64 = 7 * DAY;
/// Clock offsets to inject on a single node, in seconds.
const CLOCK_ERRORS: [i64; 6] = [90, -90, DAY, -DAY, YEAR, -YEAR];
/// Maximum clock offset at startup. Twice this is still below the 270-day jump at which a node refuses to start.
const START_ERROR_MAX: i64 = 100 * DAY;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Fault {
    Kill,
    KillAll,
    Freeze,
    Absence,
    FullDisk,
    WrongClock,
    StartWithWrongClock,
    Leap,
    Restarts,
    NewExtension,
}

impl Fault {
    /// The subset of faults that is fast enough for CI.
    pub(super) const OF_THE_SHORT_RUN: &[Self] =
        &[Self::KillAll, Self::Absence, Self::FullDisk, Self::WrongClock];

    pub(super) const ALL: &[Self] = &[
        Self::Kill,
        Self::KillAll,
        Self::Freeze,
        Self::Absence,
        Self::FullDisk,
        Self::WrongClock,
        Self::StartWithWrongClock,
        Self::Leap,
        Self::Restarts,
        Self::NewExtension,
    ];

    pub(super) fn words(self) -> &'static str {
        match self {
            Self::Kill => "kill -9 of one node",
            Self::KillAll => "kill -9 of all nodes",
            Self::Freeze => "a frozen node",
            Self::Absence => "a node that is away twice",
            Self::FullDisk => "a full disk",
            Self::WrongClock => "a clock that jumps",
            Self::StartWithWrongClock => "a start with a wrong clock",
            Self::Leap => "all clocks leap ahead",
            Self::Restarts => "all nodes restart in turn",
            Self::NewExtension => "an upgrade of the extension",
        }
    }
}

impl Soak {
    /// Injects the fault, clears it, and waits for all nodes and clients to recover.
    pub(super) async fn suffer(&mut self, fault: Fault, lots: &mut Lots) {
        // Target the leader half the time.
        let anyone = lots.below(NODES);
        let hits_leader = lots.once_in(2);
        let leader = self.house.cluster.leader().await;
        let place = match fault {
            // The short run must pass on any machine, so skew a follower: a leader's bad clock goes undetected if a
            // starved voter is unresponsive for seconds.
            Fault::WrongClock if self.plan.is_short() => (leader + 1) % NODES,
            _ if hits_leader => leader,
            _ => anyone,
        };
        self.say(&format!("{} (member {}, leader {})", fault.words(), place + 1, leader + 1));
        self.inflict(fault, place, lots).await;
        self.figures.add_fault(fault);
        self.recover().await;
        self.linger(lots).await;
    }

    async fn recover(&mut self) {
        self.house.until_all_take_entries(&mut self.figures).await;
        self.crew.until_each_gets_on().await;
        self.house.check_time_of_log().await;
    }

    async fn inflict(&mut self, fault: Fault, place: usize, lots: &mut Lots) {
        let machines = &mut self.house.cluster.machines;
        match fault {
            Fault::Kill => {
                machines[place].kill();
                self.linger(lots).await;
                self.house.start(place).await;
            }
            Fault::KillAll => {
                machines.iter_mut().for_each(|machine| machine.kill());
                futures::future::join_all(machines.iter_mut().map(|machine| machine.start())).await;
            }
            Fault::Freeze => {
                machines[place].pause();
                self.linger(lots).await;
                self.house.cluster.machines[place].resume();
            }
            // Go offline twice, so that the snapshot from the first outage still exists during the second.
            Fault::Absence => {
                self.stay_away(place, lots).await;
                self.stay_away(place, lots).await;
            }
            Fault::FullDisk => self.fill_disk(place, lots).await,
            Fault::WrongClock => self.falsify_clock(place, false, lots).await,
            Fault::StartWithWrongClock => self.falsify_clock(place, true, lots).await,
            Fault::Leap => self.leap(),
            Fault::Restarts => self.house.restart_in_turn().await,
            Fault::NewExtension => self.house.install_extension().await,
        }
    }

    /// Keeps a node offline while the others write past their log retention. If a snapshot is on offer, truncation is
    /// paused and the node must catch up from the log.
    async fn stay_away(&mut self, place: usize, lots: &mut Lots) {
        self.house.cluster.machines[place].kill();
        match self.house.offers_snapshot() {
            true => self.house.cluster.overfill_logs().await,
            // The first truncation past the dead node creates a snapshot, which blocks later ones. So truncate first.
            false => self.house.cluster.cut_logs().await,
        }
        self.linger(lots).await;
        self.house.bring_back(place).await;
    }

    /// Fills the disk in stages: too full for capsules, below the low-water mark, then completely full.
    async fn fill_disk(&mut self, place: usize, lots: &mut Lots) {
        for free_bytes in [12 * MIB, 4 * MIB, 0] {
            self.house.disks[place].fill(free_bytes);
            self.linger(lots).await;
        }
        self.house.disks[place].empty();
    }

    async fn falsify_clock(&mut self, place: usize, restarts: bool, lots: &mut Lots) {
        let most = if restarts { START_ERROR_MAX } else { YEAR };
        let drawn = CLOCK_ERRORS[lots.below(CLOCK_ERRORS.len())].clamp(-most, most);
        let seconds = if self.plan.is_short() { YEAR } else { drawn };
        self.say(&format!("  by {seconds} s"));
        if restarts {
            self.house.cluster.machines[place].kill();
        }
        self.house.set_clock(place, seconds);
        if restarts {
            self.house.start(place).await;
        }
        self.crew.until_each_gets_on().await;
        self.linger(lots).await;
        self.house.set_clock(place, 0);
    }

    /// Advances the clocks through the week in proportion to the run's progress.
    fn leap(&mut self) {
        let share = self.begun.elapsed().as_secs_f64() / self.plan.length.as_secs_f64();
        self.house.leap_to((share.min(1.0) * WEEK as f64) as i64);
    }

    /// Advances the clocks to the end of the week, so that each node finalises its hourly readings.
    pub(super) async fn end_the_week(&mut self) {
        self.house.leap_to(WEEK);
        self.recover().await;
    }
}
