//! Tests that the Python interpreter behaves normally despite being a snapshot with no file system.

use crate::common::{INTERVAL, Machine, value};

const DRAWS: &str = "
import random, uuid
from althing.plugin import Reading
drawn = [Reading('random', random.random()), Reading('uuid', uuid.uuid4().int >> 80)]
def poll():
    return drawn
";

#[test]
fn each_start_gets_different_random_numbers() {
    let drawn = |machine: &Machine| {
        let cycle = machine.cycle();
        ["random", "uuid"].map(|name| value(&cycle, "draws", name).unwrap())
    };
    let machine = Machine::with(&[("draws.py", DRAWS)], INTERVAL);
    let first = drawn(&machine);
    let second = drawn(&machine.restart());
    for (first, second) in first.into_iter().zip(second) {
        assert_ne!(first.to_bits(), second.to_bits());
    }
}

const IMPORTS_LATE: &str = "
from althing.plugin import Reading
def poll():
    import datetime, importlib, random
    from althing.plugin.interpreter import MODULES, SUBMODULES
    for name in MODULES + SUBMODULES:
        importlib.import_module(name)
    random.seed('text')
    day = datetime.datetime.strptime(b'24\\x96122026'.decode('cp1252'), '%d\\N{EN DASH}%m%Y').day
    return [Reading('day', day)]
";

#[test]
fn modules_accepted_by_the_build_can_be_imported_lazily() {
    let machine = Machine::with(&[("late.py", IMPORTS_LATE)], INTERVAL);
    let cycle = machine.cycle();
    assert_eq!(value(&cycle, "late", "day"), Some(24.0), "{cycle:?}");
}
