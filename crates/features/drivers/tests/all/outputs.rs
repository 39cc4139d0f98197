use crate::common::{INTERVAL, Machine, counter, says};
use althing_protocol::Kind;

/// A plugin that does `action` at each poll.
fn doing(action: &str) -> String {
    counter(
        1,
        &format!(
            "from althing.plugin import fan\ncount = poll\ndef poll():\n    {action}\n    return count()"
        ),
    )
}

#[test]
fn the_later_plugin_wins_an_led_conflict_and_the_conflict_is_reported() {
    // The lower-priority plugin finishes last and sets its LED more often, but must still lose.
    let a = doing("time.sleep(0.05); leds.all((255, 0, 0))");
    let b = counter(1, "leds.set(1, (0, 0, 255))");
    let permitted = ("permission.toml", "[plugins]\na.allow_leds = [0, 1]\nb.allow_leds = [1]");
    let machine = Machine::with(&[("a.py", &a), ("b.py", &b), permitted], INTERVAL);
    let leds = || machine.devices()["leds"].as_array().unwrap()[..3].to_vec();
    machine.wait("a notice", || {
        says(&machine.devices()["notices"][0], "a and b both set LED 1, and b wins")
    });
    machine.wait("both colours", || leds() == ["#ff0000", "#0000ff", "#000000"]);
    std::fs::remove_file(machine.path("b.py")).unwrap();
    machine.wait("one colour", || leds() == ["#ff0000", "#ff0000", "#000000"]);
    machine.wait("no notice", || machine.devices()["notices"][0].is_null());
}

#[test]
fn a_command_overrides_plugins_until_released() {
    let source = doing("leds.set(0, (255, 0, 0)); fan.set(0.25)");
    let permitted = ("permission.toml", "[plugins.a]\nallow_leds = [0]\nallow_fan = true");
    let machine = Machine::with(&[("a.py", &source), permitted], INTERVAL);
    let drivers = &machine.drivers;
    let now = || (machine.board.leds()[0].red, machine.board.fan_speed());
    machine.wait("the plugin", || now() == (255, 0.25));
    drivers.hold_led(0, Some([7, 0, 0])).unwrap();
    drivers.hold_fan(Some(1.0)).unwrap();
    assert_eq!(now(), (7, 1.0));
    machine.fresh("a", "n");
    machine.next("a", "n");
    assert_eq!(now(), (7, 1.0));
    drivers.hold_led(0, None).unwrap();
    drivers.hold_fan(None).unwrap();
    assert_eq!(now(), (255, 0.25));

    drivers.beep(440, 50).unwrap();
    assert_eq!(machine.board.last_beep().unwrap().frequency_hz, 440);
    assert_eq!(drivers.hold_led(8, None).unwrap_err().kind, Kind::NotFound);
    assert_eq!(drivers.hold_fan(Some(f64::NAN)).unwrap_err().kind, Kind::Invalid);
}
