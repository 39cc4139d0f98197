//! The progress bar for jobs, on stderr.

use super::roughly;
use crate::prelude::*;
use althing_client::shell_word;
use althing_operations::jobs::JobCounts;
use indicatif::ProgressBar;
use serde::Serialize;
use std::{
    cell::RefCell,
    collections::VecDeque,
    fmt,
    time::{Duration, Instant},
};

/// Window for the rate estimate. Counted in samples rather than time, to suit both fast and slow jobs.
const SAMPLES_MAX: usize = 64;
/// Number of recent notes remembered for deduplication.
const NOTES_MAX: usize = 8;

/// The progress of several jobs.
#[derive(Clone, Copy, Debug, Default, Serialize)]
pub(super) struct Tally {
    pub done: u64,
    pub failed: u64,
    pub cancelled: u64,
    pub left: u64,
}

impl From<JobCounts> for Tally {
    fn from(counts: JobCounts) -> Self {
        let JobCounts { done, dead, cancelled, .. } = counts;
        Self { done, failed: dead, cancelled, left: counts.open() }
    }
}

impl Tally {
    pub(super) fn ended(self) -> u64 {
        self.done + self.failed + self.cancelled
    }

    /// Derives the exit status for `group`, using the same codes as for a single job.
    pub(super) fn verdict(self, out: Output, group: &str) -> Outcome {
        let flag = format!("--group {}", shell_word(group));
        if self.failed > 0 {
            let message = format!(
                "{}: failed; see `althing job list {flag} --state dead`, then `althing job retry \
                 {flag}`",
                counted(self.failed, "job")
            );
            return Err(Error::new(Kind::GuestFailed, message).into());
        }
        if self.cancelled > 0 {
            let retry = format!("althing job retry {flag} --state cancelled");
            out.note(&format!("to run the cancelled jobs: {retry}"));
            return Err(Stop::Refuted);
        }
        Ok(())
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} done, {} failed, ", number(self.done), number(self.failed))?;
        if self.cancelled > 0 {
            write!(f, "{} cancelled, ", number(self.cancelled))?;
        }
        write!(f, "{} left", number(self.left))
    }
}

pub(super) struct Bar {
    out: Output,
    line: ProgressBar,
    notes: RefCell<VecDeque<String>>,
    pace: Pace,
}

impl Bar {
    /// Creates a progress bar for multiple jobs.
    pub(super) fn new(out: Output) -> Self {
        Self::styled(out, "{wide_bar} {msg}")
    }

    /// Creates a spinner for a single job.
    pub(super) fn spinner(out: Output) -> Self {
        Self::styled(out, "{spinner} {elapsed}  {wide_msg}")
    }

    /// Creates a hidden bar that only prints notes.
    pub(super) fn hidden(out: Output) -> Self {
        Self { out, line: ProgressBar::hidden(), notes: RefCell::default(), pace: Pace::default() }
    }

    fn styled(out: Output, template: &str) -> Self {
        let line = out.bar(template);
        line.enable_steady_tick(Duration::from_millis(200));
        Self { line, ..Self::hidden(out) }
    }

    pub(super) fn say(&self, text: &str) {
        self.line.set_message(printable(text).into_owned());
    }

    /// Prints `text` above the bar, once.
    pub(super) fn note(&self, text: String) {
        let mut notes = self.notes.borrow_mut();
        if !notes.contains(&text) {
            self.line.suspend(|| self.out.note(&text));
            notes.push_front(text);
            notes.truncate(NOTES_MAX);
        }
    }

    /// Updates the bar. The rate is computed from `group`, because `tally` includes jobs finished in earlier runs.
    pub(super) fn show(&mut self, tally: Tally, group: JobCounts) {
        self.line.set_length(tally.ended() + tally.left);
        self.line.set_position(tally.ended());
        match self.pace.per_second(Instant::now(), group.done + group.dead) {
            Some(rate) => self.say(&format!("{tally}, {}", forecast(rate, tally.left))),
            None => self.say(&tally.to_string()),
        }
    }
}

/// Recent samples of a counter, newest first, for estimating its rate.
#[derive(Default)]
struct Pace(VecDeque<(Instant, u64)>);

impl Pace {
    fn per_second(&mut self, now: Instant, count: u64) -> Option<f64> {
        // The count can decrease when dead jobs are retried.
        self.0.retain(|(_, earlier)| *earlier <= count);
        if self.0.front().is_none_or(|(_, last)| *last < count) {
            self.0.push_front((now, count));
            self.0.truncate(SAMPLES_MAX);
        }
        let (then, first) = *self.0.back()?;
        (count > first && now > then).then(|| (count - first) as f64 / (now - then).as_secs_f64())
    }
}

fn forecast(per_second: f64, left: u64) -> String {
    let units = [(per_second, "s"), (per_second * 60.0, "min")];
    let (rate, unit) =
        units.into_iter().find(|(rate, _)| *rate >= 1.0).unwrap_or((per_second * 3_600.0, "h"));
    let rest = Duration::from_secs((left as f64 / per_second).ceil() as u64);
    format!("{rate:.1}/{unit}, {} to go", roughly(rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_rate_ignores_earlier_work_and_drops_during_a_stall() {
        let mut pace = Pace::default();
        let begun = Instant::now();
        let rates = [(0, 900), (10, 920), (20, 920), (30, 5), (31, 8)]
            .map(|(second, count)| pace.per_second(begun + Duration::from_secs(second), count));
        assert_eq!(rates, [None, Some(2.0), Some(1.0), None, Some(3.0)]);
    }

    #[test]
    fn slow_rates_use_a_larger_time_unit() {
        assert_eq!(forecast(12.5, 1_000), "12.5/s, 1m 20s to go");
        assert_eq!(forecast(0.25, 1_000), "15.0/min, 1h 6m to go");
        assert_eq!(forecast(1.0 / 1_024.0, 1), "3.5/h, 17m 4s to go");
    }
}
