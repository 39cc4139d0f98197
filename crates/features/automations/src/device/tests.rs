//! Simulates one device and its rules in one-second steps.

mod lease;

use super::extension::{ExtensionDemand, Resting};
use super::step::{Progress, Report};
use super::validity::Validity;
use super::{
    Assessed, Cause, Demand, Desired, Device, Fault, Ground, Period, Position, Position::*,
    SafeState, Source,
};

const HOUR: u64 = 3_600;

fn demand(name: &str, position: Position, ground: Ground) -> Demand {
    let series = Some(name.to_owned());
    Demand {
        source: Source::Automation(name.into()),
        position,
        ground,
        is_in_hours: None,
        is_measured: true,
        series,
        since_ms: 0,
    }
}

fn schedule(name: &str, is_in_hours: bool) -> Demand {
    let ground = if is_in_hours { Ground::Trigger } else { Ground::Rest };
    Demand {
        is_in_hours: Some(is_in_hours),
        is_measured: false,
        ..demand(name, is_in_hours.into(), ground)
    }
}

/// A device that follows each command within a second.
struct Bench {
    device: Device,
    demands: Vec<Demand>,
    report: Report,
    is_sent: bool,
    commands: usize,
    now_ms: u64,
}

impl Bench {
    fn new(safe: SafeState, demands: &[Demand]) -> Self {
        let mut bench = Self {
            device: Device::new(safe),
            demands: demands.into(),
            report: Report::default(),
            is_sent: false,
            commands: 0,
            now_ms: 0,
        };
        bench.after(10);
        bench
    }

    fn after(&mut self, seconds: u64) -> Option<Position> {
        for _ in 0..seconds {
            self.now_ms += 1_000;
            let progress = Progress { is_sent: self.is_sent, ..Progress::default() };
            self.device.step(&self.demands, &self.report, progress, self.now_ms);
            self.report.passed.clear();
            self.report.previous = self.report.position;
            let owed = self.device.owed(self.now_ms).filter(|_| !self.report.is_offline);
            self.is_sent = owed.is_some();
            if let Some(position) = owed {
                self.commands += 1;
                self.flip(position);
            }
        }
        self.report.position
    }

    fn flip(&mut self, position: Position) {
        self.report.position = Some(position);
        self.report.passed.push(Some(position));
        self.report.may_be_by_hand = true;
    }

    fn restart(&mut self, position: Position) {
        self.report =
            Report { position: Some(position), returned_us: self.now_ms, ..Report::default() };
    }

    fn by_hand(&mut self, position: Position, seconds: Option<u64>) {
        let is_change = self.report.position == Some(!position);
        self.hold(position, seconds.map(|seconds| Period::Timed { seconds, is_change }));
    }

    fn hold(&mut self, position: Position, period: Option<Period>) {
        if !self.report.is_offline {
            self.flip(position);
        }
        self.device.begin_hold(
            Desired { position, cause: Cause::Person("local".into()) },
            period,
            &self.demands,
            self.now_ms,
        );
    }
}

#[test]
fn safe_state_demand_overrides_rules_and_manual_changes() {
    for ground in [Ground::Caution, Ground::Trigger] {
        let mut bench = Bench::new(
            SafeState::Off,
            &[demand("heat", On, Ground::Trigger), demand("cut-out", Off, ground)],
        );
        assert_eq!(bench.after(1), Some(Off));
        bench.flip(On);
        assert_eq!(bench.after(3), Some(Off));
        assert_eq!(bench.device.fault, None);
    }
}

#[test]
fn inactive_schedule_yields_to_schedules_but_blocks_unscheduled_rules() {
    let outcome = |other| Bench::new(SafeState::Off, &[schedule("morning", false), other]).after(1);
    assert_eq!(outcome(schedule("evening", true)), Some(On));
    assert_eq!(outcome(demand("heat", On, Ground::Trigger)), Some(Off));
}

