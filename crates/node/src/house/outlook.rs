//! Predicts what would stop or be lost if some machines failed. All fault tolerance claims are derived here.
//!
//! A missing fact is never assumed to be safe: the effect is then `unknown`.

use super::{Facts, MemberFacts, votes::Votes};
use althing_address::{HTTPS_LABEL, PeerPort, Reachability};
use althing_capsules::{Exposure, Holding};
use althing_realm::Comparison;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// With more members than this, only single failures are simulated.
const PAIRS_MEMBERS_MAX: usize = 16;

/// One consequence of losing machines.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "HouseEffect")]
pub struct Effect {
    /// `lost`, `at-risk` (it may be lost), `stops` or `unknown`.
    pub kind: EffectKind,
    /// What is affected: `writes`, `files`, `puts`, `owner`, `phones`, `members`, or a duty like `backup` or
    /// `jobs/TYPE`.
    pub part: String,
    /// A human-readable clause, like "12 files are lost".
    pub text: String,
    /// Number of affected files, including those in the trash. An upper bound for `at-risk`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub files: Option<u64>,
}

/// The severity of an effect, ordered worst first.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema,
)]
#[serde(rename_all = "kebab-case")]
#[schemars(rename = "HouseEffectKind")]
#[allow(missing_docs, reason = "with comments on the variants, the schema is no plain enum")]
pub enum EffectKind {
    Lost,
    AtRisk,
    Stops,
    Unknown,
}

impl Effect {
    /// The `part` for effects on the log.
    pub const WRITES: &str = "writes";
    /// The `part` for effects on stored files.
    pub const FILES: &str = "files";
    /// The `part` for effects on new files.
    pub const PUTS: &str = "puts";
    const MEMBERS: &str = "members";
    const OWNER: &str = "owner";
    const PHONES: &str = "phones";

    fn new(kind: EffectKind, part: &str, text: impl Into<String>) -> Self {
        Self { kind, part: part.to_owned(), text: text.into(), files: None }
    }

    /// Whether files are lost, or may be.
    pub fn loses_files(&self) -> bool {
        self.part == Self::FILES && self.kind <= EffectKind::AtRisk
    }

    /// Returns whether this effect makes the failure unsafe. A stopped duty is only informational.
    pub(super) fn is_vital(&self) -> bool {
        [Self::WRITES, Self::FILES, Self::PUTS, Self::MEMBERS].contains(&self.part.as_str())
    }
}

/// Returns the effects of permanently losing the `absent` members, worst first. Offline members are assumed to stay
/// offline.
pub(super) fn without(facts: &Facts, absent: &BTreeSet<u64>) -> Vec<Effect> {
    if facts.members.iter().all(|member| absent.contains(&member.shown.id)) {
        let text = "everything that is not in a backup is lost";
        return vec![Effect::new(EffectKind::Lost, Effect::FILES, text)];
    }
    let (gone, left): (Vec<_>, Vec<_>) =
        facts.answering().partition(|member| absent.contains(&member.shown.id));
    let mut effects = writes(facts, absent);
    effects.extend(files(exposure(facts, absent)));
    effects.extend(owner(facts, &gone, &left));
    effects.extend(phones(facts, absent, &left));
    effects.extend(duties(facts, absent, &left));
    effects.extend(forks(facts, absent));
    effects.extend(apart(&left).or_else(|| closed_ports(facts, &left)));
    effects.extend(unreported(facts).or_else(|| uncompared(facts)));
    effects.sort_by_key(|effect| (!effect.is_vital(), effect.kind));
    effects
}

/// Returns how many arbitrary online machines can fail safely, capped at two.
pub(super) fn may_fail(facts: &Facts) -> u64 {
    let ids = Vec::from_iter(facts.answering().map(|member| member.shown.id));
    let is_harmless = |absent: BTreeSet<u64>| !without(facts, &absent).iter().any(Effect::is_vital);
    if !ids.iter().all(|id| is_harmless([*id].into())) {
        return 0;
    }
    let mut pairs = ids.iter().flat_map(|a| ids.iter().filter(move |b| a < b).map(|b| [*a, *b]));
    let is_tried = (2..=PAIRS_MEMBERS_MAX).contains(&ids.len());
    if is_tried && pairs.all(|pair| is_harmless(pair.into())) { 2 } else { 1 }
}

