//! Tests GPIO against the kernel's `gpio-sim`, which exposes each line's pull and level in sysfs.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use std::{fs, thread};

use althing_board::linux::Wiring;
use althing_board::{Board, Fault, Linux, Slope};

use crate::module::Module;
use crate::{LONG, assert_says, until, wiring};

const CONFIG: &str = "/sys/kernel/config/gpio-sim/althing";

/// The sysfs directory of a simulated eight-line chip.
struct Wires(PathBuf);

impl Wires {
    fn new() -> Wires {
        let config = Path::new(CONFIG);
        fs::create_dir_all(config.join("bank")).unwrap();
        fs::write(config.join("bank/num_lines"), "8").unwrap();
        fs::write(config.join("live"), "1").unwrap();
        let name = |file| fs::read_to_string(config.join(file)).unwrap().trim().to_owned();
        Wires(
            Path::new("/sys/devices/platform").join(name("dev_name")).join(name("bank/chip_name")),
        )
    }

    fn pull(&self, pin: u8, high: bool) {
        let pull = if high { "pull-up" } else { "pull-down" };
        fs::write(self.0.join(format!("sim_gpio{pin}/pull")), pull).unwrap();
    }

    fn is_high(&self, pin: u8) -> bool {
        fs::read_to_string(self.0.join(format!("sim_gpio{pin}/value"))).unwrap().trim() == "1"
    }
}

impl Drop for Wires {
    fn drop(&mut self) {
        let config = Path::new(CONFIG);
        fs::write(config.join("live"), "0").ok();
        fs::remove_dir(config.join("bank")).and_then(|()| fs::remove_dir(config)).ok();
    }
}

/// One test, because only one test can load the module.
#[test]
fn gpio_sim_supports_writes_reads_and_edge_waits() {
    let _module = Module::load("gpio-sim", &[]);
    let wires = Wires::new();
    let dir = tempfile::tempdir().unwrap();
    let gpio = Path::new("/dev").join(wires.0.file_name().unwrap());
    let wiring = Wiring { gpio, fan: Some(7), ..wiring(dir.path()) };
    let board = Linux::new(wiring.clone());
    levels(&board, &wires);
    waits(&board, &wires);
    pulses(&board, &wires);
    assert!(matches!(board.gpio_read(8), Err(Fault::Absent(_))));
    assert_says(
        Linux::new(wiring).gpio_read(0),
        &["pin 0 is in use by an overlay or another program"],
    );
}

fn levels(board: &Linux, wires: &Wires) {
    assert_eq!(board.gpio_read(0), Ok(true), "pulled up");
    wires.pull(0, false);
    assert_eq!(board.gpio_read(0), Ok(false));
    for high in [true, false, true] {
        board.gpio_write(0, high).unwrap();
        assert_eq!((wires.is_high(0), board.gpio_read(0)), (high, Ok(high)));
        board.fan(if high { 0.3 } else { 0.0 }).unwrap();
        assert_eq!(wires.is_high(7), high);
    }
}

fn waits(board: &Linux, wires: &Wires) {
    let wait = |slope, within| board.gpio_wait(1, slope, within).unwrap();
    assert_eq!(board.gpio_read(1), Ok(true));
    assert!(!wait(Slope::Both, Duration::from_millis(20)));
    wires.pull(1, false);
    assert!(wait(Slope::Falling, LONG), "an edge between two calls");
    assert!(!wait(Slope::Falling, Duration::ZERO) && !wait(Slope::Rising, Duration::ZERO));
    thread::scope(|scope| {
        let waiter = scope.spawn(|| wait(Slope::Rising, LONG));
        for _ in 0..50 {
            assert_eq!(board.gpio_read(1), Ok(false));
        }
        assert!(!waiter.is_finished());
        wires.pull(1, true);
        assert!(waiter.join().unwrap());
    });
    board.gpio_write(1, false).unwrap();
    assert!(wait(Slope::Falling, LONG), "the edge of an output");
}

fn pulses(board: &Linux, wires: &Wires) {
    let is_done = AtomicBool::new(false);
    let mut edges = Vec::new();
    thread::scope(|scope| {
        scope.spawn(|| {
            until("the recording", || {
                wires.pull(2, !wires.is_high(2));
                is_done.load(Ordering::Relaxed)
            });
        });
        until("pulses", || {
            edges = board.gpio_edges(2, 1500, 100_000).unwrap();
            edges.len() > 3
        });
        is_done.store(true, Ordering::Relaxed);
    });
    assert!(edges.is_sorted_by_key(|edge| edge.at_us), "{edges:?}");
    assert!(edges.iter().all(|edge| edge.at_us <= 100_000), "{edges:?}");
    assert!(edges.iter().any(|edge| edge.high) && edges.iter().any(|edge| !edge.high));
}
