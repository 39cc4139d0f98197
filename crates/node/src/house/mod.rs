//! A readable summary of the realm: its problems, what needs attention, and the state of each machine.
//!
//! `House::of` is a pure function of the collected facts, so the dashboard, `althing status` and all other clients show
//! the same text. [`read`] collects the facts, and [`outlook`] predicts the effects of a failure.

mod along;
pub(crate) mod board;
pub(crate) mod capsules;
mod duties;
pub(crate) mod history;
mod jobs;
mod links;
mod log_readers;
mod machines;
mod outlook;
mod private;
mod problems;
mod read;
mod recover;
mod report;
mod room;
mod safety;
mod stars;
mod summary;
mod survey;
mod tasks;
#[cfg(test)]
mod tests;
mod unknown;
mod votes;
mod without;

pub(crate) use along::ObserverStatus;
pub use althing_context::Problem;
pub(crate) use duties::DutyRecorder;
pub(crate) use log_readers::LogReaders;
pub use outlook::{Effect, EffectKind};
pub(crate) use read::{Reader, operations, required_grant};
pub use room::Room;
pub(crate) use tasks::TaskWatch;
pub use without::{Outlook, WithoutInput};

use crate::doctor::Finding;
use althing_context::{Duty, Problems, Urgency, words};
use althing_protocol::UnfitCause;
use althing_readings::Silence;
use althing_realm::{Comparison, Fork, MemberShown};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// The realm's status at one moment. Times are absolute, so the status of an idle realm does not change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct House {
    /// Name of the realm.
    pub name: String,
    /// The realm's id.
    pub realm: String,
    /// This node's member id.
    pub member: u64,
    /// Index of the last entry applied here.
    pub index: u64,
    /// Whether anything needs attention, in one sentence.
    pub sentence: String,
    /// The rest of the summary.
    pub rest: String,
    /// Problems that need attention, the most urgent first.
    pub needs: Vec<Problem>,
    /// Other findings from `althing doctor`. Nothing is broken yet, so they do not trigger notices.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Finding>,
    /// Number of voters.
    pub voters: u64,
    /// Number of voters that are responding.
    pub answering: u64,
    /// How many more voters can fail without stopping writes.
    pub spare: u64,
    /// How many more machines (any of them) can fail without affecting writes, files or puts: 0, 1 or 2.
    #[serde(default)]
    pub may_fail: u64,
    /// All members, ordered by id.
    pub machines: Vec<Machine>,
    /// Free space for files. Absent if a machine that stores files has not reported its free space.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room: Option<Room>,
    /// Replication progress, if this node is an observer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reads: Option<Reads>,
    /// The last successful backup, if any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_backup: Option<althing_backup::schedule::LastBackup>,
}

/// An observer's replication progress.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Reads {
    /// The node that the observer reads from. Null if none is responding.
    pub from: Option<String>,
    /// Index of the last entry read.
    pub read_to: u64,
    /// Index up to which a majority of voters has signed the observer's hash chains.
    pub vouched_to: u64,
}

/// A machine of the realm.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Machine {
    /// The member id.
    pub id: u64,
    /// Its display name.
    pub name: String,
    /// Its public key, in hexadecimal.
    pub key: String,
    /// `voter` or `learner`.
    pub role: String,
    /// Whether this machine is the leader.
    pub leads: bool,
    /// Whether this machine produced the report.
    pub here: bool,
    /// `well`, `catching-up`, `away` or `unfit`.
    pub state: State,
    /// Its current role in the realm, in a few words.
    pub says: String,
    /// When the leader last heard from this machine, in microseconds since the Unix epoch. If it has not since becoming
    /// leader, the time it became leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heard_us: Option<u64>,
    /// Number of entries by which this machine lags behind the leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub behind: Option<u64>,
    /// The address that other members connect to.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Version of its binary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// What would stop or be lost if this machine failed, worst first. Absent if unknown.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub without: Option<Vec<Effect>>,
}

