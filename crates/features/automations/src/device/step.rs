//! One step of the device reconciliation loop, independent of the realm and clock.

use super::decide::{contradiction, decide, veto};
use super::{
    Cause, Demand, Desired, Device, FOR_EVER_MS, Fault, Ground, Hold, Leftover, Period, Position,
    Span, words,
};
use crate::history::EventKind;

const MINUTE_MS: u64 = 60_000;
const HOUR_MS: u64 = 60 * MINUTE_MS;
/// How long reported and desired state may differ before a fault is raised.
const MISMATCH_TIMEOUT_MS: u64 = 6_000;
/// Like [`MISMATCH_TIMEOUT_MS`], but for a device that reports it is moving.
const TRAVEL_MS: u64 = 2 * MINUTE_MS;
/// A change this soon after a device came online is its start-up state.
pub(super) const START_UP_US: u64 = 10_000_000;
/// A command reverted within this time is attributed to the device, not a person.
const SELF_REVERT_MS: u64 = 1_500;
/// Expiry for undelivered commands, so a door cannot open long after the user gave up.
const DELIVERY_MS: u64 = MINUTE_MS;
/// After this many corrections in an hour, each further one waits [`RELAPSE_PAUSE_MS`].
const RELAPSES_MAX: usize = 4;
const RELAPSE_PAUSE_MS: u64 = 15 * MINUTE_MS;
/// Rules that switch this often within [`SWITCHINGS_MS`] are ignored for an hour.
const SWITCHINGS_MAX: usize = 20;
const SWITCHINGS_MS: u64 = 2 * MINUTE_MS;

/// A device's reported state.
#[derive(Clone, Debug, Default)]
pub(crate) struct Report {
    /// None if it is offline, moving, or has never reported.
    pub(super) position: Option<Position>,
    pub(super) is_offline: bool,
    pub(super) is_moving: bool,
    /// Whether the change could be manual: the reading is fresh and not from device startup.
    pub(super) may_be_by_hand: bool,
    /// The last position that was known before this step.
    pub(super) previous: Option<Position>,
    /// Positions reported since the last step. `None` means moving.
    pub(super) passed: Vec<Option<Position>>,
    /// When the device or node last reconnected.
    pub(super) returned_us: u64,
}

/// This leader's progress towards the desired state.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Progress {
    /// Whether the broker accepted the command.
    pub(super) is_sent: bool,
    /// Whether the command is waiting for confirmation that sensor messages are arriving.
    pub(super) is_held_back: bool,
    /// How long the desired state has been unconfirmed.
    pub(super) differs_ms: u64,
    /// Whether the override comes from a single moment of a rule that still runs.
    pub(super) is_rule_alive: bool,
}

impl Device {
    /// Runs one reconciliation step. An idle step leaves the record unchanged, avoiding a write.
    pub(super) fn step(
        &mut self,
        demands: &[Demand],
        report: &Report,
        progress: Progress,
        now_ms: u64,
    ) {
        self.relapses_ms.retain(|ms| now_ms.abs_diff(*ms) < HOUR_MS);
        self.rests_until_ms.take_if(|until_ms| !(now_ms + 1..=now_ms + HOUR_MS).contains(until_ms));
        self.resumes_ms.take_if(|resumes_ms| now_ms >= *resumes_ms);
        self.take_report(demands, report, progress, now_ms);
        self.end_orphaned_hold(progress.is_rule_alive);
        self.review_hold(demands, now_ms);
        let before = self.position();
        let desired = self.choose(demands).or_else(|| self.stray(demands, report));
        self.leftover = self.leftover_after(desired.as_ref(), demands, report);
        self.aim(desired, now_ms);
        let progress = if self.position() == before { progress } else { Progress::default() };
        let fault = self.find_fault(demands, report, progress, now_ms);
        if let Some(fault) = fault.filter(|_| fault != self.fault) {
            self.history.add(
                EventKind::Failed,
                format!("It {}.", words::of_fault(fault).title),
                now_ms,
            );
        }
        self.fault = fault;
    }

    pub(crate) fn position(&self) -> Option<Position> {
        self.desired.as_ref().map(|desired| desired.position)
    }

    /// The command to send, if one is due.
    pub(super) fn owed(&self, now_ms: u64) -> Option<Position> {
        let is_pausing = self.is_fighting()
            && self.relapses_ms.last().is_some_and(|ms| now_ms < ms + RELAPSE_PAUSE_MS);
        self.position().filter(|_| self.confirmed_ms.is_none() && !is_pausing && !self.is_in_gap())
    }

