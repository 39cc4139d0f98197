use crate::common::{INTERVAL, Machine, counter, says, value};
use althing_board::Board;
use std::{fs, time::Duration};

const PINS: (&str, &str) = ("permission.toml", "plugins.a.allow_gpio = true");

/// Consumes the values of `a` after `last`, until one increases by 1,000. No step may be lost or repeated.
fn follow(machine: &Machine, mut last: f64) -> f64 {
    loop {
        let n = machine.next("a", "n");
        if n == last + 1_000.0 {
            return n;
        }
        assert_eq!(n, last + 1.0);
        last = n;
    }
}

#[test]
fn the_old_version_polls_until_the_new_one_has_started_and_no_poll_is_lost() {
    let old = counter(1, "");
    let other = counter(1, "");
    let machine = Machine::with(&[("a.py", &old), ("other.py", &other), PINS], INTERVAL);
    machine.hear("other", "state", "running");
    let since = machine.plugin("other")["since_us"].clone();
    machine.next("a", "n");
    machine.write("a.py", counter(1_000, "print('starts')\nwhile gpio.read(5): time.sleep(0.02)"));
    machine.hear("a", "log", "starts");
    let first = machine.fresh("a", "n");
    assert_eq!(machine.next("a", "n"), first + 1.0);
    machine.board.gpio_write(5, false).unwrap();
    let n = follow(&machine, first + 1.0);
    assert_eq!(machine.plugin("a")["reloads"], 1);
    assert_eq!(machine.plugin("other")["since_us"], since);

    machine.write("a.py", counter(7, ""));
    machine.hear("a", "reloads", "2");
    assert!(machine.restart().next("a", "n") > n, "it goes on after a restart of the machine");
}

#[test]
fn a_plugin_replaced_during_a_poll_finishes_the_poll() {
    let waits = "count = poll\ndef poll():\n    print('polls')\n    \
                 while gpio.read(5): time.sleep(0.02)\n    return count()";
    let host = ("host.toml", "a.call_ms_max = 60000");
    let machine = Machine::with(&[("a.py", &counter(1, waits)), PINS, host], INTERVAL);
    machine.hear("a", "log", "polls");
    machine.write("a.py", counter(1_000, ""));
    // Use a second file as a barrier: once it loads, the first change has been seen.
    machine.write("later.py", counter(1, ""));
    machine.next("later", "n");
    machine.board.gpio_write(5, false).unwrap();
    assert_eq!(machine.next("a", "n"), 1.0);
    follow(&machine, 1.0);
}

#[test]
fn a_new_version_is_polled_at_once_and_a_removed_plugin_keeps_its_state() {
    let machine = Machine::with(&[], Duration::from_secs(3_600));
    machine.write("a.py", counter(1, ""));
    assert_eq!(machine.next("a", "n"), 1.0);
    machine.write("a.py", counter(10, ""));
    assert_eq!(machine.next("a", "n"), 11.0);
    machine.write("a.toml", "call_ms_max = 20000");
    assert_eq!(machine.next("a", "n"), 21.0);
    fs::remove_file(machine.path("a.py")).unwrap();
    machine.wait("a toml without its plugin", || {
        machine.plugin("a").is_null()
            && says(&machine.devices()["notices"][0], "waiting for a.wasm")
    });
    machine.write("a.py", counter(100, ""));
    assert_eq!(machine.next("a", "n"), 121.0);
    machine.write("a.toml", "enabled = false");
    machine.hear("a", "state", "off");
}

#[test]
fn failed_start_or_restore_keeps_the_old_version() {
    let machine = Machine::with(&[("a.py", &counter(1, ""))], INTERVAL);
    machine.next("a", "n");
    let since = machine.plugin("a")["since_us"].clone();
    let refuses = "class Deaf(dict):\n    def update(self, _): raise OSError('no')\nstate = Deaf()";
    for (file, text, words) in [
        ("a.py", "def poll(:".to_owned(), "SyntaxError"),
        ("a.py", counter(1_000, refuses), "`restore` failed"),
        ("a.toml", "memory_bytes_max = 1048576".into(), "failed to start"),
        ("a.toml", "adress = 1".into(), "did you mean address?"),
    ] {
        machine.write(file, text);
        machine.hear("a", "reload_error", words);
        assert_eq!(machine.fresh("a", "n") + 1.0, machine.next("a", "n"));
        assert_eq!(machine.plugin("a")["since_us"], since);
    }
    let last = machine.fresh("a", "n");
    machine.write("a.py", counter(1_000, ""));
    fs::remove_file(machine.path("a.toml")).unwrap();
    follow(&machine, last);
    assert!(machine.plugin("a")["reload_error"].is_null());
}

#[test]
fn trap_in_save_blocks_only_the_first_reload() {
    let old = counter(1, "state['socket'] = object()");
    let new = counter(1_000, "");
    let machine = Machine::with(&[("a.py", &old)], INTERVAL);
    machine.next("a", "n");
    machine.write("a.py", &new);
    machine.hear("a", "reload_error", "`save` failed: TypeError");
    assert!(machine.fresh("a", "n") < 1_000.0 && machine.next("a", "n") < 1_000.0);
    assert_eq!(machine.plugin("a")["state"], "running");
    machine.write("a.py", &new);
    machine.until("the new version", |cycle| value(cycle, "a", "n") == Some(1_000.0));
}

#[test]
fn a_partly_written_component_loads_once_complete() {
    let whole = althing_testing::component("plugins/bme280");
    let half = &whole[..whole.len() / 2];
    let machine = Machine::with(&[], INTERVAL);
    machine.write("bme280.wasm", half);
    machine.hear("bme280", "error", "is truncated");
    machine.write("bme280.wasm", &whole);
    machine.next("bme280", "temperature");
    machine.write("bme280.wasm", half);
    machine.hear("bme280", "reload_error", "is truncated");
    machine.fresh("bme280", "temperature");
}

#[test]
fn ignored_files_are_reported_up_to_a_limit() {
    let machine = Machine::with(&[("My Sensor.py", "")], INTERVAL);
    machine.wait("a notice", || says(&machine.devices()["notices"][0], "My Sensor.py: is ignored"));
    let max = althing_drivers::limits::NOTICES_MAX;
    (0..max).for_each(|number| machine.write(&format!("{number}.txt"), ""));
    machine.wait("the limit", || says(&machine.devices()["notices"][max], "1 more"));
}
