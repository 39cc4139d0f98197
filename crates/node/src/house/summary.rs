//! Generates the two-sentence summary of the cluster status.

use super::{EffectKind, Facts, Machine, Quorum, counted, history, outlook, room};
use crate::doctor::Finding;
use althing_context::words::{capital, count};
use althing_realm::Comparison;
use std::collections::BTreeSet;

/// Builds the headline on whether anything needs attention. Some conditions are not problems, but still rule out
/// reporting the cluster as healthy.
pub(super) fn sentence(
    problems: usize,
    warnings: &[Finding],
    facts: &Facts,
    machines: &[Machine],
) -> String {
    if let Some(some) = counted(problems as u64, "thing needs", "things need") {
        return format!("{some} you.");
    }
    let shares_disk =
        facts.capsules.paths > 0 && facts.last_backup.as_ref().is_some_and(|it| it.is_on_data_disk);
    let mut effects = machines.iter().flat_map(|machine| machine.without.iter().flatten());
    if let Some(it) = history::waiting_members(facts).next() {
        format!("{} waits for the other machines.", it.name)
    } else if let Some(it) = facts.silences.iter().find(|silence| silence.reason.is_some()) {
        format!("The sensor {} at {} has no values.", it.plugin, it.node)
    } else if facts.capsules.paths > 0 && facts.last_backup.as_ref().is_none_or(|it| !it.capsules) {
        "Nothing is broken, but the files have no backup.".to_owned()
    } else if let Some(some) = counted(warnings.len() as u64, "thing deserves", "things deserve") {
        let also =
            if shares_disk { ", and the last backup is on the same disk as the data" } else { "" };
        format!("Nothing is broken, but {} a look{also}.", some.to_lowercase())
    } else if let Some(it) = facts.answering().find(|it| it.history() == Comparison::WentBack) {
        format!("{} was started from an old copy of its data, and is catching up.", it.name)
    } else if shares_disk {
        "Nothing is broken, but the last backup is on the same disk as the data.".to_owned()
    } else if room::is_used_up(facts) {
        "Nothing is broken, but there is no room for files.".to_owned()
    } else if facts.capsules.is_stale || effects.any(|effect| effect.kind == EffectKind::Unknown) {
        "Nothing needs you, as far as this machine can tell.".to_owned()
    } else {
        "All is well.".to_owned()
    }
}

/// Describes how many machines agree, and the impact of one more failure.
pub(super) fn rest(quorum: Quorum, facts: &Facts, machines: &[Machine], may_fail: u64) -> String {
    let Quorum { voters, answering, needed } = quorum;
    if !facts.is_in_touch() {
        return "This machine shows the last state that it knew.".to_owned();
    }
    if !facts.forks.is_empty() {
        let writes = if facts.leader.is_some() { "accepts writes" } else { "cannot write" };
        return format!("The realm has split, and this machine's side {writes}.");
    }
    if !quorum.is_there() {
        let verb = if answering == 1 { "is" } else { "are" };
        return format!(
            "{answering} of {voters} machines {verb} responding, and writes need {needed}."
        );
    }
    if history::is_held_up(facts) {
        return "Nothing can be written until the others have answered.".to_owned();
    }
    if !facts.unsalvaged.is_empty() {
        return "The realm still lacks the writes from the other side of a split.".to_owned();
    }
    if machines.len() == 1 {
        return "This machine knows of no other members. With three machines, one may fail, and nothing is lost."
            .to_owned();
    }
    let agree = agreement(facts, voters);
    if facts.leader.is_none() {
        return format!("{agree} None of them leads at the moment.");
    }
    let now = outlook::exposure(facts, &BTreeSet::new());
    if let Some(some) = counted(now.unreadable, "file", "files") {
        return format!("{agree} {some} cannot be read now.");
    }
    if now.refuses_puts {
        return format!("{agree} No file can be stored now.");
    }
    let worst = worst(facts, machines);
    let then = match (may_fail, voters == answering) {
        (0, true) if voters == 2 => "Both are needed.".to_owned(),
        (0, false) if answering == needed => {
            "If one more fails, nothing can be written.".to_owned()
        }
        (0, _) => return format!("{agree} {}", worst.map(|it| it.sentence).unwrap_or_default()),
        (some, true) => format!("{} of them may fail, and nothing is lost.", capital(&count(some))),
        (some, false) => format!("{} more may fail, and nothing is lost.", capital(&count(some))),
    };
    match worst.filter(|worst| !worst.is_only_of_writes) {
        Some(worst) => format!("{agree} {then} {}", worst.sentence),
        None => format!("{agree} {then}"),
    }
}

/// Describes how many voters agree, counting only those whose history was compared.
fn agreement(facts: &Facts, voters: u64) -> String {
    let with = |wanted| facts.answering().filter(move |member| member.history() == wanted);
    let agreeing = with(Comparison::Same).filter(|member| member.votes()).count() as u64;
    let agree = match agreeing {
        _ if voters == 1 => "One machine votes.".to_owned(),
        0 | 1 => format!("{voters} machines vote."),
        _ if agreeing == voters => format!("{voters} machines agree."),
        _ => format!("{agreeing} of {voters} machines agree."),
    };
    match Vec::from_iter(with(Comparison::NotCompared).map(|it| it.name.as_str())).as_slice() {
        [] => agree,
        [one] => format!("{agree} The history of {one} was not compared."),
        several => format!("{agree} The histories of {} were not compared.", several.join(", ")),
    }
}

struct Worst {
    sentence: String,
    is_only_of_writes: bool,
}

/// Returns the worst effect of one more machine failing.
fn worst(facts: &Facts, machines: &[Machine]) -> Option<Worst> {
    let answers = |machine: &&Machine| facts.answering().any(|it| it.shown.id == machine.id);
    let firsts = machines
        .iter()
        .filter(answers)
        .filter_map(|machine| Some((&machine.name, machine.without.as_ref()?.first()?)));
    let (name, effect) = firsts.min_by_key(|(_, effect)| (!effect.is_vital(), effect.kind))?;
    let sentence = match effect.kind {
        EffectKind::Unknown if effect.is_vital() => {
            format!("Whether one may fail is unknown: {}.", effect.text)
        }
        _ => format!("Without {name}, {}.", effect.text),
    };
    let is_only_of_writes =
        effect.part == super::Effect::WRITES && effect.kind == EffectKind::Stops;
    Some(Worst { sentence, is_only_of_writes })
}