    /// Starts an override for `period`, or for the default duration.
    pub(super) fn begin_hold(
        &mut self,
        wanted: Desired,
        period: Option<Period>,
        demands: &[Demand],
        now_ms: u64,
    ) {
        let Desired { position, cause } = wanted.clone();
        let earlier = self.hold.as_ref();
        let is_repeat = earlier.is_some_and(|it| it.position == position && it.is_for_ever());
        if is_repeat && period.is_none() {
            return;
        }
        let is_by_hand = !matches!(cause, Cause::Moment(_) | Cause::Ended);
        let until_ms = match period {
            Some(Period::Timed { seconds, .. }) => Some(now_ms + seconds * 1_000),
            Some(Period::ForEver) => Some(FOR_EVER_MS),
            None => is_by_hand.then_some(now_ms + self.by_hand_seconds * 1_000),
        };
        let switches_back = match (period, earlier) {
            (None | Some(Period::ForEver), _) => false,
            (_, Some(earlier)) if earlier.position == position && earlier.switches_back => true,
            (Some(Period::Timed { is_change, .. }), _) if self.safe.position().is_none() => {
                is_change
            }
            // A device leaves its safe state again only if a person has said that it should stay outside.
            (_, earlier) => {
                self.is_safe(position)
                    && earlier.is_some_and(|it| it.position != position && it.is_for_ever())
            }
        };
        if is_by_hand && self.position() == Some(position) {
            let note = format!("It stays {position}, because {}.", words::reason(&wanted));
            self.history.add(EventKind::Note, note, now_ms);
        }
        let overrules = self.of_rules(demands);
        self.hold = Some(Hold {
            position,
            cause,
            since_ms: now_ms,
            until_ms,
            is_timed: period.is_some(),
            switches_back,
            overrules,
        });
        self.aim(self.choose(demands), now_ms);
    }

    /// Returns the device to automatic control, clearing faults and cooldowns.
    pub(super) fn release(&mut self, demands: &[Demand], now_ms: u64) {
        if let Some(hold) = self.hold.take() {
            self.switch_back(&hold, demands, now_ms);
        }
        self.rests_until_ms = None;
        self.fault = None;
        self.leftover = None;
        self.relapses_ms.clear();
        self.switchings_ms.clear();
        self.aim(self.choose(demands), now_ms);
    }

    /// Predicts what the next step will choose instead of `wanted`, if anything.
    pub(super) fn overruling(
        &self,
        wanted: Position,
        demands: &[Demand],
        now_ms: u64,
    ) -> Option<Desired> {
        let mut next = self.clone();
        next.review_hold(demands, now_ms);
        next.choose(demands).filter(|desired| desired.position != wanted)
    }

    pub(super) fn is_safe(&self, position: Position) -> bool {
        self.safe.position() == Some(position)
    }

    pub(super) fn is_fighting(&self) -> bool {
        self.relapses_ms.len() > RELAPSES_MAX
            && self.confirmed_ms.is_none()
            && self.desired.is_some()
    }

    fn of_rules(&self, demands: &[Demand]) -> Option<Position> {
        decide(self.safe.position(), demands, None).map(|desired| desired.position)
    }

    fn take_report(
        &mut self,
        demands: &[Demand],
        report: &Report,
        progress: Progress,
        now_ms: u64,
    ) {
        let has_returned =
            std::mem::replace(&mut self.returned_us, report.returned_us) != report.returned_us;
        let Some(wanted) = self.position() else {
            // A rule that gets its first value later must not reopen a valve that somebody has just shut.
            let changed = report.position.filter(|now| report.previous == Some(!*now));
            let is_guarded = self.safe.position().is_some();
            if let Some(position) = changed.filter(|_| is_guarded && report.may_be_by_hand) {
                self.accept(Desired { position, cause: Cause::Outside }, demands, now_ms);
            }
            return;
        };
        let has_followed = report.position == Some(wanted)
            || report.passed.iter().any(|position| *position != Some(!wanted));
        if progress.is_sent && has_followed {
            self.confirmed_ms.get_or_insert(now_ms);
        }
        let Some(confirmed_ms) = self.confirmed_ms else { return };
        let (cause, span) = match now_ms < confirmed_ms + SELF_REVERT_MS {
            true => (Cause::Itself, Span::Unlimited),
            false => (Cause::Outside, Span::Limited),
        };
        if report.position != Some(!wanted) {
            // Resend after a reconnect, as a change may have been missed. Only resend overrides that select the safe
            // state.
            if has_returned && (self.is_safe(wanted) || self.hold.is_none()) {
                self.confirmed_ms = None;
            }
        } else if veto(self.safe.position(), demands, span).is_some() && self.is_safe(wanted) {
            self.correct(wanted, now_ms);
        } else if report.may_be_by_hand {
            self.accept(Desired { position: !wanted, cause }, demands, now_ms);
        } else {
            // A device restart cancels an override, unless it selects the safe state.
            let is_safe = self.is_safe(wanted);
            self.hold.take_if(|_| !is_safe);
            self.correct(wanted, now_ms);
        }
    }

