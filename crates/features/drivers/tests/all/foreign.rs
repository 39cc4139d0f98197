//! Tests plugins written for a third-party sensor host.

use crate::common::{INTERVAL, Machine, checkout, reading, value};
use althing_readings::Quality;
use serde_json::json;
use std::{fs, time::Duration};

const I2C: &str = r#"(export "transfer" (func (param "addr" u8) (param "write-data" string)
    (param "read-len" u32) (result (result string (error string)))))"#;
const SPI: &str = r#"(export "transfer"
    (func (param "data" (list u8)) (result (result (list u8) (error string)))))"#;
const UART: &str = r#"
    (export "read" (func (param "max-len" u32) (result (result (list u8) (error string)))))
    (export "write" (func (param "data" (list u8)) (result (result u32 (error string)))))
    (export "set-baud" (func (param "rate" u32) (result (result (error string)))))"#;

/// A driver that calls `function` of `import` with `arguments`; `text` is stored at address 16. Its reading `a` is
/// either bad, with the error as the reason, or good, with the returned text as the unit.
fn driver(import: &str, types: &str, function: &str, arguments: &[u32], text: &str) -> Vec<u8> {
    let parameters = "i32 ".repeat(arguments.len() + 1);
    let arguments: Vec<_> = arguments.iter().map(|it| format!("(i32.const {it})")).collect();
    let arguments = arguments.join(" ");
    let has_text = u8::from(types == I2C);
    let component = format!(
        r#"(component
        (import "{import}" (instance $bus {types}))
        (core module $Heap (memory (export "memory") 1)
          (func (export "realloc") (param i32 i32 i32 i32) (result i32) (i32.const 4096)))
        (core instance $heap (instantiate $Heap))
        (alias core export $heap "memory" (core memory $memory))
        (alias core export $heap "realloc" (core func $realloc))
        (core func $ask (canon lower (func $bus "{function}") (memory $memory) (realloc $realloc)))
        (core module $Main
          (import "host" "memory" (memory 1))
          (import "host" "ask" (func $ask (param {parameters})))
          (data (i32.const 16) "{text}")
          (data (i32.const 32) "a")
          (data (i32.const 64) "\80\00\00\00\01\00\00\00")
          (data (i32.const 128) "\20\00\00\00\01\00\00\00")
          (func (export "poll") (result i32) (local $failed i32)
            (call $ask {arguments} (i32.const 256))
            (local.set $failed (i32.load8_u (i32.const 256)))
            ;; The value's tag is at 136, the unit at 152, the quality at 160, and its reason at 164.
            (i32.store8 (i32.const 136) (i32.eqz (local.get $failed)))
            (i64.store (i32.const 152) (select (i64.load (i32.const 260)) (i64.const 0)
              (i32.gt_u (i32.const {has_text}) (local.get $failed))))
            (i32.store8 (i32.const 160) (i32.mul (local.get $failed) (i32.const 2)))
            (i64.store (i32.const 164) (i64.load (i32.const 260)))
            (i32.const 64)))
        (core instance $main (instantiate $Main
          (with "host" (instance (export "memory" (memory $memory)) (export "ask" (func $ask))))))
        (type $quality (variant (case "good") (case "uncertain" string) (case "bad" string)))
        (type $reading (record (field "name" string) (field "value" (option f64))
          (field "unit" string) (field "quality" $quality) (field "time-us" (option u64))))
        (func $poll (result (list $reading)) (canon lift (core func $main "poll") (memory $memory)))
        (instance $driver (export "quality" (type $quality)) (export "reading" (type $reading))
          (export "poll" (func $poll)))
        (export "althing:driver/driver@0.1.0" (instance $driver)))"#
    );
    wat::parse_str(component).unwrap()
}

fn hex(address: u32, text: &str, len: u32) -> Vec<u8> {
    let arguments = [address, 16, text.len().try_into().unwrap(), len];
    driver("home:sensors/i2c", I2C, "transfer", &arguments, text)
}

fn fails(machine: &Machine, plugin: &str, words: &str) {
    machine.until(words, |cycle| {
        let quality = reading(cycle, plugin, "a").map(|reading| &reading.quality);
        matches!(quality, Some(Quality::Bad(reason)) if reason.contains(words))
    });
}

#[test]
fn third_party_bus_interfaces_use_the_same_permissions() {
    let machine = Machine::with(&[], INTERVAL);
    let plugins = [
        ("chip", hex(0x77, "D0", 1), "allow_i2c = [0x77]"),
        ("strip", driver("a:b/spi@2.1.0", SPI, "transfer", &[16, 1], "x"), "allow_spi = true"),
        ("hears", driver("uart", UART, "read", &[8], ""), "allow_uart = true"),
        ("says", driver("a:b/uart@0.1.0-rc", UART, "write", &[16, 1], "x"), "allow_uart = true"),
        ("speed", driver("c:d/uart", UART, "set-baud", &[9_600], ""), "allow_uart = true"),
    ];
    let mut permissions = String::new();
    for (name, component, line) in &plugins {
        machine.write(&format!("{name}.wasm"), component);
        fails(&machine, name, &format!("althing plugins allow {name}"));
        assert_eq!(machine.plugin(name)["denials"][0]["line"], *line);
        permissions += &format!("[plugins.{name}]\n{line}\n");
    }
    machine.write("permission.toml", permissions);
    for (name, ..) in plugins {
        let cycle = machine.until(name, |cycle| value(cycle, name, "a").is_some());
        assert_eq!(
            reading(&cycle, name, "a").unwrap().unit,
            if name == "chip" { "61" } else { "" }
        );
    }
}