/// The state of a machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "kebab-case")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum State {
    Well,
    CatchingUp,
    Away,
    Unfit,
}

/// The input from which the summary is generated.
#[derive(Clone, Debug, Default)]
pub(crate) struct Facts {
    pub(crate) name: String,
    pub(crate) realm: String,
    pub(crate) me: u64,
    pub(crate) index: u64,
    pub(crate) now_us: u64,
    /// Why the realm stopped on this node.
    pub(crate) stopped: Option<String>,
    /// Whether the realm stopped because this node diverged from the others.
    pub(crate) has_diverged: bool,
    /// The error message, if the other members reject this node.
    pub(crate) refusal: Option<String>,
    pub(crate) elections: althing_realm::Elections,
    /// What this node is blocked on, if anything.
    pub(crate) waits_for: Option<String>,
    pub(crate) disk_free_bytes: Option<u64>,
    pub(crate) is_disk_low: bool,
    /// Number of undeliverable actor messages.
    pub(crate) letters: u64,
    pub(crate) newest_letter_us: Option<u64>,
    /// Plugins that have stopped producing readings.
    pub(crate) silences: Vec<Silence>,
    /// When each private plugin stopped producing readings. Other details are withheld.
    pub(crate) private_silences: Vec<u64>,
    pub(crate) capsules: althing_capsules::Report,
    pub(crate) redundancy: althing_capsules::Redundancy,
    pub(crate) jobs: althing_realm_api::JobTroubles,
    /// The realm's spokes. Loaded only if a sensor has stopped reporting.
    pub(crate) spokes: Vec<althing_spokes::SpokeShown>,
    pub(crate) last_backup: Option<althing_backup::schedule::LastBackup>,
    pub(crate) schedule: Option<althing_backup::schedule::Scheduled>,
    pub(crate) has_recovery_key: bool,
    pub(crate) of_features: Vec<(Urgency, Problems)>,
    pub(crate) histories: Vec<althing_realm::OtherHistory>,
    /// Detected forks, at most one per member.
    pub(crate) forks: Vec<Fork>,
    /// Members that have a duplicate instance running.
    pub(crate) cloned: Vec<u64>,
    /// Members whose last writes before a power cut were superseded and set aside.
    pub(crate) with_replaced_writes: Vec<u64>,
    /// The members without which a person told the realm to proceed.
    pub(crate) passed_over: BTreeSet<u64>,
    /// Former members whose forked writes have not been salvaged yet.
    pub(crate) unsalvaged: Vec<u64>,
    pub(crate) unknown: unknown::Unknown,
    pub(crate) leader: Option<u64>,
    pub(crate) leaderless_since_us: Option<u64>,
    pub(crate) members: Vec<MemberFacts>,
    /// Reports from the members that responded, keyed by member id.
    pub(crate) reports: BTreeMap<u64, survey::MemberReport>,
    /// The duties that each member last recorded. Used while the member is unreachable.
    pub(crate) recorded_duties: BTreeMap<u64, Vec<Duty>>,
}

impl Facts {
    /// Returns `false` if this node has stopped or been rejected, in which case the facts are stale.
    fn is_in_touch(&self) -> bool {
        self.stopped.is_none() && self.refusal.is_none()
    }

    fn answering(&self) -> impl Iterator<Item = &MemberFacts> {
        self.members.iter().filter(|member| member.silent_since_us.is_none())
    }
}

/// Status data for one member.
#[derive(Clone, Debug)]
pub(crate) struct MemberFacts {
    pub(crate) shown: MemberShown,
    pub(crate) name: String,
    /// When the member stopped responding.
    pub(crate) silent_since_us: Option<u64>,
    /// When the member first reported that it cannot lead.
    pub(crate) unfit_since_us: Option<u64>,
    /// Whether the member's `local` caller may add grants.
    pub(crate) is_owner: bool,
}

/// Formats a sentence opening like "Two jobs have". Returns `None` if `count` is 0.
fn counted(count: u64, one: &str, many: &str) -> Option<String> {
    let number = words::capital(&words::count(count));
    (count > 0).then(|| format!("{number} {}", if count == 1 { one } else { many }))
}