pub(super) fn exposure(facts: &Facts, absent: &BTreeSet<u64>) -> Exposure {
    facts.redundancy.without(absent, &holdings(facts))
}

/// Maps each responding member to its storage report, if it sent one.
pub(super) fn holdings(facts: &Facts) -> BTreeMap<u64, Option<Holding>> {
    let holding = |member: &MemberFacts| {
        let id = member.shown.id;
        (id, facts.reports.get(&id).map(|report| report.holding))
    };
    facts.answering().map(holding).collect()
}

fn writes(facts: &Facts, absent: &BTreeSet<u64>) -> Vec<Effect> {
    let votes = Votes::of(facts);
    let stops = match votes.has_quorum_without(absent) {
        Some(true) => None,
        Some(false) => Some((EffectKind::Stops, "nothing can be written")),
        None => {
            Some((EffectKind::Unknown, "the voters have not said whether they reach each other"))
        }
    };
    let last =
        votes.are_a_majority(absent).then_some((EffectKind::AtRisk, "the last writes may be lost"));
    // Not a part of `writes`, because changing the voters does not end this effect.
    let passed_over = (!facts.passed_over.is_disjoint(absent)).then(|| {
        let text = "the writes that the realm proceeded without may be lost, revocations too";
        Effect::new(EffectKind::AtRisk, Effect::MEMBERS, text)
    });
    let all = stops.into_iter().chain(last);
    all.map(|(kind, text)| Effect::new(kind, Effect::WRITES, text)).chain(passed_over).collect()
}

fn files(exposure: Exposure) -> impl Iterator<Item = Effect> {
    let Exposure { lost, at_risk, unreadable, refuses_puts, refuses_placed_puts, .. } = exposure;
    let some = |kind, count: u64, one: &str, many: String| {
        let text = if count == 1 { one.to_owned() } else { many };
        (count > 0).then(|| Effect { files: Some(count), ..Effect::new(kind, Effect::FILES, text) })
    };
    let closed = unreadable.saturating_sub(lost + at_risk);
    let puts = match (refuses_puts, refuses_placed_puts) {
        (true, _) => Some("no file can be stored"),
        (_, true) => Some("a folder with a placement program cannot store files"),
        _ => None,
    };
    let all = [
        some(EffectKind::Lost, lost, "one file is lost", format!("{lost} files are lost")),
        some(
            EffectKind::AtRisk,
            at_risk,
            "one file may be lost",
            format!("up to {at_risk} files may be lost"),
        ),
        some(
            EffectKind::Stops,
            closed,
            "one file cannot be read",
            format!("{closed} files cannot be read"),
        ),
        puts.map(|text| Effect::new(EffectKind::Stops, Effect::PUTS, text)),
    ];
    all.into_iter().flatten()
}

fn owner(facts: &Facts, gone: &[&MemberFacts], left: &[&MemberFacts]) -> Option<Effect> {
    let has_owner = |members: &[&MemberFacts]| members.iter().any(|member| member.is_owner);
    let text = match facts.has_recovery_key {
        true => "no machine is an owner until you run `althing own` with the 24 words",
        false => {
            "no machine is an owner, and there is no recovery key to make one: run `althing key recovery` now"
        }
    };
    (has_owner(gone) && !has_owner(left))
        .then(|| Effect::new(EffectKind::Stops, Effect::OWNER, text))
}

/// A remaining member stands in for phones only if another member has reached its address for clients.
fn phones(facts: &Facts, absent: &BTreeSet<u64>, left: &[&MemberFacts]) -> Option<Effect> {
    let listens = |member: &MemberFacts| member.shown.labels.contains_key(HTTPS_LABEL);
    let reachability = |member: &MemberFacts| {
        facts.reports.get(&member.shown.id).map(|report| report.reachability).unwrap_or_default()
    };
    let is_affected = facts.members.iter().any(|it| absent.contains(&it.shown.id) && listens(it));
    let others = Vec::from_iter(left.iter().copied().filter(|it| listens(it)).map(reachability));
    if !is_affected || others.contains(&Reachability::Reachable) {
        return None;
    }
    if others.contains(&Reachability::Unknown) {
        let text = "phones may not reach the house, because no other machine's address is confirmed to work: \
            run `althing doctor` on the others";
        return Some(Effect::new(EffectKind::Unknown, Effect::PHONES, text));
    }
    let cause = match others.is_empty() {
        true => "no other machine listens on the network: set http.listen there",
        false => "no other machine's address works: see `althing status`",
    };
    let text = format!("phones cannot reach the house, because {cause}");
    Some(Effect::new(EffectKind::Stops, Effect::PHONES, text))
}

