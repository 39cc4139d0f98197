//! A device is outside its safe state only while something holds it there.

use super::*;
use crate::device::Leftover;

fn heating() -> Bench {
    let bench = Bench::new(SafeState::Off, &[demand("heat", On, Ground::Trigger)]);
    assert_eq!(bench.report.position, Some(On));
    bench
}

#[test]
fn a_heater_goes_off_when_its_rule_or_its_change_by_hand_ends() {
    let mut bench = heating();
    bench.demands.clear();
    assert_eq!((bench.after(2), bench.device.fault), (Some(Off), None));

    bench.by_hand(On, None);
    assert_eq!(bench.after(HOUR - 5), Some(On));
    assert_eq!(bench.after(10), Some(Off));

    bench.flip(On);
    assert_eq!(bench.after(HOUR - 5), Some(On));
    assert_eq!(bench.after(10), Some(Off));

    bench.by_hand(On, Some(HOUR));
    bench.device.release(&[], bench.now_ms);
    assert_eq!(bench.after(2), Some(Off));

    bench.restart(On);
    assert_eq!(bench.after(2), Some(Off));
}

#[test]
fn a_pause_by_hand_does_not_renew_a_lease() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    bench.by_hand(On, None);
    bench.after(5);
    bench.by_hand(Off, Some(60));
    assert_eq!(bench.after(120), Some(Off));
}

#[test]
fn a_single_moment_holds_a_device_only_while_its_rule_runs() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    let morning = Desired { position: On, cause: Cause::Moment("morning".into()) };
    bench.device.begin_hold(morning, None, &[], bench.now_ms);
    for (is_rule_alive, wanted) in [(true, On), (false, Off)] {
        let progress = Progress { is_rule_alive, ..Progress::default() };
        bench.device.step(&[], &bench.report, progress, bench.now_ms);
        assert_eq!(bench.device.position(), Some(wanted));
    }
}

#[test]
fn an_undecided_rule_keeps_a_heater_on_but_does_not_start_it() {
    for ground in [Ground::Waiting, Ground::Unverified] {
        let mut bench = heating();
        bench.demands[0].ground = ground;
        assert_eq!(bench.after(60), Some(On));
        assert!(bench.device.needs_will(&bench.report));
        bench.device.interrupt(0, bench.now_ms);
        assert_eq!(bench.after(60), Some(Off));
    }
}

#[test]
fn only_for_ever_outlasts_the_hour_and_has_no_will() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    bench.hold(On, Some(Period::ForEver));
    bench.after(5);
    bench.by_hand(On, None);
    assert_eq!(bench.after(3 * HOUR), Some(On));
    assert!(!bench.device.needs_will(&bench.report));
    bench.device.recover(7, bench.now_ms);
    assert_eq!(bench.after(5), Some(On));

    bench.demands.push(demand("leak", Off, Ground::Trigger));
    bench.after(2);
    bench.demands.clear();
    assert_eq!(bench.after(60), Some(Off));
}

#[test]
fn a_will_is_no_change_by_hand_and_the_rule_waits_for_its_gap() {
    let mut bench = heating();
    bench.device.interrupt(300_000, bench.now_ms);
    bench.after(20);
    bench.flip(Off);
    assert_eq!((bench.after(270), &bench.device.hold), (Some(Off), &None));
    assert_eq!(bench.after(15), Some(On));
}

#[test]
fn a_change_by_hand_goes_on_after_a_will() {
    let mut bench = Bench::new(SafeState::Off, &[]);
    bench.by_hand(On, Some(HOUR));
    bench.after(600);
    bench.device.interrupt(300_000, bench.now_ms);
    bench.flip(Off);
    assert_eq!(bench.after(5), Some(On));
    assert_eq!(bench.after(HOUR - 600), Some(Off));
}

#[test]
fn a_thermostat_that_is_merely_off_yields_to_a_person_for_a_limited_time() {
    let resting = || Bench::new(SafeState::Off, &[demand("heat", Off, Ground::Rest)]);
    let mut bench = resting();
    bench.by_hand(On, None);
    assert_eq!(bench.after(HOUR - 5), Some(On));
    assert_eq!(bench.after(10), Some(Off));

    let mut bench = resting();
    bench.hold(On, Some(Period::ForEver));
    assert_eq!(bench.after(2), Some(Off));
}

#[test]
fn a_timed_change_keeps_its_end_when_the_thermostat_turns_off() {
    let mut bench = heating();
    bench.by_hand(On, Some(3 * HOUR));
    bench.demands = vec![demand("heat", Off, Ground::Rest)];
    assert_eq!(bench.after(HOUR), Some(On));
    bench.demands[0].ground = Ground::Caution;
    assert_eq!(bench.after(2), Some(Off));
    let history = &bench.device.history.events;
    let notes = ["It stays on, because local switched it", "The change by hand ended early"];
    assert!(notes.iter().all(|note| history.iter().any(|it| it.text.starts_with(note))));
}

#[test]
fn the_upgrade_keeps_only_a_device_that_nothing_takes_out_of_its_safe_state() {
    let after_upgrade = |can_take_out, leftover| {
        let mut bench = Bench::new(SafeState::Off, &[]);
        bench.device = Device { has_leases: false, leftover, ..Device::new(SafeState::Off) };
        bench.restart(On);
        bench.device.migrate(can_take_out, &bench.report, bench.now_ms);
        (bench.after(2 * HOUR), bench.device.needs_will(&bench.report))
    };
    assert_eq!(after_upgrade(false, None), (Some(On), false));
    assert_eq!(after_upgrade(true, None), (Some(Off), false));
    assert_eq!(after_upgrade(false, Some(Leftover::Running("heat".into()))), (Some(Off), false));
}
