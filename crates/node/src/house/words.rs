//! Numbers, times and sentences, as people read them.

use super::{Facts, Quorum};
use std::time::{Duration, UNIX_EPOCH};

/// Whether anything needs a person.
pub(super) fn sentence(needs: usize) -> String {
    match needs {
        0 => "All is well.".to_owned(),
        1 => "One thing needs you.".to_owned(),
        needs => format!("{} things need you.", capital(&count(needs as u64))),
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

/// A small number as a word.
pub(super) fn count(n: u64) -> String {
    const WORDS: [&str; 10] =
        ["no", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine"];
    let word = usize::try_from(n).ok().and_then(|n| WORDS.get(n));
    word.map_or_else(|| n.to_string(), |word| (*word).to_owned())
}

pub(super) fn capital(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().map_or_else(String::new, |first| first.to_uppercase().chain(chars).collect())
}

/// A sentence of words that a machine said.
pub(super) fn said(text: &str) -> String {
    let text = text.trim().trim_end_matches('.');
    format!("{}.", capital(text))
}

/// A time of day; with the date when that was another day.
pub(crate) fn time(us: u64, now_us: u64) -> String {
    const DAY_US: u64 = 86_400_000_000;
    let text =
        humantime::format_rfc3339_seconds(UNIX_EPOCH + Duration::from_micros(us)).to_string();
    let (date, time) = text.split_once('T').unwrap_or(("", &text));
    let time = time.get(..5).unwrap_or(time);
    if us / DAY_US == now_us / DAY_US {
        format!("{time} UTC")
    } else {
        format!("{date} {time} UTC")
    }
}

/// A size in the units of the page and of the commands.
pub(crate) fn size(bytes: u64) -> String {
    match bytes >> 20 {
        mib @ ..1024 => format!("{mib} MiB"),
        mib => format!("{:.1} GiB", mib as f64 / 1024.0),
    }
}