/// The duties that only the `absent` machines perform.
fn duties(facts: &Facts, absent: &BTreeSet<u64>, left: &[&MemberFacts]) -> Vec<Effect> {
    let of = |member: &u64| {
        let reported = facts.reports.get(member).map(|report| &report.duties);
        let duties = reported.or_else(|| facts.recorded_duties.get(member)).into_iter().flatten();
        duties.map(|duty| (duty.id.as_str(), duty.loss.as_str()))
    };
    let remaining = BTreeMap::from_iter(left.iter().flat_map(|member| of(&member.shown.id)));
    let ending = BTreeMap::from_iter(absent.iter().flat_map(of));
    let ending = ending.into_iter().filter(|(id, _)| !remaining.contains_key(id));
    ending.map(|(id, loss)| Effect::new(EffectKind::Stops, id, loss)).collect()
}

/// Reports remaining members that cannot reach each other. Writes can go through a third voter, but file transfers need
/// a direct connection.
fn apart(left: &[&MemberFacts]) -> Option<Effect> {
    let [one, other] = super::votes::apart(left).next()?;
    let text = format!("{} and {} may fail to get each other's files", one.name, other.name);
    Some(Effect::new(EffectKind::Unknown, Effect::MEMBERS, text))
}

/// Reports two remaining members of which neither can dial the other. Polls miss that between learners, and for as long
/// as a connection from before the port was closed lasts.
fn closed_ports(facts: &Facts, left: &[&MemberFacts]) -> Option<Effect> {
    let is_closed = |member: &MemberFacts| {
        let report = facts.reports.get(&member.shown.id);
        report.is_some_and(|report| report.needs.iter().any(|it| it.id == PeerPort::PROBLEM))
    };
    let one = left.iter().find(|it| is_closed(it))?;
    let mut others = left.iter().filter(|it| it.shown.id != one.shown.id);
    let other = others.find(|it| is_closed(it) || it.shown.address.is_none())?;
    let text = format!("neither {} nor {} has an open port for the other", one.name, other.name);
    Some(Effect::new(EffectKind::Unknown, Effect::MEMBERS, text))
}

/// Reports the loss of a forked member's writes, which no other member has.
fn forks(facts: &Facts, absent: &BTreeSet<u64>) -> Option<Effect> {
    let fork = facts
        .members
        .iter()
        .filter(|it| absent.contains(&it.shown.id))
        .find_map(MemberFacts::fork)?;
    let text = format!(
        "its writes after entry {} are lost, unless you keep its data directory for `althing salvage`",
        fork.shared
    );
    Some(Effect::new(EffectKind::AtRisk, Effect::MEMBERS, text))
}

fn uncompared(facts: &Facts) -> Option<Effect> {
    let member = facts.answering().find(|member| member.history() == Comparison::NotCompared)?;
    let text = format!(
        "{} may be busy, unreachable, or too old a version to compare histories",
        member.name
    );
    Some(Effect::new(EffectKind::Unknown, Effect::MEMBERS, text))
}

fn unreported(facts: &Facts) -> Option<Effect> {
    if facts.capsules.needs_import || !facts.unknown.is_empty() {
        let text = "this machine cannot read all of the realm";
        return Some(Effect::new(EffectKind::Unknown, Effect::MEMBERS, text));
    }
    let member = facts.answering().find(|member| !facts.reports.contains_key(&member.shown.id))?;
    let text =
        format!("{} does not report what it stores. It may be busy or unreachable", member.name);
    Some(Effect::new(EffectKind::Unknown, Effect::MEMBERS, text))
}