#[test]
fn manual_override_expires_and_a_restart_does_not_create_one() {
    let mut bench = Bench::new(SafeState::Off, &[schedule("watering", false)]);
    bench.flip(On);
    assert_eq!(bench.after(HOUR - 5), Some(On));
    assert_eq!(bench.after(10), Some(Off));
    bench.restart(On);
    assert_eq!(bench.after(2), Some(Off));

    let mut bench = Bench::new(SafeState::Off, &[]);
    bench.by_hand(On, Some(60));
    assert_eq!(bench.after(55), Some(On));
    assert_eq!(bench.after(10), Some(Off));
}

#[test]
fn physically_closed_valve_is_not_reopened_by_a_timeout() {
    let mut bench = Bench::new(SafeState::Off, &[demand("leak", On, Ground::Rest)]);
    bench.flip(Off);
    assert_eq!(bench.after(2 * HOUR), Some(Off));
    for position in [Off, On] {
        bench.demands[0].position = position;
        assert_eq!(bench.after(5), Some(Off), "after a spill");
    }
    assert_eq!(bench.device.fault, Some(Fault::LeftByHand));
    bench.device.release(&bench.demands, bench.now_ms);
    assert_eq!(bench.after(2), Some(On));
}

#[test]
fn valve_closed_by_a_leak_needs_manual_reopening() {
    let mut bench = Bench::new(SafeState::Off, &[demand("leak", Off, Ground::Trigger)]);
    bench.demands.clear();
    bench.restart(On);
    assert_eq!(bench.after(10), Some(Off));
    bench.hold(On, Some(Period::ForEver));
    assert_eq!(bench.after(2 * HOUR), Some(On));
}

#[test]
fn device_that_keeps_reverting_is_reported_and_rate_limited() {
    for (safe, wanted) in [(SafeState::Off, Off), (SafeState::Off, On), (SafeState::None, On)] {
        let mut bench = Bench::new(safe, &[]);
        bench.demands.push(demand("rule", wanted, Ground::Trigger));
        for _ in 0..HOUR / 2 {
            bench.flip(!wanted);
            bench.after(1);
        }
        assert!(bench.commands <= 7, "{} commands", bench.commands);
        assert_eq!(bench.device.fault, Some(Fault::FightsBack));
    }
}

#[test]
fn contradicting_rules_are_reported_and_switch_once() {
    let newer = Demand { since_ms: 1, ..demand("away", Off, Ground::Trigger) };
    let mut bench = Bench::new(SafeState::None, &[newer, demand("dusk", On, Ground::Trigger)]);
    assert_eq!(bench.after(HOUR), Some(Off));
    assert_eq!((bench.commands, bench.device.fault), (1, Some(Fault::Contradiction)));
}

#[test]
fn oscillating_rule_is_suspended_in_the_safe_state() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    for _ in 0..HOUR / 4 {
        bench.demands = vec![demand("loop", !bench.after(2).unwrap_or(Off), Ground::Trigger)];
    }
    assert!(bench.commands <= 21);
    assert_eq!((bench.after(1), bench.device.fault), (Some(Off), Some(Fault::Restless)));
}

#[test]
fn newly_triggered_rule_cancels_a_manual_override() {
    let mut bench = Bench::new(SafeState::None, &[demand("motion", Off, Ground::Rest)]);
    bench.flip(On);
    assert_eq!(bench.after(10), Some(On));
    bench.demands.push(Demand { since_ms: bench.now_ms, ..demand("away", Off, Ground::Trigger) });
    assert_eq!(bench.after(2), Some(Off));
}

#[test]
fn fail_safe_shutoff_is_reported_until_the_user_acts() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    bench.flip(On);
    bench.demands.push(demand("leak", Off, Ground::Caution));
    bench.after(5);
    bench.demands.clear();
    assert_eq!((bench.after(5), bench.device.fault), (Some(Off), Some(Fault::StillStopped)));
    bench.by_hand(On, None);
    assert_eq!((bench.after(5), bench.device.fault), (Some(On), None));
}

