//! The two sentences at the top of the house.

use super::{Facts, Quorum, counted};
use althing_context::words::{capital, count};
use althing_readings::Silence;

/// Whether anything needs a person. A plugin that fails is no need at first, but the house is not well.
pub(super) fn sentence(needs: usize, silences: &[Silence]) -> String {
    let failing = silences.iter().find(|silence| silence.reason.is_some());
    match (counted(needs as u64, "thing needs", "things need"), failing) {
        (Some(some), _) => format!("{some} you."),
        (None, Some(it)) => format!("The sensor {} at {} has no values.", it.plugin, it.node),
        (None, None) => "All is well.".to_owned(),
    }
}

/// How many machines agree, and how many may fail.
pub(super) fn rest(quorum: Quorum, facts: &Facts) -> String {
    let Quorum { voters, answering, needed } = quorum;
    if facts.stopped.is_some() {
        return "This machine tells what it knew last.".to_owned();
    }
    if !quorum.is_there() {
        let answer = if answering == 1 { "answers" } else { "answer" };
        return format!("{answering} of {voters} machines {answer}, and writes need {needed}.");
    }
    let agree = match (voters, answering) {
        (1, _) => {
            return "One machine has everything. With three, one may fail, and nothing is lost."
                .to_owned();
        }
        (all, some) if all == some => format!("{all} machines agree."),
        (all, some) => format!("{some} of {all} machines agree."),
    };
    let then = match quorum.spare() {
        0 if voters == 2 => "Both are needed. With a third one, one may fail.".to_owned(),
        0 => "If one more fails, nothing can be written.".to_owned(),
        spare if voters == answering => {
            format!("{} of them may fail, and nothing is lost.", capital(&count(spare)))
        }
        spare => format!("{} more may fail, and nothing is lost.", capital(&count(spare))),
    };
    format!("{agree} {then}")
}
