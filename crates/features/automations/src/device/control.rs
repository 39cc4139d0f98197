//! The leader's device loop: reconciles each device and sends pending commands.

use super::step::{Progress, Report, START_UP_US};
use super::wills::Wills;
use super::{Cause, Device, Hold, Position};
use crate::sensor::Scene;
use crate::wiring::{House, series_of};
use crate::{Automations, acting};
use althing_mqtt::{Command, MOVING};
use althing_protocol::{Backoff, Result};
use althing_readings::Reading;
use althing_realm::{Freshness, now_us};
use futures::FutureExt as _;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

const RESEND_BACKOFF: Backoff = Backoff::new(Duration::from_secs(3), Duration::from_secs(30));
/// Delay after a failed publish, and between marker messages.
const RETRY: Duration = Duration::from_secs(1);
const LATE_REPORT: Duration = Duration::from_secs(30);

/// Device control state for one term as leader.
pub(crate) struct Controller {
    /// Reconciliation progress, by `DEVICE/NAME`.
    efforts: BTreeMap<String, Reconciliation>,
    /// Timestamp of each device's last processed report.
    pub(crate) seen_us: BTreeMap<String, u64>,
    /// The last position that each device has reported.
    positions: BTreeMap<String, Position>,
    last_marker: u64,
    marking: Option<Sending>,
    wills: Wills,
}

/// What one poll knows about one device.
struct Turn<'a> {
    automations: &'a Arc<Automations>,
    house: &'a House,
    switch: &'a str,
    command: &'a Command,
    report: Report,
    now_ms: u64,
}

/// Progress in driving a device to its desired state.
struct Reconciliation {
    position: Position,
    differs_since: Option<Instant>,
    is_sent: bool,
    sending: Option<Sending>,
    next_try: Instant,
    backoff: Backoff,
    /// The marker message, or any later one, that must return from the broker before the command is sent.
    awaited_marker: Option<u64>,
    /// Until this time, an earlier opposite command may still take effect, so old reports do not count as confirmation.
    overtakes_until: Option<Instant>,
}

/// An in-flight MQTT publish.
struct Sending {
    begun: Instant,
    /// Resolves to whether the broker accepted the message.
    task: AbortOnDropHandle<bool>,
}

/// Device reports and the last marker message, read at the same log index as the rules' inputs.
pub(crate) struct Reports {
    by_switch: BTreeMap<String, Report>,
    seen_us: BTreeMap<String, u64>,
    marker: Option<u64>,
}

/// Converts a reading to a position. Returns `None` if the switch is moving or has no value.
pub(super) fn position_of(reading: &Reading) -> Option<Position> {
    reading.value.filter(|value| *value != MOVING).map(|value| Position::from(value != 0.0))
}

impl Reports {
    /// Reads the latest report of each device. Blocking.
    pub(crate) fn read(scene: &Scene<'_>, seen_us: &BTreeMap<String, u64>) -> Result<Self> {
        let Scene { view, wiring, reception, .. } = scene;
        let mut reports = Self {
            by_switch: BTreeMap::new(),
            seen_us: BTreeMap::new(),
            marker: reception.marker(),
        };
        for switch in wiring.devices.keys() {
            // Skip invalid names, which anyone with a grant could have written.
            let Ok(series) = series_of(switch).parse() else { continue };
            let online_us = reception.returned_us(switch);
            let mut report = Report {
                returned_us: online_us.max(reception.connected_us()),
                ..Report::default()
            };
            if let Some(reading) = althing_readings::reading(view, &series)? {
                if let Some(&seen_us) =
                    seen_us.get(switch).filter(|seen_us| **seen_us < reading.time_us)
                {
                    report.passed =
                        reading.values_since(view, seen_us)?.iter().map(position_of).collect();
                }
                report.position = position_of(&reading);
                report.is_offline = reading.offline;
                report.is_moving = reading.value == Some(MOVING);
                // A state change also shows that the device has finished starting up.
                let has_started = reading.time_us > online_us + START_UP_US
                    || reading
                        .values_since(view, online_us)?
                        .iter()
                        .any(|earlier| earlier.value != reading.value);
                report.may_be_by_hand = !reading.undated && has_started;
                reports.seen_us.insert(switch.clone(), reading.time_us);
            }
            reports.by_switch.insert(switch.clone(), report);
        }
        Ok(reports)
    }
}