    /// Adopts an uncommanded change as an override.
    fn accept(&mut self, change: Desired, demands: &[Demand], now_ms: u64) {
        let position = change.position;
        self.begin_hold(change, None, demands, now_ms);
        // No command was sent, so use time 0 to keep the next change outside `SELF_REVERT_MS`.
        self.confirmed_ms = (self.position() == Some(position)).then_some(0);
    }

    fn correct(&mut self, wanted: Position, now_ms: u64) {
        self.confirmed_ms = None;
        self.relapses_ms.push(now_ms);
        self.history.add(
            EventKind::Note,
            format!("It reported that it is {}, although it should be {wanted}.", !wanted),
            now_ms,
        );
    }

    fn review_hold(&mut self, demands: &[Demand], now_ms: u64) {
        let Some(hold) = self.hold.clone() else { return };
        let of_rules = self.of_rules(demands);
        let is_expired = hold.until_ms.is_some_and(|until_ms| now_ms >= until_ms);
        let is_by_hand = hold.until_ms.is_some();
        let has_ended = if is_by_hand && self.is_safe(hold.position) {
            // Someone who physically shut a valve was never shown an expiry time, and may be working on the pipe.
            let was_told = matches!(hold.cause, Cause::Person(_));
            is_expired && (was_told || demands.is_empty())
        } else {
            let is_vetoed = !self.is_safe(hold.position)
                && veto(self.safe.position(), demands, hold.span()).is_some();
            let is_undelivered = !self.is_safe(hold.position)
                && self.confirmed_ms.is_none()
                && now_ms > hold.since_ms + DELIVERY_MS;
            if is_undelivered && !is_by_hand {
                self.leftover = Some(Leftover::Missed(hold.position));
            }
            let is_news = |it: &Demand| {
                it.ground == Ground::Trigger
                    && it.position != hold.position
                    && it.since_ms > hold.since_ms
            };
            let is_overtaken = !hold.is_timed
                && of_rules.is_some()
                && (of_rules != hold.overrules || demands.iter().any(is_news));
            is_expired || is_vetoed || is_undelivered || is_overtaken
        };
        self.hold = (!has_ended).then(|| Hold { overrules: of_rules, ..hold.clone() });
        if has_ended && is_by_hand && !is_expired {
            self.history.add(EventKind::Note, "The change by hand ended early.", now_ms);
        }
        if has_ended {
            self.switch_back(&hold, demands, now_ms);
        }
    }

    /// Reverts a timed override, unless the rules take over.
    fn switch_back(&mut self, hold: &Hold, demands: &[Demand], now_ms: u64) {
        let is_free = demands.is_empty()
            || (self.is_safe(!hold.position) && self.of_rules(demands).is_none());
        let was_followed = self.confirmed_ms.is_some() || self.is_safe(!hold.position);
        if hold.switches_back && is_free && was_followed {
            let back = Desired { position: !hold.position, cause: Cause::Ended };
            let period = self.is_safe(hold.position).then_some(Period::ForEver);
            self.begin_hold(back, period, demands, now_ms);
        }
    }

    fn choose(&self, demands: &[Demand]) -> Option<Desired> {
        let safe = self.safe.position();
        if self.rests_until_ms.is_some() && self.hold.is_none() {
            return safe.map(|position| Desired { position, cause: Cause::Restlessness });
        }
        // Latch the safe state: a valve shut for a leak stays shut once the floor dries, even across restarts.
        let left_safe =
            self.desired.clone().filter(|last| self.is_safe(last.position)).map(|last| match last
                .cause
            {
                Cause::Demand(automation) => Desired { cause: Cause::Moment(automation), ..last },
                Cause::Extension(name) => Desired { cause: Cause::Lapse(name), ..last },
                _ => last,
            });
        decide(safe, demands, self.hold.as_ref())
            .or(left_safe)
            .or_else(|| self.end_of_lease(demands))
    }

