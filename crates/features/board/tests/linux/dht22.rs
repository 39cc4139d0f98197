//! Tests the DHT22 against a fake IIO sysfs tree.

use std::fs::{self, File};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use althing_board::{Board, Climate, Linux};

use crate::{assert_says, pipe, until, wiring};

const TEMPERATURE: &str = "in_temp_input";
const HUMIDITY: &str = "in_humidityrelative_input";
const PAUSE: Duration = Duration::from_secs(2);

fn device(dir: &Path, number: u8, compatible: &str, pin: u32, temperature: &str) -> PathBuf {
    let folder = dir.join(format!("iio/iio:device{number}"));
    fs::create_dir_all(folder.join("of_node")).unwrap();
    fs::write(folder.join("of_node/compatible"), format!("{compatible}\0")).unwrap();
    fs::write(folder.join("of_node/gpios"), [7, pin, 0].map(u32::to_be_bytes).concat()).unwrap();
    fs::write(folder.join(TEMPERATURE), temperature).unwrap();
    fs::write(folder.join(HUMIDITY), "48300\n").unwrap();
    folder
}

/// Makes each read of `file` fail with `EIO`: no memory is mapped at the address 0.
fn garble(file: &Path) {
    fs::remove_file(file).unwrap();
    std::os::unix::fs::symlink("/proc/self/mem", file).unwrap();
}

fn mend(file: &Path) {
    fs::remove_file(file).unwrap();
    fs::write(file, "48300\n").unwrap();
}

fn climate(celsius: f64) -> Option<Climate> {
    Some(Climate { celsius, humidity_percent: 48.3 })
}

#[test]
fn a_sensor_is_found_by_its_pin() {
    let dir = tempfile::tempdir().unwrap();
    let board = Linux::new(wiring(dir.path()));
    assert_eq!(board.dht22(4), Ok(None));
    device(dir.path(), 0, "other,sensor", 4, "99000\n");
    device(dir.path(), 1, "dht11", 17, "-18500\n");
    device(dir.path(), 2, "dht11", 4, "21400\n");
    device(dir.path(), 3, "dht11", 5, "warm\n");
    assert_eq!(board.dht22(4), Ok(climate(21.4)));
    assert_eq!(board.dht22(17), Ok(climate(-18.5)));
    assert_eq!(board.dht22(7), Ok(None));
    assert_says(board.dht22(5), &["iio:device3", "in_temp_input does not contain a number"]);
}

#[test]
fn read_is_retried_two_seconds_after_eio() {
    let dir = tempfile::tempdir().unwrap();
    let folder = device(dir.path(), 0, "dht11", 4, "");
    let temperature = folder.join(TEMPERATURE);
    pipe(&temperature);
    garble(&folder.join(HUMIDITY));
    let board = Linux::new(wiring(dir.path()));
    let begun = Instant::now();
    // Opening the pipe blocks until the board reads it.
    let question = || File::options().write(true).open(&temperature).unwrap();
    thread::scope(|scope| {
        let call = scope.spawn(|| board.dht22(4));
        let mut first = question();
        pipe(&temperature);
        first.write_all(b"1000\n").unwrap();
        drop(first);
        let mut second = question();
        assert!(begun.elapsed() >= PAUSE);
        mend(&folder.join(HUMIDITY));
        second.write_all(b"2000\n").unwrap();
        drop(second);
        assert_eq!(call.join().unwrap(), Ok(climate(2.0)));
    });
}

#[test]
fn a_sensor_that_keeps_failing_slows_only_the_first_call() {
    let dir = tempfile::tempdir().unwrap();
    let humidity = device(dir.path(), 0, "dht11", 4, "21400\n").join(HUMIDITY);
    garble(&humidity);
    let board = Linux::new(wiring(dir.path()));
    let time_of_a_fault = || {
        let begun = Instant::now();
        assert_says(board.dht22(4), &["pin 4", "garbled", "pull-up"]);
        begun.elapsed()
    };
    assert!(time_of_a_fault() >= PAUSE);
    let begun = Instant::now();
    until("a third question", || {
        assert!(time_of_a_fault() < PAUSE);
        begun.elapsed() > PAUSE + PAUSE / 10
    });
    mend(&humidity);
    until("the measurement", || board.dht22(4) == Ok(climate(21.4)));
}