#[test]
fn invalid_transfer_fails_only_that_call() {
    let cases = [
        ("odd", hex(0x77, "D00", 1), "is not valid hex (invalid length"),
        ("letter", hex(0x77, "G0", 1), "is not valid hex (invalid symbol"),
        ("wide", hex(0x77, "é", 1), "is not valid hex (invalid symbol"),
        ("long", hex(0x77, "d0", u32::MAX), "bytes at once"),
        ("nobody", hex(0x11, "d0", 1), "no device answers"),
    ];
    let sections = cases.each_ref().map(|(name, ..)| format!("plugins.{name}.allow_i2c = true\n"));
    let machine = Machine::with(&[("permission.toml", &sections.concat())], INTERVAL);
    for (name, component, words) in cases {
        machine.write(&format!("{name}.wasm"), component);
        fails(&machine, name, words);
        machine.hear(name, "state", "running");
    }
}

#[test]
fn the_error_for_an_incompatible_component_lists_our_names() {
    let machine = Machine::with(&[], INTERVAL);
    for (name, component, words) in [
        ("room", driver("a:b/gpio-provider", UART, "read", &[4], ""), "althing:driver/gpio"),
        ("bytes", driver("a:b/i2c", SPI, "transfer", &[16, 1], ""), "has another type here"),
        ("logic", wat::parse_str("(component)").unwrap(), "althing:driver/driver"),
    ] {
        machine.write(&format!("{name}.wasm"), component);
        machine.hear(name, "error", words);
        machine.hear(name, "error", "docs/if-you-come-from.md");
    }
}

const ROOM: &str = "
from althing.plugin import Reading, gpio_provider, led_controller
class Dht22Logic:
    def poll(self):
        temperature, humidity = gpio_provider.read_dht22(4)
        led_controller.set_led(1, 0, 64, 0)
        led_controller.sync_leds()
        return [Reading('temperature', temperature)]
";

#[test]
fn third_party_python_plugin_works_with_and_without_its_led() {
    let pin = "[plugins.room]\nallow_gpio = [4]\n";
    let files = [("room.py", ROOM), ("permission.toml", pin)];
    let machine = Machine::with(&files, Duration::from_secs(2));
    assert!((5.0..40.0).contains(&machine.next("room", "temperature")));
    machine.hear("room", "denials", "allow_leds = [1]");
    machine.write("permission.toml", format!("{pin}allow_leds = [1]"));
    machine.wait("its LED", || machine.devices()["leds"][1] == "#004000");
}

const ATTIC: &str = "
from wit_world.exports import Dht22Logic
from wit_world.exports.dht22_logic import Dht22Reading
from wit_world.imports import buzzer_controller, gpio_provider
class Dht22Logic(Dht22Logic):
    def poll(self) -> list[Dht22Reading]:
        celsius, percent = gpio_provider.read_dht22(4)
        buzzer_controller.buzz(20)
        return [Dht22Reading('attic', celsius, percent, gpio_provider.get_timestamp_ms())]
";

const WORKSHOP: &str = "
import wit_world
from wit_world.exports.bme680_logic import Bme680Reading
class Bme680Logic(wit_world.exports.Bme680Logic):
    def poll(self):
        values = wit_world.imports.gpio_provider.read_bme680(0x77)
        return [Bme680Reading('workshop', *values, 0, 0, 0)]
";

const SUMMARY: &str = "
import json
from wit_world.exports import DashboardLogic
class DashboardLogic(DashboardLogic):
    def render(self, sensor_data):
        return ' '.join(sorted(json.loads(sensor_data).get('attic', {})))
";

#[test]
fn third_party_python_bindings_enforce_permissions() {
    let files = [("attic.py", ATTIC), ("workshop.py", WORKSHOP), ("summary.py", SUMMARY)];
    let machine = Machine::with(&files, Duration::from_secs(2));
    machine.hear("attic", "denials", "allow_gpio = [4]");
    machine.hear("workshop", "denials", "allow_i2c = [0x77]");

    let permissions = "plugins.attic.allow_gpio = [4]\nplugins.workshop.allow_i2c = [0x77]\n";
    machine.write("permission.toml", permissions);
    assert!((5.0..40.0).contains(&machine.next("attic", "temperature")));
    assert!((900.0..1_100.0).contains(&machine.next("workshop", "pressure")));
    machine.hear("attic", "denials", "allow_buzzer = true");
    machine.wait("a page with the attic", || {
        machine.drivers.render("summary").is_ok_and(|html| html.contains("humidity"))
    });
}

#[test]
fn the_error_for_an_unsupported_foreign_api_points_to_the_manual() {
    let imports = ATTIC.replace("import buzzer_controller", "import camera");
    let calls = ATTIC.replace("read_dht22", "read_dht11");
    let machine = Machine::with(&[("imports.py", &*imports), ("calls.py", &*calls)], INTERVAL);
    for (name, words) in [("imports", "has no `camera`"), ("calls", "has no `read_dht11`")] {
        machine.hear(name, "error", words);
        machine.hear(name, "error", "docs/if-you-come-from.md");
    }
}

#[test]
fn a_denied_led_does_not_lose_the_reading() {
    let two_keys = "[plugins.dht22]\nallow_i2c = []\nallow_gpio = [4]\n\
                    [plugins.bme680]\nallow_i2c = [0x77]\nallow_gpio = []";
    let machine = Machine::with(&[("permission.toml", two_keys)], Duration::from_secs(2));
    for (name, led) in [("dht22", 1), ("bme680", 2)] {
        let file = format!("{name}.py");
        machine.write(&file, fs::read(checkout().join("packages/plugins").join(&file)).unwrap());
        assert!((5.0..40.0).contains(&machine.next(name, "temperature")));
        machine.hear(name, "denials", &format!("allow_leds = [{led}]"));
        assert_eq!(machine.devices()["leds"][led], json!("#000000"));
    }
}
