//! A readable summary of the realm: its problems, what needs attention, and the state of each machine.
//!
//! `House::of` generates the text purely from facts, so the page, `althing status` and every other client say the same.
//! [`read`] collects the facts, and [`outlook`] predicts the effects of a failure.

mod along;
pub(crate) mod board;
pub(crate) mod capsules;
mod duties;
pub(crate) mod history;
mod jobs;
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
#[cfg(test)]
mod tests;
mod unknown;
mod votes;
mod without;

pub(crate) use along::ObserverStatus;
pub use althing_context::Problem;
pub(crate) use duties::DutyRecorder;
pub use outlook::{Effect, EffectKind};
pub(crate) use read::{Reader, operations, required_grant};
pub use room::Room;
pub use without::{Outlook, WithoutInput};

use crate::doctor::Finding;
use althing_context::{Duty, Problems, Urgency, words};
use althing_protocol::UnfitCause;
use althing_readings::Silence;
use althing_realm::{Comparison, Fork, MemberShown};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The house at one moment. Times are absolute: a house in which nothing happens stays the same.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct House {
    /// Name of the realm.
    pub name: String,
    /// The realm's id.
    pub realm: String,
    /// This node's number among the members.
    pub member: u64,
    /// Index of the last entry applied here.
    pub index: u64,
    /// Whether anything needs attention, in one sentence.
    pub sentence: String,
    /// The rest of the summary.
    pub rest: String,
    /// Problems that need attention, the most urgent first.
    pub needs: Vec<Problem>,
    /// The other findings of `althing doctor`. Nothing is broken yet, so they cause no notice.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Finding>,
    /// Machines that vote.
    pub voters: u64,
    /// Those of them that are responding.
    pub answering: u64,
    /// Voters that may still fail before nothing can be written.
    pub spare: u64,
    /// Machines that may still fail, whichever they are, while writes, files and puts continue: 0, 1 or 2.
    #[serde(default)]
    pub may_fail: u64,
    /// All members, by number.
    pub machines: Vec<Machine>,
    /// The room for more files. Absent if a machine that keeps files has not reported it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub room: Option<Room>,
    /// If this node is an observer: how far it has read.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reads: Option<Reads>,
    /// The last good backup, if the realm has had one.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_backup: Option<althing_backup::schedule::LastBackup>,
}

/// How far an observer has read.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Reads {
    /// The node that it reads from. Null if none is responding.
    pub from: Option<String>,
    /// The last entry that it has read.
    pub read_to: u64,
    /// More than half of the voters have signed its chains up to this entry.
    pub vouched_to: u64,
}

/// A machine of the realm.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Machine {
    /// Its number among the members.
    pub id: u64,
    /// Its display name.
    pub name: String,
    /// Its public key, in hexadecimal.
    pub key: String,
    /// `voter` or `learner`.
    pub role: String,
    /// Whether it leads.
    pub leads: bool,
    /// Whether it is the machine that gives this report.
    pub here: bool,
    /// `well`, `catching-up`, `away` or `unfit`.
    pub state: State,
    /// Its current role in the realm, in a few words.
    pub says: String,
    /// When it was heard last, in microseconds since the Unix epoch. If the leader has not heard it since
    /// it began to lead, that time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub heard_us: Option<u64>,
    /// Entries that the leader has and it has not.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub behind: Option<u64>,
    /// Where other members reach it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// Version of its binary.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// What would stop or be lost without it, the worst first. Absent if the node cannot tell.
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
    /// Whether it did because this node differs from the others.
    pub(crate) has_diverged: bool,
    /// The error message with which the other members refuse this node.
    pub(crate) refusal: Option<String>,
    pub(crate) elections: althing_realm::Elections,
    /// The thing that this node waits for.
    pub(crate) waits_for: Option<String>,
    pub(crate) disk_free_bytes: Option<u64>,
    pub(crate) is_disk_low: bool,
    /// Messages of actors that could not be delivered.
    pub(crate) letters: u64,
    pub(crate) newest_letter_us: Option<u64>,
    /// Plugins that give no readings any more.
    pub(crate) silences: Vec<Silence>,
    /// For private plugins, only the start time of each silence.
    pub(crate) private_silences: Vec<u64>,
    pub(crate) capsules: althing_capsules::Report,
    pub(crate) redundancy: althing_capsules::Redundancy,
    pub(crate) jobs: althing_realm_api::JobTroubles,
    /// The spokes of this realm, if a sensor is silent.
    pub(crate) spokes: Vec<althing_spokes::SpokeShown>,
    pub(crate) last_backup: Option<althing_backup::schedule::LastBackup>,
    pub(crate) schedule: Option<althing_backup::schedule::Scheduled>,
    pub(crate) has_recovery_key: bool,
    pub(crate) of_features: Vec<(Urgency, Problems)>,
    pub(crate) histories: Vec<althing_realm::OtherHistory>,
    /// At most one for each member.
    pub(crate) forks: Vec<Fork>,
    /// Members of which a second copy is running.
    pub(crate) cloned: Vec<u64>,
    /// Members that have set aside their last writes before a power cut.
    pub(crate) with_replaced_writes: Vec<u64>,
    /// Former members whose side of a fork has not been copied yet.
    pub(crate) unsalvaged: Vec<u64>,
    pub(crate) unknown: unknown::Unknown,
    pub(crate) leader: Option<u64>,
    pub(crate) leaderless_since_us: Option<u64>,
    pub(crate) members: Vec<MemberFacts>,
    /// By member, as far as the members have answered.
    pub(crate) reports: BTreeMap<u64, survey::MemberReport>,
    /// The duties that each member last recorded. Used while the member is unreachable.
    pub(crate) recorded_duties: BTreeMap<u64, Vec<Duty>>,
}

