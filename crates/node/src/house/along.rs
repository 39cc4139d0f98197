//! Cluster status on an observer: a member's report, plus its freshness.

use super::{House, Problem, Reads, State};
use althing_protocol::{Error, Kind};
use std::time::Duration;

/// Time without updates after which the status is stale. Voters are polled every second, and a live node sends a
/// message every five seconds.
const QUIET: Duration = Duration::from_secs(15);

/// An observer's progress and connection status.
pub(crate) struct ObserverStatus {
    /// Index of the last entry applied locally.
    pub(crate) index: u64,
    /// A majority of the voters has signed the chains up to this entry.
    pub(crate) vouched_to: u64,
    /// Time since the last message from any node, or `None` before the first.
    pub(crate) silent: Option<Duration>,
    /// The node that this observer replicates from.
    pub(crate) source: Option<String>,
    /// The error that left the observer without a source node.
    pub(crate) trouble: Option<Error>,
}

impl House {
    /// Adapts the cluster status for an observer.
    pub(crate) fn for_observer(mut self, along: &ObserverStatus) -> Self {
        let ObserverStatus { index, vouched_to, silent, ref source, .. } = *along;
        (self.member, self.index) = (0, index);
        self.reads = Some(Reads { from: source.clone(), read_to: index, vouched_to });
        for machine in &mut self.machines {
            machine.here = false;
        }
        let is_heard = silent.is_some_and(|silent| silent <= QUIET);
        let Some(source) = source.as_ref().filter(|_| is_heard) else {
            return self.mark_stale(along);
        };
        self.rest = format!("{} This machine is an observer, and reads from {source}.", self.rest);
        self
    }

    /// Marks all machines as offline, because their last status may be stale when updates stop.
    fn mark_stale(mut self, along: &ObserverStatus) -> Self {
        (self.answering, self.spare, self.may_fail) = (0, 0, 0);
        for machine in &mut self.machines {
            (machine.leads, machine.state, machine.without) = (false, State::Away, None);
            machine.says = "not heard from here".into();
        }
        self.room = None;
        (self.needs, self.warnings) = (vec![along.problem()], Vec::new());
        self.sentence = "One thing needs you.".into();
        self.rest = format!("This machine shows what it read last, up to entry {}.", along.index);
        self
    }
}

impl ObserverStatus {
    fn problem(&self) -> Problem {
        let why = self.trouble.as_ref().map(|why| format!(" The last answer: {}", why.message));
        let reason = format!(
            "The voters vouch for what is here up to entry {}.{}",
            self.vouched_to,
            why.unwrap_or_default()
        );
        if self.trouble.as_ref().is_some_and(|why| why.kind == Kind::Denied) {
            let title = "The realm no longer lets this machine read";
            let remedy = "Run the command on a member of the realm. Then run what it prints here, with the data \
                          directory that this machine has.";
            let problem = Problem::new("observed", title, reason, remedy);
            return problem.command("althing invite --role observer");
        }
        let remedy =
            "Check that the machines of the realm are running, and that this one can reach them.";
        Problem::new("observed", "No machine of the realm is responding", reason, remedy)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejection_and_timeout_have_different_remedies() {
        let problem = |trouble: Error| {
            let trouble = Some(trouble);
            ObserverStatus { index: 9, vouched_to: 7, silent: None, source: None, trouble }
                .problem()
        };
        assert_eq!(problem(Error::unavailable("gone")).command, None);
        let refused = problem(Error::denied("token: was revoked"));
        assert!(
            refused.command.is_some() && refused.reason.ends_with("was revoked"),
            "{refused:?}"
        );
    }
}