/// Total, responding and required voter counts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Quorum {
    voters: u64,
    answering: u64,
    /// Number of voters required to commit writes.
    needed: u64,
}

impl Quorum {
    fn of(facts: &Facts) -> Self {
        let voters = facts.members.iter().filter(|member| member.votes());
        let answering = voters.clone().filter(|member| member.silent_since_us.is_none());
        let voters = voters.count() as u64;
        let answering = answering.count() as u64;
        Self { voters, answering, needed: voters / 2 + 1 }
    }

    fn is_there(self) -> bool {
        self.answering >= self.needed
    }
}

impl MemberFacts {
    fn is_voter(&self) -> bool {
        self.shown.role == "voter"
    }

    /// Whether the member counts towards the quorum. A new voter does so only once it has caught up.
    fn votes(&self) -> bool {
        match &self.shown.live {
            Some(live) => matches!(live.is.as_str(), "leader" | "voter"),
            None => self.is_voter(),
        }
    }

    fn is_often_off(&self) -> bool {
        !self.is_voter() && self.shown.labels.contains_key(althing_protocol::OFTEN_OFF)
    }

    fn history(&self) -> Comparison {
        self.shown.live.as_ref().map(|live| live.history).unwrap_or_default()
    }

    /// Whether it takes no part, because it is or may be an old copy.
    fn is_held_back(&self) -> bool {
        matches!(self.history(), Comparison::WentBack | Comparison::Waiting)
    }

    fn fork(&self) -> Option<Fork> {
        self.shown.live.as_ref()?.fork
    }

    fn has_stopped(&self) -> bool {
        self.unfit_cause() == Some(UnfitCause::Stopped)
    }

    fn unfit_cause(&self) -> Option<UnfitCause> {
        self.shown.live.as_ref()?.unfit_cause.as_deref().map(UnfitCause::named)
    }

    /// Why it cannot lead. A member with a slow link does lead if no better one can.
    fn unfit(&self) -> Option<&str> {
        if self.unfit_cause() == Some(UnfitCause::SlowLink) {
            return None;
        }
        self.shown.live.as_ref()?.unfit.as_deref()
    }
}

impl House {
    pub(crate) fn of(facts: &Facts) -> Self {
        let quorum = Quorum::of(facts);
        let problems = problems::all(facts, quorum);
        let machines: Vec<_> =
            facts.members.iter().map(|member| Machine::of(facts, member)).collect();
        let may_fail = if facts.is_in_touch() { outlook::may_fail(facts) } else { 0 };
        Self {
            name: facts.name.clone(),
            realm: facts.realm.clone(),
            member: facts.me,
            index: facts.index,
            sentence: summary::sentence(problems.len(), &[], facts, &machines),
            rest: summary::rest(quorum, facts, &machines, may_fail),
            needs: problems,
            warnings: Vec::new(),
            voters: quorum.voters,
            answering: quorum.answering,
            spare: votes::Votes::of(facts).spare(),
            may_fail,
            machines,
            room: Room::of(facts).filter(|_| quorum.is_there()),
            reads: None,
            last_backup: facts.last_backup.clone(),
        }
    }

    fn warn(&mut self, facts: &Facts, warnings: Vec<Finding>) {
        self.sentence = summary::sentence(self.needs.len(), &warnings, facts, &self.machines);
        self.warnings = warnings;
    }

    /// Returns a copy for change detection, without the constantly changing numbers that do not matter to users.
    pub(crate) fn noticeable(&self) -> Self {
        let mut house = self.clone();
        house.index = 0;
        house.room = house.room.map(Room::noticeable);
        if let Some(reads) = &mut house.reads {
            (reads.read_to, reads.vouched_to) = (0, 0);
        }
        for machine in &mut house.machines {
            if machine.state != State::CatchingUp {
                machine.behind = None;
            }
            if machine.state != State::Away {
                machine.heard_us = None;
            }
        }
        house
    }
}