impl Controller {
    /// Takes over `devices` from the previous leader.
    pub(crate) fn new(devices: &BTreeMap<String, Device>) -> Self {
        let inherited =
            devices.iter().filter(|(_, it)| it.has_leases).map(|(name, _)| name.clone());
        // Marker numbers must not collide with those of earlier leaders.
        Self {
            efforts: BTreeMap::new(),
            seen_us: BTreeMap::new(),
            positions: BTreeMap::new(),
            last_marker: now_us(),
            marking: None,
            wills: Wills::new(inherited.collect()),
        }
    }

    /// Whether to poll early because a command has just started waiting for its will or its marker message.
    pub(crate) fn is_eager(&self) -> bool {
        self.efforts.iter().any(|(switch, it)| {
            let is_waiting = it.awaited_marker.is_some() || self.wills.is_under_way(switch);
            is_waiting && it.next_try.elapsed() < RETRY
        })
    }

    pub(crate) async fn poll(
        &mut self,
        automations: &Arc<Automations>,
        house: &House,
        reports: Reports,
        now_ms: u64,
    ) -> Result<()> {
        let is_controlled = |switch: &str| {
            reports.by_switch.contains_key(switch) && house.command_of(switch).is_some()
        };
        self.efforts.retain(|switch, _| is_controlled(switch));
        self.positions.retain(|switch, _| is_controlled(switch));
        self.wills.retain(is_controlled);
        self.wills.collect();
        self.seen_us = reports.seen_us;
        // A write that fails for one device must not hold up the others.
        let mut result = Ok(());
        for (switch, mut report) in reports.by_switch {
            report.previous =
                report.position.and_then(|now| self.positions.insert(switch.clone(), now));
            let Some((old, command)) =
                house.wiring.devices.get(&switch).zip(house.command_of(&switch))
            else {
                continue;
            };
            let turn = Turn { automations, house, switch: &switch, command, report, now_ms };
            let decided = self.decide(&turn, old).await;
            let device = decided.as_ref().ok().and_then(Option::as_ref);
            self.mind_will(&turn, device.unwrap_or(old)).await;
            if let Some(new) = device {
                self.command(&turn, old, new, reports.marker);
            }
            result = result.and(decided.map(drop));
        }
        self.send_marker(automations);
        result
    }

    /// Runs one step, and returns the stored result. `None` if somebody has changed the record in the meantime.
    async fn decide(&mut self, turn: &Turn<'_>, old: &Device) -> Result<Option<Device>> {
        let Turn { automations, house, switch, ref report, now_ms, .. } = *turn;
        let mut effort = Reconciliation::towards(old, self.efforts.remove(switch), now_ms);
        let mut new = old.clone();
        new.migrate(turn.can_take_out(old), report, now_ms);
        if self.wills.published.contains(switch) && new.needs_will(report) {
            new.interrupt(turn.gap_ms(), now_ms);
            effort = new.position().map(Reconciliation::after_will);
        }
        let mut progress =
            effort.as_mut().map(|effort| effort.progress(report)).unwrap_or_default();
        progress.is_held_back |= new.needs_will(report) && !self.wills.is_left(switch);
        progress.is_rule_alive = turn.is_rule_alive(old);
        self.efforts.extend(effort.map(|effort| (switch.to_owned(), effort)));
        new.step(&house.demands(automations, switch, now_ms), report, progress, now_ms);
        new.suspend_stale(house.wiring.extensions_of(switch));
        new.forget_lapsed(house.wiring.extensions_of(switch));
        if !automations.devices.swap(switch, old, &new).await? {
            return Ok(None);
        }
        self.wills.published.remove(switch);
        Ok(Some(new))
    }