#[test]
fn valve_closed_before_the_first_reading_stays_closed() {
    let mut bench = Bench::new(SafeState::Off, &[demand("leak", On, Ground::Unverified)]);
    for position in [On, Off] {
        bench.flip(position);
        bench.after(5);
    }
    bench.demands[0].ground = Ground::Rest;
    assert_eq!(bench.after(5), Some(Off));
}

#[test]
fn timed_override_only_restores_the_previous_position() {
    for before in [On, Off] {
        let mut bench = Bench::new(SafeState::Off, &[]);
        bench.hold(before, Some(Period::ForEver));
        bench.after(5);
        bench.by_hand(Off, Some(60));
        assert_eq!(bench.after(70), Some(before));
    }
}

#[test]
fn a_lock_that_was_offline_does_not_unlock_when_it_returns() {
    let mut bench = Bench::new(SafeState::None, &[]);
    bench.report = Report { position: Some(Off), is_offline: true, ..Report::default() };
    bench.by_hand(On, Some(8 * HOUR));
    bench.after(70);
    assert_eq!(bench.device.position(), None);

    bench.report.position = None;
    bench.device.begin_hold(
        Desired { position: Off, cause: Cause::Moment("morning".into()) },
        None,
        &[],
        bench.now_ms,
    );
    bench.after(HOUR);
    bench.restart(On);
    assert_eq!((bench.after(5), bench.device.fault), (Some(On), Some(Fault::Missed)));
}

#[test]
fn a_schedule_waits_for_the_first_fresh_value_of_a_thermostat() {
    let mut bench = Bench::new(
        SafeState::Off,
        &[schedule("morning", true), demand("heat", On, Ground::Unverified)],
    );
    bench.restart(Off);
    assert_eq!((bench.after(5), bench.device.fault), (Some(Off), Some(Fault::Unverified)));
}

fn stored(position: Position, now_ms: u64) -> ExtensionDemand {
    let command = serde_json::json!({"topic": "set", "on": "ON", "off": "OFF"});
    ExtensionDemand {
        position: Some(position),
        based_on: ["a/b/c".to_owned()].into(),
        since_ms: now_ms,
        renewed_ms: now_ms,
        until_ms: now_ms + 900_000,
        needs_renewal: false,
        epoch: althing_extensions::Epoch::default(),
        key: String::new(),
        command: serde_json::from_value(command).unwrap(),
    }
}

/// The effect of an extension that has demanded heat.
fn thermostat(validity: Validity) -> Demand {
    let assessed = Assessed {
        switch: "p/p".into(),
        extension: "thermostat".into(),
        stored: stored(On, 0),
        until_ms: Some(900_000),
        validity,
    };
    assessed.demand(Some(Off)).unwrap()
}

#[test]
fn every_end_of_an_extensions_demand_leads_to_the_safe_state() {
    use Validity::*;
    for validity in [Withdrawn, Stopped, Expired, Interrupted, Failing, Stale, Suspended] {
        let mut bench = Bench::new(SafeState::Off, &[thermostat(Valid)]);
        assert_eq!(bench.after(1), Some(On));
        bench.demands = vec![thermostat(validity)];
        assert_eq!(bench.after(1), Some(Off), "{validity:?}");
    }
}

#[test]
fn a_late_thermostat_blocks_a_schedule_but_a_removed_one_does_not() {
    let outcome = |validity| {
        Bench::new(SafeState::Off, &[thermostat(validity), schedule("morning", true)]).after(1)
    };
    assert_eq!(outcome(Validity::Expired), Some(Off));
    assert_eq!(outcome(Validity::Stopped), Some(On));
}

#[test]
fn a_demand_for_the_safe_state_beats_a_rule_until_it_is_withdrawn_or_stopped() {
    use Validity::*;
    let outcome = |validity| {
        let stored = ExtensionDemand { based_on: [].into(), ..stored(Off, 0) };
        let leak = Assessed {
            switch: "p/p".into(),
            extension: "leak".into(),
            stored,
            until_ms: None,
            validity,
        };
        let demands = [leak.demand(Some(Off)).unwrap(), demand("water", On, Ground::Trigger)];
        Bench::new(SafeState::Off, &demands).after(1)
    };
    assert_eq!([Valid, Interrupted, Failing].map(outcome), [Some(Off); 3]);
    assert_eq!([Withdrawn, Stopped].map(outcome), [Some(On); 2]);
}

