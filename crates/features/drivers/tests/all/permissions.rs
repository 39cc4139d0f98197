use crate::common::{INTERVAL, Machine, counter, says, value};
use serde_json::{Value, json};

/// A plugin that calls each interface and reports whether it succeeded.
const TRIES: &str = "
from althing.plugin import *
from althing.plugin import buzzer, fan, gpio, i2c, leds, sensors, spi, system, uart
CALLS = {
    'i2c': lambda: i2c.write_read(0x76, b'\\xd0', 1), 'gpio': lambda: gpio.dht22(5),
    'leds': lambda: leds.set(3, (1, 2, 3)), 'spi': lambda: spi.transfer(b'a'),
    'uart': lambda: uart.read(1), 'system': system.uptime,
    'buzzer': lambda: buzzer.beep(440, 1), 'fan': lambda: fan.set(0.5),
}
def poll():
    answered = 1 if sensors.latest() else 0
    for call in CALLS.values():
        try:
            call()
            answered += 1
        except Denied:
            pass
    return [Reading('answered', answered)]
";

/// The permission file that grants everything `plugin` was denied.
fn granted(plugin: &Value) -> String {
    let denials = plugin["denials"].as_array().unwrap();
    let lines = denials.iter().map(|denial| denial["line"].as_str().unwrap());
    let head = denials[0]["section"].as_str().unwrap();
    [head].into_iter().chain(lines).collect::<Vec<_>>().join("\n")
}

#[test]
fn access_is_denied_until_the_suggested_lines_are_added() {
    let machine = Machine::with(&[("a.py", TRIES)], INTERVAL);
    assert_eq!([(); 3].map(|()| machine.next("a", "answered")), [0.0; 3]);
    assert!(machine.board.last_beep().is_none() && machine.board.fan_speed() == 0.0);
    let denied = machine.plugin("a");
    let i2c = json!({"what": "the I²C address 0x76", "section": "[plugins.a]", "line": "allow_i2c = [0x76]"});
    assert_eq!(denied["denials"][0], i2c);
    assert_eq!(denied["log"].as_array().unwrap().len(), 9, "each denial is logged once");

    machine.write("permission.toml", granted(&denied));
    machine.until("all answer", |cycle| value(cycle, "a", "answered") == Some(9.0));
    assert_eq!(machine.plugin("a")["denials"], json!([]));
    machine.wait("its LED", || machine.devices()["leds"][3] == "#010203");

    machine.write("permission.toml", "[plugins.a]\nalow_spi = true");
    machine.wait("the typo", || says(&machine.devices()["permission_error"], "line 2"));
    assert_eq!(machine.fresh("a", "answered"), 9.0);

    machine.write("permission.toml", "[plugins.a]\nallow_i2c = [60]");
    machine.until("none answers", |cycle| value(cycle, "a", "answered") == Some(0.0));
    machine.wait("its LED is dark", || machine.devices()["leds"][3] == "#000000");
    assert_eq!(machine.plugin("a")["denials"][0]["line"], "allow_i2c = [0x3C, 0x76]");
    assert_eq!(machine.plugin("a")["since_us"], denied["since_us"], "it was never reloaded");
}

#[test]
fn plugin_denied_at_startup_starts_once_permitted() {
    let machine = Machine::with(&[("a.py", &counter(1, ""))], INTERVAL);
    machine.next("a", "n");
    machine.write("a.py", counter(1_000, "gpio.read(5)"));
    machine.hear("a", "reload_error", "no permission for pin 5; run `althing plugins allow a`");
    machine.write("permission.toml", granted(&machine.plugin("a")));
    machine.until("the new version", |cycle| value(cycle, "a", "n") > Some(1_000.0));
}

#[test]
fn granting_a_permission_triggers_a_poll() {
    let source = counter(1, "count = poll\ndef poll():\n    gpio.read(5)\n    return count()");
    let machine = Machine::with(&[("a.py", &source)], std::time::Duration::from_secs(3_600));
    machine.hear("a", "denials", "pin 5");
    machine.write("permission.toml", "plugins.a.allow_gpio = [5]");
    assert_eq!(machine.next("a", "n"), 1.0);
}

#[test]
fn a_scan_of_the_bus_logs_a_limited_number_of_denials() {
    let scan = "from althing.plugin import Fault, i2c\nfor address in range(128):\n    \
                try: i2c.read(address, 1)\n    except Fault: pass";
    let machine = Machine::with(&[("a.py", &counter(1, scan))], INTERVAL);
    machine.next("a", "n");
    let lines = machine.plugin("a")["log"].as_array().unwrap().len();
    assert_eq!(lines, althing_drivers::limits::DENIALS_MAX);
}
