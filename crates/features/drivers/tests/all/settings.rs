use crate::common::{INTERVAL, Machine, counter, reading, value};
use althing_board::Board;
use std::time::Duration;

/// Reads the chip id at a hard-coded address.
const CHIP: &str = "from althing.plugin import Reading, i2c\ndef poll():\n    \
                    return [Reading('id', i2c.write_read(0x77, b'\\xd0', 1)[0])]";

#[test]
fn one_plugin_file_can_run_twice_with_different_addresses() {
    let host = "chip.enabled = false\ncellar = { plugin = 'chip', address = 0x76 }";
    let permitted =
        "[plugins]\ncellar.allow_i2c = [0x76]\nchip.allow_i2c = true\nattic.allow_i2c = [0x77]";
    let attic = ("attic.toml", "plugin = 'chip'\naddress = 0x75\nbus = 'second'");
    let files = [("chip.py", CHIP), ("host.toml", host), attic, ("permission.toml", permitted)];
    let machine = Machine::with(&files, INTERVAL);
    assert_eq!(machine.next("cellar", "id"), f64::from(0x58));
    machine.hear("attic", "denials", r#"allow_buses = [\"second\"]"#);
    machine.write("permission.toml", format!("{permitted}\nattic.allow_buses = ['second']"));
    machine.hear("attic", "denials", "allow_i2c = [0x75, 0x77]");
    machine.write("permission.toml", "[plugins.attic]\nallow_i2c = [0x75]\nallow_buses = true");
    assert_eq!(machine.next("attic", "id"), f64::from(0x60));
}

#[test]
fn the_pin_setting_remaps_only_one_pin() {
    let one = counter(1, "gpio.write(5, False)");
    let two = counter(1, "gpio.read(5)\ngpio.read(6)");
    let permitted = ("permission.toml", "[plugins]\none.allow_gpio = [17]\ntwo.allow_gpio = [18]");
    let host = ("host.toml", "one.pin = 17\ntwo.pin = 18");
    let machine = Machine::with(&[("one.py", &one), ("two.py", &two), permitted, host], INTERVAL);
    machine.next("one", "n");
    assert_eq!([5, 17].map(|pin| machine.board.gpio_read(pin).unwrap()), [true, false]);
    machine.hear("two", "error", "the pins 5 and 6");
}

#[test]
fn plugins_with_equal_intervals_report_together_and_others_separately() {
    let source = counter(1, "");
    let host = "b.plugin = 'a'\nrare = { plugin = 'a', interval_seconds = 3600 }";
    let machine = Machine::with(&[("a.py", &source), ("host.toml", host)], INTERVAL);
    let cycle = machine.until("its first poll", |cycle| value(cycle, "rare", "n").is_some());
    assert_eq!(reading(&cycle, "rare", "n").unwrap().interval_us, 3_600_000_000);
    for _ in 0..3 {
        machine.until("one cycle", |cycle| {
            value(cycle, "a", "n") > Some(1.0) && value(cycle, "b", "n") > Some(1.0)
        });
    }
    assert_eq!(machine.plugin("rare")["polls"], 1);

    let files = [("a.py", &*source), ("a.toml", "interval_seconds = 1")];
    let machine = Machine::with(&files, Duration::from_secs(3_600));
    machine.until("three polls", |cycle| value(cycle, "a", "n") == Some(3.0));
}

#[test]
fn an_edge_causes_a_poll_once_the_pin_is_allowed() {
    let files = [("a.py", &*counter(1, "")), ("a.toml", "edge = 'falling'\nedge_pin = 17")];
    let machine = Machine::with(&files, Duration::from_secs(3_600));
    assert_eq!(machine.next("a", "n"), 1.0);
    machine.hear("a", "denials", "allow_gpio = [17]");
    machine.write("permission.toml", "plugins.a.allow_gpio = true");
    machine.board.gpio_pwm(17, 1_000, 0.5).unwrap();
    let times = [(); 4].map(|()| machine.cycle()[0].time_us);
    assert!(times[3] - times[0] >= 100_000, "a line that rattles is polled at a pace: {times:?}");

    machine.write("a.toml", "edge_pin = 99");
    machine.wait("a notice", || machine.devices()["notices"].to_string().contains("no pin 99"));
}
