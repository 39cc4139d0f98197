use crate::common::{INTERVAL, Machine, counter, reading, value};
use althing_readings::Quality;
use std::{cell::RefCell, collections::BTreeSet, time::Duration};

const HOST: &str = "
off.enabled = false
loops.call_ms_max = 100
sleeps.call_ms_max = 100
capped.memory_bytes_max = 25165824
rattles.call_ms_max = 60000
";

/// Misbehaving programs, each with part of the expected error.
const BAD: &[(&str, &str, &str)] = &[
    ("loops", "def poll():\n    while True: pass", "did not finish within"),
    ("sleeps", "import time\ndef poll():\n    time.sleep(10**6)", "did not finish within"),
    ("eats", "def poll():\n    all = []\n    while True: all.append(bytes(10**6))", "MemoryError"),
    ("capped", "def poll():\n    bytes(20 << 20)\n    return []", "MemoryError"),
    ("opens", "def poll():\n    return [open('/etc/hostname').read()]", "Error"),
    ("syntax", "def poll(:\n    pass", "SyntaxError"),
    ("nothing", "x = 1", "poll"),
    ("returns", "def poll(): pass", "return the readings in a list"),
    ("awaits", "async def update(readings): pass", "`update` is async"),
    ("imports", "import socketserver\ndef poll(): return []", "socketserver"),
    (
        "floods",
        "from althing.plugin import Reading\ndef poll():\n    return [Reading('a', 1.0, '')] * 10**6",
        "",
    ),
    (
        "many",
        "from althing.plugin import Reading\ndef poll():\n    return [Reading(f'a{n}', 1.0) for n in range(65)]",
        "65 readings",
    ),
    ("talks", "def poll():\n    for n in range(200): print(n)\n    return []", "flooded its log"),
    (
        "rattles",
        "from althing.plugin import Fault, gpio\ndef poll():\n    while True:\n        try: gpio.read(4)\n        except Fault: pass",
        "flooded the board",
    ),
    (
        "reaches",
        "from althing.plugin import gpio\nWORLD = 'oled-plugin'\ndef update(readings):\n    gpio.read(4)",
        "oled-plugin",
    ),
];

#[test]
fn a_bad_plugin_gives_a_bad_reading_with_the_reason() {
    let names: Vec<_> = BAD.iter().map(|(name, ..)| format!("{name}.py")).collect();
    let mut files: Vec<_> = names.iter().zip(BAD).map(|(name, bad)| (&**name, bad.1)).collect();
    let good = counter(1, "");
    files.extend([("good.py", &*good), ("off.py", &good), ("host.toml", HOST)]);
    files.push(("permission.toml", "plugins.rattles.allow_gpio = [4]"));
    let machine = Machine::with(&files, INTERVAL);
    let told = RefCell::new(BTreeSet::new());
    machine.until("all have failed", |cycle| {
        for (name, _, words) in BAD {
            let quality = reading(cycle, name, "running").map(|reading| &reading.quality);
            if matches!(quality, Some(Quality::Bad(reason)) if reason.contains(words)) {
                told.borrow_mut().insert(name);
            }
        }
        told.borrow().len() == BAD.len()
    });
    assert_eq!(machine.next("good", "n") + 1.0, machine.next("good", "n"));
    assert_eq!(machine.plugin("off")["state"], "off");
    assert!(machine.plugin("syntax")["log"].to_string().contains("syntax.py"));
}

#[test]
fn hung_poll_or_save_does_not_block_other_plugins() {
    let hangs = "import time\ndef poll():\n    print('hangs')\n    time.sleep(10**6)";
    let slow = "class Slow(dict):\n    def items(self):\n        print('hangs')\n        \
                time.sleep(10**6)\nstate = Slow(n=0)";
    let host = "polls.call_ms_max = 60000\nsaves.call_ms_max = 60000";
    let good = counter(1, "");
    let saves = counter(1, slow);
    let files =
        [("good.py", &*good), ("polls.py", hangs), ("saves.py", &saves), ("host.toml", host)];
    let machine = Machine::with(&files, INTERVAL);
    machine.next("saves", "n");
    machine.write("saves.py", counter(2, ""));
    for name in ["polls", "saves"] {
        machine.hear(name, "log", "hangs");
    }
    let first = machine.fresh("good", "n");
    machine.until("five more polls", |cycle| value(cycle, "good", "n") >= Some(first + 5.0));
    for name in ["polls", "saves"] {
        let plugin = machine.plugin(name);
        assert!(plugin["error"].is_null() && plugin["reload_error"].is_null(), "{plugin}");
    }
    let begun = std::time::Instant::now();
    machine.drivers.stop();
    assert!(begun.elapsed() < Duration::from_secs(30), "nor do they hold up the node's end");
}

#[test]
fn a_failure_shows_in_the_plugins_series_until_it_recovers() {
    let source = "from althing.plugin import Reading\npolls = 0\ndef poll():\n    global polls\n    \
                  polls += 1\n    return [Reading('n', 1 / (2 - polls), 'V')]";
    let machine = Machine::with(&[("a.py", source), ("b.py", "x = (")], INTERVAL);
    machine.next("a", "n");
    let cycle = machine.until("the trap", |cycle| reading(cycle, "a", "n").is_some());
    let bad = reading(&cycle, "a", "n").unwrap();
    assert!(matches!(&bad.quality, Quality::Bad(why) if why.contains("ZeroDivision")), "{bad:?}");
    assert!(bad.unit == "V" && reading(&cycle, "a", "running").is_none());
    machine.next("a", "n");

    machine.until("no start", |cycle| reading(cycle, "b", "running").is_some());
    machine.write("b.py", counter(1, ""));
    assert_eq!(machine.next("b", "running"), 1.0);
    assert_eq!(machine.restart().next("b", "running"), 1.0, "the series never falls silent");
}

#[test]
fn a_page_that_traps_is_restarted() {
    let machine = Machine::with(&[("a.py", "def render(text):\n    return 1 / 0")], INTERVAL);
    machine.hear("a", "state", "running");
    assert!(machine.drivers.render("a").unwrap_err().message.contains("ZeroDivision"));
    machine.wait("a new instance", || {
        machine.drivers.render("a").unwrap_err().message.contains("ZeroDivision")
    });
}
