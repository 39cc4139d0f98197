//! The house as an observer shows it: the words of a member, and how fresh they are.

use super::{House, Need, Reads, State};
use crate::observer::ObserverProgress;
use althing_protocol::{Error, Kind};
use std::time::Duration;

/// A voter is asked every second, and a node that is there sends something every five.
const QUIET: Duration = Duration::from_secs(15);

/// How an observer stands to the realm.
pub(crate) struct ReadAlong {
    /// The last entry that ran here.
    pub(crate) index: u64,
    pub(crate) standing: ObserverProgress,
    /// The node that is read from.
    pub(crate) source: Option<String>,
    /// Why none is.
    pub(crate) trouble: Option<Error>,
}

impl House {
    /// The house of a machine that reads along.
    pub(crate) fn read_along(mut self, along: &ReadAlong) -> Self {
        let ReadAlong { index, standing, source, .. } = along;
        (self.member, self.index) = (0, *index);
        let vouched_to = standing.vouched_to;
        self.reads = Some(Reads { from: source.clone(), read_to: *index, vouched_to });
        for machine in &mut self.machines {
            machine.here = false;
        }
        if standing.silent.is_none_or(|silent| silent > QUIET) || !standing.is_connected {
            return self.without_news(along);
        }
        let from = source.as_ref().map_or_else(String::new, |source| format!(" from {source}"));
        self.rest = format!("{} This machine only reads along{from}.", self.rest);
        self
    }

    /// The last words of a machine may no longer hold.
    fn without_news(mut self, along: &ReadAlong) -> Self {
        (self.answering, self.spare) = (0, 0);
        for machine in &mut self.machines {
            (machine.leads, machine.state) = (false, State::Away);
            machine.says = "not heard from here".into();
        }
        self.needs = vec![along.need()];
        self.sentence = super::summary::sentence(1);
        self.rest = format!("This machine shows what it read last, up to entry {}.", along.index);
        self
    }
}

impl ReadAlong {
    fn need(&self) -> Need {
        let why = self.trouble.as_ref().map(|why| format!(" The last answer: {}", why.message));
        let reason = format!(
            "The voters vouch for what is here up to entry {}.{}",
            self.standing.vouched_to,
            why.unwrap_or_default()
        );
        let is_refused = self.trouble.as_ref().is_some_and(|why| why.kind == Kind::Denied);
        let (title, remedy, command) = match is_refused {
            true => (
                "The realm no longer lets this machine read",
                "Run the command on a member of the realm. Then run what it prints here, with the data directory \
                 that this machine has.",
                Some("althing invite --role observer".to_owned()),
            ),
            false => (
                "No machine of the realm answers",
                "Look whether the machines of the realm run, and whether this one reaches them.",
                None,
            ),
        };
        Need { command, ..Need::new("observed", title, reason, remedy) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_takes_another_remedy_than_silence() {
        let need = |trouble: Error| {
            let standing = ObserverProgress { vouched_to: 7, silent: None, is_connected: false };
            ReadAlong { index: 9, standing, source: None, trouble: Some(trouble) }.need()
        };
        assert_eq!(need(Error::unavailable("gone")).command, None);
        let refused = need(Error::denied("token: was revoked"));
        assert!(
            refused.command.is_some() && refused.reason.ends_with("was revoked"),
            "{refused:?}"
        );
    }
}