#[test]
fn renewals_are_not_limited_but_changes_are_except_to_the_safe_state() {
    let mut device = Device::new(SafeState::Off);
    for second in 0..=100 {
        device.take_demand("a", stored(On, second * 1_000)).unwrap();
    }
    assert_eq!(device.extensions["a"].until_ms, 1_000_000);
    let mut take = |position| device.take_demand("a", stored(position, 100_000));
    for _ in 0..9 {
        take(Off).and(take(On)).unwrap();
    }
    assert_eq!([Off, On, Off].map(take), [Ok(()), Err(Resting), Ok(())]);
}

#[test]
fn neighbouring_topics_count_as_commands() {
    use super::by_hand::may_command;
    assert!(may_command("cmnd/plug/POWER", "cmnd/plug/Backlog"));
    assert!(may_command("plug/set", "plug/set/state"));
    assert!(!may_command("cmnd/plug/POWER", "cmnd/plug2/POWER"));
    assert!(!may_command("house/heater", "house/display"));
}

#[test]
fn topics_of_the_same_bridge_may_be_groups() {
    use super::by_hand::may_be_group;
    assert!(may_be_group("cmnd/plug/POWER", "cmnd/tasmotas/POWER"));
    assert!(may_be_group("plug/cmnd/POWER", "tasmotas/cmnd/Backlog"));
    assert!(may_be_group("zigbee2mqtt/plug/set", "zigbee2mqtt/bedroom/set"));
    assert!(!may_be_group("zigbee2mqtt/plug/set", "display/kitchen"));
    assert!(!may_be_group("house/heater", "house/display"));
}

#[test]
fn recovery_ends_old_requests_once() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    let timed = ExtensionDemand { based_on: [].into(), ..stored(On, 0) };
    bench.device.take_demand("app", timed).unwrap();
    bench.device.take_demand("thermostat", stored(On, 0)).unwrap();
    bench.device.take_demand("leak", stored(Off, 0)).unwrap();
    bench.by_hand(On, Some(HOUR));
    bench.device.recover(7, bench.now_ms);
    assert_eq!(bench.after(3), Some(Off));
    assert_eq!(bench.device.desired.as_ref().unwrap().cause, Cause::Recovery);
    let waits = |name: &str| bench.device.extensions.get(name).map(|it| it.needs_renewal);
    assert_eq!(["app", "thermostat", "leak"].map(waits), [None, Some(true), Some(false)]);

    bench.by_hand(On, Some(HOUR));
    bench.device.recover(7, bench.now_ms);
    assert_eq!(bench.after(3), Some(On));
}

#[test]
fn recovery_keeps_a_safe_hold_but_not_its_return() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    bench.hold(On, Some(Period::ForEver));
    bench.by_hand(Off, Some(60));
    bench.device.recover(7, bench.now_ms);
    assert!(bench.device.hold.is_some());
    assert_eq!(bench.after(120), Some(Off));
}

#[test]
fn split_overrules_a_hold_and_the_other_side() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    bench.by_hand(On, Some(HOUR));
    bench.demands = vec![Demand::during_split(Off)];
    assert_eq!(bench.after(5), Some(Off));
    bench.flip(On);
    assert_eq!(bench.after(3), Some(Off));
    bench.demands = vec![thermostat(Validity::Valid)];
    assert_eq!(bench.after(3), Some(On));
}

#[test]
fn overruled_demand_is_told_why() {
    let mut bench = Bench::new(SafeState::Off, &[thermostat(Validity::Valid)]);
    assert_eq!(bench.device.overruling(On, &bench.demands, bench.now_ms), None);
    bench.by_hand(Off, None);
    let winner = bench.device.overruling(On, &bench.demands, bench.now_ms).unwrap();
    assert_eq!(super::words::overruling(&winner), "A change by hand keeps it off.");
}
