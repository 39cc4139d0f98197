//! Checks the quorum margin and member versions.

use super::{counted, diagnosis::Notes};
use crate::{
    house::{House, history},
    names,
};
use althing_protocol::{Build, SEMANTICS};
use althing_realm::{Comparison, Fork, MemberShown, now_us};
use std::collections::{BTreeMap, BTreeSet};

/// The members and their display names. Live status is unavailable on a stopped node.
pub(super) struct Members {
    /// This node's member id, or 0 for an observer or a stopped node.
    pub(super) me: u64,
    pub(super) all: Vec<MemberShown>,
    names: BTreeMap<u64, String>,
}

impl Members {
    pub(super) fn new(me: u64, all: Vec<MemberShown>) -> Self {
        Self { me, names: names::of_machines(&all), all }
    }

    pub(super) fn name(&self, id: u64) -> &str {
        self.names.get(&id).map_or("a former member", String::as_str)
    }

    /// Iterates over the responding members. Reports from offline members may be stale.
    pub(super) fn answering(&self) -> impl Iterator<Item = &MemberShown> {
        self.all.iter().filter(|it| it.live.as_ref().is_some_and(|live| live.silent_ms.is_none()))
    }
}

/// Checks the quorum. Offline members are reported separately, as cluster problems.
pub(super) fn quorum(house: &House, members: &Members) -> Notes {
    let House { voters, answering, spare, .. } = *house;
    let mut notes = Notes::new(format!(
        "Voters responding: {answering} of {voters}. Voters that may fail before writes stop: {spare}."
    ));
    for (wanted, title) in
        [(Comparison::Same, "Same history"), (Comparison::NotCompared, "Not compared")]
    {
        let history =
            |it: &MemberShown| it.live.as_ref().map(|live| live.history).unwrap_or_default();
        let found = members.all.iter().filter(|it| history(it) == wanted);
        let names = Vec::from_iter(found.map(|it| members.name(it.id)));
        // The reporting member always matches itself, so list `Same` only if it includes others.
        if names.len() > usize::from(wanted == Comparison::Same) {
            notes.see(format!("{title}: {}.", names.join(", ")));
        }
    }
    two_voters(&mut notes, voters);
    notes
}

pub(super) fn quorum_at_rest(members: &Members, forks: &[Fork]) -> Notes {
    let voters = members.all.iter().filter(|member| member.role == "voter").count() as u64;
    let all = counted(voters, "voter");
    let needed = voters / 2 + 1;
    let mut notes = Notes::new(format!("The realm has {all}, and writes need {needed}."));
    if members.all.len() > 1 {
        notes.see("A stopped node does not ask the other members, so histories were not compared.");
    }
    for fork in forks {
        notes.add_problem(&history::forked(fork, |id| members.names.get(&id).cloned(), now_us()));
    }
    two_voters(&mut notes, voters);
    notes
}

/// Warns about having exactly two voters, which lose quorum twice as often as one. A single voter is a valid choice.
fn two_voters(notes: &mut Notes, voters: u64) {
    if voters == 2 {
        notes.find(
            "two-voters",
            "The realm has two voters. If either of them fails, nothing can be written.",
            "Let a third machine join, or make one of the two a learner with `althing demote`.",
            Some("althing invite --owner"),
        );
    }
}

/// The binary that a member runs.
struct Binary {
    member: u64,
    build: Build,
    /// The highest semantics version that it supports.
    semantics: u32,
}

impl Binary {
    fn of(member: &MemberShown) -> Option<Self> {
        let live = member.live.as_ref()?;
        let build = live.version.as_ref()?.parse().ok()?;
        Some(Self { member: member.id, build, semantics: live.semantics? })
    }
}

pub(super) fn versions(semantics: u32, members: &Members) -> Notes {
    // A running node runs this check itself, and its binary may differ from the CLI's.
    let binary = if members.me == 0 { "This binary" } else { "The node's binary" };
    let mut notes = Notes::new(format!(
        "{binary} is version {}. The realm runs semantics {semantics}.",
        Build::current()
    ));
    let remedy = "Start each node with the newest binary.";
    if semantics > SEMANTICS {
        let finding = format!("This binary runs only semantics {SEMANTICS}.");
        notes.find("binary-too-old", finding, remedy, None);
    }
    let binaries: Vec<_> = members.answering().filter_map(Binary::of).collect();
    let unoptimised = binaries.iter().filter(|it| it.build.is_unoptimised);
    let unoptimised = Vec::from_iter(unoptimised.map(|it| members.name(it.member)));
    if !unoptimised.is_empty() {
        notes.see(format!(
            "The binary is unoptimised on {}. `cargo build --release --package althing-cli` builds a faster one.",
            unoptimised.join(", ")
        ));
    }
    // Ignore the build profile, which affects only speed.
    let sources = binaries.iter().map(|it| (it.build.version, &it.build.commit, it.semantics));
    if BTreeSet::from_iter(sources).len() > 1 {
        let each = binaries.iter().map(|Binary { member, build, semantics }| {
            format!("{} has version {build} with semantics {semantics}", members.name(*member))
        });
        let finding = format!(
            "The members run different binaries: {}. An older binary lacks features, and stops at a \
             switch of the semantics.",
            Vec::from_iter(each).join(", ")
        );
        notes.find("binaries-differ", finding, remedy, Some("althing semantics"));
    }
    notes
}