    async fn mind_will(&mut self, turn: &Turn<'_>, device: &Device) {
        let Turn { automations, switch, command, ref report, .. } = *turn;
        let is_returning = self.wills.is_left(switch)
            && device.confirmed_ms.is_none()
            && device.position().is_some_and(|position| device.is_safe(position));
        match device.safe.position().filter(|_| is_returning || device.needs_will(report)) {
            Some(safe) => self.wills.renew(automations, switch, command, safe).await,
            None => self.wills.revoke(switch),
        }
    }

    /// Sends the device its command, if one is due.
    fn command(&mut self, turn: &Turn<'_>, old: &Device, new: &Device, marker: Option<u64>) {
        let Turn { automations, switch, command, ref report, now_ms, .. } = *turn;
        let last = self.efforts.remove(switch);
        let Some(mut effort) = Reconciliation::towards(new, last, now_ms) else { return };
        let position = effort.position;
        if new.confirmed_ms.is_some()
            || new.returned_us != old.returned_us
            || new.relapses_ms != old.relapses_ms
        {
            effort = Reconciliation {
                differs_since: effort.differs_since,
                overtakes_until: effort.overtakes_until.filter(|_| new.confirmed_ms.is_none()),
                ..Reconciliation::new(position)
            };
        }
        effort.differs_since.take_if(|_| new.is_in_gap());
        if new.owed(now_ms).is_some()
            && effort.is_due()
            && (self.wills.is_left(switch) || !new.needs_will(report))
            && self.may_send(new, &mut effort, marker)
        {
            let sent = send(Arc::clone(automations), switch.to_owned(), command.clone(), position);
            effort.sending = Some(Sending::begin(automations, sent));
        }
        self.efforts.insert(switch.to_owned(), effort);
    }

    /// Whether the command may be sent. After a restart or failover, a leak report could still be queued at the broker,
    /// so leaving the safe state requires that the rules still demand it after a marker message has made a round trip.
    fn may_send(&self, device: &Device, effort: &mut Reconciliation, marker: Option<u64>) -> bool {
        let Some(marker) = marker.filter(|_| device.safe.position() == Some(!effort.position))
        else {
            return true;
        };
        let awaited = *effort.awaited_marker.get_or_insert(self.last_marker + 1);
        effort.awaited_marker.take_if(|_| (awaited..=self.last_marker).contains(&marker)).is_some()
    }

    fn send_marker(&mut self, automations: &Arc<Automations>) {
        let Some(awaited) = self.efforts.values().filter_map(|effort| effort.awaited_marker).max()
        else {
            return;
        };
        let is_lost =
            |sending: &Sending| sending.task.is_finished() && sending.begun.elapsed() >= RETRY;
        if awaited > self.last_marker || self.marking.as_ref().is_none_or(is_lost) {
            self.last_marker += 1;
            let marker = self.last_marker;
            let mqtt = Arc::clone(&automations.mqtt);
            self.marking = Some(Sending::begin(automations, async move {
                mqtt.send_marker(marker).await.map(|()| true)
            }));
        }
    }
}

impl Turn<'_> {
    /// Whether any rule or extension, running or not, would take `device` out of its safe state.
    fn can_take_out(&self, device: &Device) -> bool {
        let rules = self.house.rules_of(self.switch);
        let of_rules = rules.flat_map(|it| [true, false].map(|on| it.position_of(self.switch, on)));
        let of_extensions = device.extensions.values().map(|demand| demand.position);
        of_rules.chain(of_extensions).flatten().any(|position| device.is_safe(!position))
    }

    /// Whether the override of `device` comes from a rule that would make it again.
    fn is_rule_alive(&self, device: &Device) -> bool {
        let Some(Hold { cause: Cause::Moment(name), position, .. }) = &device.hold else {
            return false;
        };
        self.house.rules.get(name).is_some_and(|it| {
            it.is_active()
                && it.position_of(self.switch, true) == Some(*position)
                && acting::denial(self.automations, it).is_none()
        })
    }

    fn gap_ms(&self) -> u64 {
        let running = self.house.rules_of(self.switch).filter(|it| it.is_active());
        running.map(|it| it.rule.gap_seconds * 1_000).max().unwrap_or(0)
    }
}

