//! A device is outside its safe state only while a live rule, an extension or a change by hand holds it there.

use super::step::Report;
use super::{Cause, Demand, Desired, Device, FOR_EVER_MS, Ground, Hold, Leftover};
use crate::history::EventKind;

impl Device {
    /// The safe state, if the device was last meant to be outside it. Call this when no demand or override decides.
    pub(super) fn end_of_lease(&self, demands: &[Demand]) -> Option<Desired> {
        let last = self.desired.as_ref()?;
        let is_by_rule = matches!(last.cause, Cause::Demand(_)) && self.confirmed_ms.is_some();
        self.return_to_safety().filter(|_| !(is_by_rule && is_kept(demands)))
    }

    /// The safe state, if the device is found outside it. Call this when nothing else decides.
    pub(super) fn stray(&self, demands: &[Demand], report: &Report) -> Option<Desired> {
        let safe = self.return_to_safety()?;
        let has_just_left = report.previous == Some(safe.position);
        let is_outside = report.position == Some(!safe.position);
        (is_outside && (has_just_left || !is_kept(demands))).then_some(safe)
    }

    fn return_to_safety(&self) -> Option<Desired> {
        self.safe.position().map(|position| Desired { position, cause: Cause::Ended })
    }

    /// Ends an override without an end outside the safe state, unless the rule that made it is still alive.
    pub(super) fn end_orphaned_hold(&mut self, is_rule_alive: bool) {
        let safe = self.safe.position();
        self.hold.take_if(|hold| {
            safe == Some(!hold.position) && hold.until_ms.is_none() && !is_rule_alive
        });
    }

    /// Whether the broker must send the safe command if this node fails.
    pub(super) fn needs_will(&self, report: &Report) -> bool {
        let is_outside = self.position().or(report.position).is_some_and(|it| self.is_safe(!it));
        is_outside && !self.hold.as_ref().is_some_and(Hold::is_for_ever)
    }

    /// Takes into account that the broker may have sent the safe command. Whatever still holds the device takes it
    /// out again: a person at once, and a rule after `gap_ms`.
    pub(super) fn interrupt(&mut self, gap_ms: u64, now_ms: u64) {
        let note = "The leader stopped or lost the broker, which then sends the safe command.";
        self.history.add(EventKind::Note, note, now_ms);
        if self.desired.is_none() {
            return self.aim(self.return_to_safety(), now_ms);
        }
        // Until the next command is confirmed, no report counts as a change by hand.
        self.confirmed_ms = None;
        let is_by_hand = self.hold.as_ref().is_some_and(|hold| hold.until_ms.is_some());
        self.resumes_ms = (gap_ms > 0 && !is_by_hand).then_some(now_ms + gap_ms);
        if let Some(hold) = &mut self.hold {
            hold.since_ms = self.resumes_ms.unwrap_or(now_ms);
        }
    }

    /// Whether the device waits for the end of its rules' gap.
    pub(super) fn is_in_gap(&self) -> bool {
        self.resumes_ms.is_some() && self.position().is_some_and(|it| self.is_safe(!it))
    }

    /// Converts a record from before leases. A device that nothing `can_take_out` of its safe state, like a valve that
    /// only leak rules shut, stays where it is until a person says otherwise.
    pub(super) fn migrate(&mut self, can_take_out: bool, report: &Report, now_ms: u64) {
        let Some(position) = report.position.or(self.position()).filter(|_| !self.has_leases)
        else {
            return;
        };
        self.has_leases = true;
        let is_meant_to_end = self.position() == Some(!position)
            || matches!(self.leftover, Some(Leftover::Running(_)))
            || self.hold.as_ref().is_some_and(|hold| hold.switches_back);
        if !self.is_safe(!position) || can_take_out || is_meant_to_end {
            return;
        }
        let cause = self.hold.take().map_or(Cause::Outside, |hold| hold.cause);
        self.desired = Some(Desired { position, cause: cause.clone() });
        self.confirmed_ms = Some(0);
        self.hold = Some(Hold {
            position,
            cause,
            since_ms: now_ms,
            until_ms: Some(FOR_EVER_MS),
            is_timed: true,
            switches_back: false,
            overrules: None,
        });
        let note = format!("The upgrade keeps it {position} until somebody says otherwise.");
        self.history.add(EventKind::Note, note, now_ms);
    }
}

/// Whether a live rule would have the device outside its safe state, although it may not take it there now.
fn is_kept(demands: &[Demand]) -> bool {
    demands.iter().any(|demand| matches!(demand.ground, Ground::Waiting | Ground::Unverified))
}