impl Facts {
    /// If false, the facts are stale and say nothing about the house.
    fn is_in_touch(&self) -> bool {
        self.stopped.is_none() && self.refusal.is_none()
    }

    fn answering(&self) -> impl Iterator<Item = &MemberFacts> {
        self.members.iter().filter(|member| member.silent_since_us.is_none())
    }
}

/// The facts of one member.
#[derive(Clone, Debug)]
pub(crate) struct MemberFacts {
    pub(crate) shown: MemberShown,
    pub(crate) name: String,
    /// When it stopped responding.
    pub(crate) silent_since_us: Option<u64>,
    /// When it began to report that it cannot lead.
    pub(crate) unfit_since_us: Option<u64>,
    /// Whether its caller `local` may grant.
    pub(crate) is_owner: bool,
}

/// The beginning of a sentence, like "Two jobs have". None for a count of 0.
fn counted(count: u64, one: &str, many: &str) -> Option<String> {
    let number = words::capital(&words::count(count));
    (count > 0).then(|| format!("{number} {}", if count == 1 { one } else { many }))
}

/// How many voters answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Quorum {
    voters: u64,
    answering: u64,
    /// Voters that must answer for anything to be written.
    needed: u64,
}

impl Quorum {
    fn of(facts: &Facts) -> Self {
        let voters = facts.members.iter().filter(|member| member.is_voter());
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

    fn is_often_off(&self) -> bool {
        !self.is_voter() && self.shown.labels.contains_key(althing_capsules::OFTEN_OFF)
    }

    fn history(&self) -> Comparison {
        self.shown.live.as_ref().map(|live| live.history).unwrap_or_default()
    }

    fn fork(&self) -> Option<Fork> {
        self.shown.live.as_ref()?.fork
    }

    fn has_stopped(&self) -> bool {
        self.unfit_cause() == Some(UnfitCause::Stopped)
    }

    fn unfit_cause(&self) -> Option<UnfitCause> {
        let live = self.shown.live.as_ref()?;
        let name = live.unfit_cause.as_deref().unwrap_or_default();
        Some(UnfitCause::received(name, live.unfit.as_deref()?))
    }

    fn unfit(&self) -> Option<&str> {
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
            room: Room::of(facts),
            reads: None,
            last_backup: facts.last_backup.clone(),
        }
    }

    fn warn(&mut self, facts: &Facts, warnings: Vec<Finding>) {
        self.sentence = summary::sentence(self.needs.len(), &warnings, facts, &self.machines);
        self.warnings = warnings;
    }

    /// The house without the numbers that change all the time and tell a person nothing.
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