impl Reconciliation {
    fn new(position: Position) -> Self {
        let next_try = Instant::now();
        Self {
            position,
            differs_since: None,
            is_sent: false,
            sending: None,
            next_try,
            backoff: RESEND_BACKOFF,
            awaited_marker: None,
            overtakes_until: None,
        }
    }

    /// The device's report of the will may still be under way, so its earlier reports confirm nothing.
    fn after_will(position: Position) -> Self {
        Self { overtakes_until: Some(Instant::now() + LATE_REPORT), ..Self::new(position) }
    }

    /// Reuses `last`, unless the device's desired state has changed.
    fn towards(device: &Device, last: Option<Self>, now_ms: u64) -> Option<Self> {
        let position = device.position()?;
        let mut effort = Self::new(position);
        match last {
            Some(last) if last.position == position => return Some(last),
            Some(last) if last.is_sent || last.sending.is_some() => {
                effort.overtakes_until = Some(Instant::now() + LATE_REPORT)
            }
            _ => {}
        }
        // For a manual change, the node that handled the request has already sent the command.
        let just_by_hand = device
            .hold
            .as_ref()
            .filter(|it| matches!(it.cause, Cause::Person(_)) && now_ms < it.since_ms + 2_000);
        if just_by_hand.is_some_and(|hold| hold.position == position) {
            effort.is_sent = true;
            effort.next_try += effort.backoff.pause();
        }
        Some(effort)
    }

    fn is_due(&self) -> bool {
        self.sending.is_none() && Instant::now() >= self.next_try
    }

    fn progress(&mut self, report: &Report) -> Progress {
        if let Some(sending) = self.sending.take_if(|sending| sending.task.is_finished()) {
            let is_sent = matches!(sending.task.now_or_never(), Some(Ok(true)));
            self.is_sent |= is_sent;
            self.next_try = Instant::now() + if is_sent { self.backoff.pause() } else { RETRY };
        }
        self.overtakes_until.take_if(|until| {
            *until <= Instant::now() || report.passed.last() == Some(&Some(self.position))
        });
        let differs = report.position != Some(self.position);
        self.differs_since = differs.then(|| self.differs_since.unwrap_or_else(Instant::now));
        Progress {
            is_sent: self.is_sent && self.overtakes_until.is_none(),
            is_rule_alive: false,
            is_held_back: self.awaited_marker.is_some() && !self.is_sent,
            differs_ms: self.differs_since.map_or(0, |since| since.elapsed().as_millis() as u64),
        }
    }
}

impl Sending {
    fn begin(
        automations: &Automations,
        send: impl Future<Output = Result<bool>> + Send + 'static,
    ) -> Self {
        let task = automations.node.tracker().spawn(send.map(|sent| sent.unwrap_or(false)).boxed());
        Self { begun: Instant::now(), task: AbortOnDropHandle::new(task) }
    }
}

/// Publishes the command and returns whether it was sent.
async fn send(
    automations: Arc<Automations>,
    switch: String,
    command: Command,
    position: Position,
) -> Result<bool> {
    // With a stale read, a deposed leader could undo its successor's command.
    let device = automations.devices.get(&switch, Freshness::Linearizable).await?;
    if device.and_then(|device| device.position()) != Some(position)
        || !automations.node.realm.leads()
    {
        return Ok(false);
    }
    automations.mqtt.send(&command.topic, command.payload(position.is_on()), false).await?;
    Ok(true)
}