    fn leftover_after(
        &self,
        desired: Option<&Desired>,
        demands: &[Demand],
        report: &Report,
    ) -> Option<Leftover> {
        if let Some(Leftover::Missed(position)) = self.leftover {
            return (self.hold.is_none() && report.position != Some(position))
                .then_some(Leftover::Missed(position));
        }
        let safe = desired.and(self.safe.position())?;
        let is_only_caution =
            self.hold.is_none() && demands.iter().all(|demand| demand.ground == Ground::Caution);
        let stops_now = !demands.is_empty() && report.position == Some(!safe);
        (is_only_caution && (stops_now || self.leftover == Some(Leftover::Stopped)))
            .then_some(Leftover::Stopped)
    }

    pub(super) fn aim(&mut self, desired: Option<Desired>, now_ms: u64) {
        if let Some(new) = desired.as_ref().filter(|new| Some(new.position) != self.position()) {
            self.confirmed_ms = None;
            let kind = if new.position.is_on() { EventKind::On } else { EventKind::Off };
            self.history.add(kind, words::event(new), now_ms);
            if matches!(new.cause, Cause::Demand(_)) {
                self.count_switching(now_ms);
            }
            // The first command for a new demand skips the correction backoff.
            self.relapses_ms.truncate(RELAPSES_MAX);
        }
        self.desired = desired;
    }

    pub(super) fn count_switching(&mut self, now_ms: u64) {
        self.switchings_ms.retain(|ms| now_ms.abs_diff(*ms) < SWITCHINGS_MS);
        self.switchings_ms.push(now_ms);
        if self.switchings_ms.len() >= SWITCHINGS_MAX {
            self.rests_until_ms = Some(now_ms + HOUR_MS);
        }
    }

    fn find_fault(
        &self,
        demands: &[Demand],
        report: &Report,
        progress: Progress,
        now_ms: u64,
    ) -> Option<Fault> {
        let safe = self.safe.position();
        let is_opposed =
            |hold: &&Hold| demands.iter().any(|demand| demand.position != hold.position);
        let opposed = self.hold.as_ref().filter(is_opposed);
        let is_unverified = demands.iter().any(|demand| demand.ground == Ground::Unverified);
        let is_fighting = self.is_fighting() && report.position != self.position();
        if is_fighting || opposed.is_some_and(|hold| hold.cause == Cause::Itself) {
            Some(Fault::FightsBack)
        } else if let Some(fault) = self.difference(report, progress) {
            Some(fault)
        } else if self.rests_until_ms.is_some() {
            Some(Fault::Restless)
        } else if contradiction(safe, demands).is_some() {
            Some(Fault::Contradiction)
        } else if opposed
            .is_some_and(|hold| hold.until_ms.is_some_and(|until_ms| now_ms >= until_ms))
        {
            Some(Fault::LeftByHand)
        } else if demands.is_empty() && self.leftover == Some(Leftover::Stopped) {
            Some(Fault::StillStopped)
        } else if matches!(self.leftover, Some(Leftover::Missed(_))) {
            Some(Fault::Missed)
        } else {
            let is_stuck =
                report.position == safe && decide(safe, demands, self.hold.as_ref()).is_none();
            (is_unverified && is_stuck).then_some(Fault::Unverified)
        }
    }

    fn difference(&self, report: &Report, progress: Progress) -> Option<Fault> {
        self.position().filter(|wanted| report.position != Some(*wanted))?;
        // Keep an existing fault, even though a new leader restarts the timer.
        let was_reported =
            matches!(self.fault, Some(Fault::Offline | Fault::Unheard | Fault::Unconfirmed));
        if !was_reported
            && progress.differs_ms < if report.is_moving { TRAVEL_MS } else { MISMATCH_TIMEOUT_MS }
        {
            return None;
        }
        if report.is_offline {
            // Being offline is not always a fault: lamps get switched off at the wall.
            return (self.safe.position().is_some() || self.confirmed_ms.is_none())
                .then_some(Fault::Offline);
        }
        Some(if progress.is_held_back { Fault::Unheard } else { Fault::Unconfirmed })
    }
}
