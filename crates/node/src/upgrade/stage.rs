//! How far an upgrade has come, and what a person can do about it.

use crate::names;
use althing_context::Problem;
use althing_protocol::{Build, SEMANTICS};
use althing_realm::MemberShown;

pub(super) const PROBLEM: &str = "upgrade-unfinished";
/// The semantics of the previous release, which alone may share a cluster with this one.
const SEMANTICS_PREVIOUS: u32 = SEMANTICS - 1;

#[derive(Debug, PartialEq)]
pub(super) enum Stage {
    /// These members are not known to run this version.
    Waiting(Vec<Laggard>),
    /// All members run this version. With an owner's machine among them, the realm switches by itself.
    Ready {
        has_owner: bool,
    },
    Done,
}

#[derive(Debug, PartialEq)]
pub(super) struct Laggard {
    name: String,
    votes: bool,
    /// `None` if the member is not responding.
    binary: Option<Binary>,
}

#[derive(Debug, PartialEq)]
struct Binary {
    version: String,
    semantics: u32,
}

impl Binary {
    fn of(member: &MemberShown) -> Option<Self> {
        let live = member.live.as_ref().filter(|live| live.silent_ms.is_none())?;
        Some(Self { version: Build::describe(live.version.as_ref()?), semantics: live.semantics? })
    }
}

impl Laggard {
    fn is_too_old(&self) -> bool {
        self.binary.as_ref().is_some_and(|binary| binary.semantics < SEMANTICS_PREVIOUS)
    }

    fn describe(&self) -> String {
        match &self.binary {
            Some(binary) => format!("{} runs version {}", self.name, binary.version),
            None => format!("{} is not responding", self.name),
        }
    }
}

impl Stage {
    /// The stage of a realm that has not switched yet.
    pub(super) fn of(members: &[MemberShown], is_owner: impl Fn(&MemberShown) -> bool) -> Self {
        let mut names = names::of_machines(members);
        let mut laggards = Vec::new();
        for member in members {
            let binary = Binary::of(member);
            if binary.as_ref().is_none_or(|binary| binary.semantics < SEMANTICS) {
                let name = names.remove(&member.id).unwrap_or_default();
                laggards.push(Laggard { name, votes: member.role == "voter", binary });
            }
        }
        if laggards.is_empty() {
            Self::Ready { has_owner: members.iter().any(is_owner) }
        } else {
            Self::Waiting(laggards)
        }
    }

    pub(super) fn problem(&self) -> Option<Problem> {
        let switch = format!("semantics {SEMANTICS}");
        let (reason, remedy, command) = match self {
            Self::Done => return None,
            Self::Ready { has_owner: true } => (
                "All machines run the new version, but the realm has not switched to it yet.".to_owned(),
                "It does so by itself. If this stays, the command switches it, or says why it cannot.",
                format!("althing {switch}"),
            ),
            Self::Ready { has_owner: false } => (
                "All machines run the new version, but none is an owner's, so the realm cannot switch by itself."
                    .to_owned(),
                "Run the command where the founder's key is, or with the key or token of another owner.",
                format!("althing --key founder {switch}"),
            ),
            Self::Waiting(laggards) => {
                let each = Vec::from_iter(laggards.iter().map(Laggard::describe)).join(", ");
                let reason = format!("This machine runs version {}, but {each}.", Build::current());
                let (remedy, command) = remedy(laggards, &switch);
                (reason, remedy, command)
            }
        };
        Some(Problem::new(PROBLEM, "The upgrade is not finished", reason, remedy).command(command))
    }
}

fn remedy(laggards: &[Laggard], switch: &str) -> (&'static str, String) {
    let is_absent_learner = |it: &Laggard| !it.votes && it.binary.is_none();
    if laggards.iter().any(Laggard::is_too_old) {
        let remedy = "That release is too old to share a cluster with this one, and is refused. Stop all machines, \
                      replace their binaries, and start them.";
        (remedy, "althing semantics".to_owned())
    } else if laggards.iter().all(is_absent_learner) {
        let remedy = "Start each with the new binary, or go on without them with the command. They do not vote, and \
                      catch up once they are upgraded.";
        (remedy, format!("althing {switch} --anyway"))
    } else {
        ("Start each with the new binary, one at a time.", "althing semantics".to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use althing_realm::MemberNow;

    /// A member whose last report named `semantics`.
    fn member(id: u64, role: &str, semantics: u32, silent_ms: Option<u64>) -> MemberShown {
        let version = Some(format!("0.1.{}", semantics - 1));
        let live =
            MemberNow { semantics: Some(semantics), version, silent_ms, ..MemberNow::default() };
        MemberShown {
            id,
            key: String::new(),
            role: role.into(),
            priority: 0,
            address: None,
            labels: [("name".into(), format!("box{id}"))].into(),
            joined: 0,
            removed: None,
            live: Some(live),
        }
    }

    fn problem_beside(other: MemberShown, has_owner: bool) -> Problem {
        Stage::of(&[member(1, "voter", SEMANTICS, None), other], |_| has_owner).problem().unwrap()
    }

    #[test]
    fn the_gate_opens_only_if_every_member_answers_with_this_version() {
        let is_open = |other| {
            let stage = Stage::of(&[member(1, "voter", SEMANTICS, None), other], |_| true);
            matches!(stage, Stage::Ready { .. })
        };
        assert!(is_open(member(2, "learner", SEMANTICS, None)));
        assert!(!is_open(member(2, "learner", SEMANTICS_PREVIOUS, None)));
        assert!(!is_open(member(2, "learner", SEMANTICS, Some(5_000))));
        assert!(!is_open(MemberShown { live: None, ..member(2, "voter", SEMANTICS, None) }));
    }

    #[test]
    fn the_problem_names_the_step_that_is_left() {
        let previous = problem_beside(member(2, "voter", SEMANTICS_PREVIOUS, None), true);
        assert!(previous.reason.contains("box2 runs version 0.1.2"), "{previous:?}");
        assert!(previous.remedy.contains("one at a time"), "{previous:?}");

        let older = problem_beside(member(2, "voter", SEMANTICS_PREVIOUS - 1, None), true);
        assert!(older.remedy.contains("Stop all machines"), "{older:?}");

        let command = |other, has_owner| problem_beside(other, has_owner).command.unwrap();
        let off = |role| member(2, role, SEMANTICS_PREVIOUS, Some(5_000));
        assert_eq!(command(off("learner"), true), "althing semantics 4 --anyway");
        assert_eq!(command(off("voter"), true), "althing semantics");
        let ready = member(2, "voter", SEMANTICS, None);
        assert_eq!(command(ready, false), "althing --key founder semantics 4");
    }
}
