//! Tests the fan, buzzer and PWM against a fake sysfs tree.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, thread};

use althing_board::linux::Wiring;
use althing_board::{Board, Fault, Linux};

use crate::{assert_says, until, wiring};

const FILES: [&str; 3] = ["period", "duty_cycle", "enable"];

/// Creates a channel directory atomically, as the kernel does.
pub(crate) fn channel(dir: &Path, name: &str) -> PathBuf {
    let new = dir.join("new");
    fs::create_dir(&new).unwrap();
    FILES.iter().for_each(|file| fs::write(new.join(file), "0\n").unwrap());
    fs::rename(new, dir.join(name)).unwrap();
    dir.join(name)
}

pub(crate) fn shown(channel: &Path) -> [String; 3] {
    FILES.map(|file| fs::read_to_string(channel.join(file)).unwrap().trim().to_owned())
}

#[test]
fn fan_and_pin_pwm_write_period_and_duty_cycle() {
    let dir = tempfile::tempdir().unwrap();
    let folder = channel(dir.path(), "pwm1");
    let pwm = [(19, folder.clone())].into();
    let board = Linux::new(Wiring { pwm, fan: Some(19), ..wiring(dir.path()) });
    board.fan(0.25).unwrap();
    assert_eq!(shown(&folder), ["40000", "10000", "1"]);
    board.fan(0.0).unwrap();
    assert_eq!(shown(&folder), ["40000", "0", "1"]);
    board.gpio_pwm(19, 50, 0.075).unwrap();
    assert_eq!(shown(&folder), ["20000000", "1500000", "1"]);
    board.gpio_write(19, true).unwrap();
    assert_eq!(shown(&folder), ["1000000", "1000000", "1"]);
    assert!(matches!(board.fan(f64::NAN), Err(Fault::Invalid(_))));
    assert_says(board.gpio_read(19), &["pin 19 cannot be an input"]);
    assert_says(board.gpio_pwm(18, 50, 0.5), &["pin 18 has no PWM"]);
}

#[test]
fn a_channel_is_exported_at_its_first_use() {
    let dir = tempfile::tempdir().unwrap();
    let export = dir.path().join("export");
    let folder = dir.path().join("pwm2");
    let pwm = [(18, folder.clone())].into();
    let board = Linux::new(Wiring { pwm, ..wiring(dir.path()) });
    assert_says(board.gpio_pwm(18, 50, 0.5), &["pwm2", "dtoverlay=pwm-2chan"]);
    fs::write(&export, "").unwrap();
    thread::scope(|scope| {
        scope.spawn(|| {
            until("the export", || fs::read_to_string(&export).unwrap() == "2");
            channel(dir.path(), "pwm2");
        });
        until("the channel", || board.gpio_pwm(18, 50, 0.5).is_ok());
    });
    assert_eq!(shown(&folder), ["20000000", "10000000", "1"]);
}

#[test]
fn a_beep_ends_on_timeout_on_drop_and_after_a_crash() {
    let dir = tempfile::tempdir().unwrap();
    let folder = channel(dir.path(), "pwm0");
    let is_silent = || shown(&folder)[1] == "0";
    fs::write(folder.join("duty_cycle"), "250000").unwrap();
    let pwm = [(18, folder.clone())].into();
    let board = Linux::new(Wiring { pwm, buzzer: Some(18), ..wiring(dir.path()) });
    until("silence at the start", is_silent);

    board.beep(2000, 10_000).unwrap();
    assert_eq!(shown(&folder), ["500000", "250000", "1"]);
    let begun = Instant::now();
    board.beep(440, 100).unwrap();
    until("the end of the second sound", is_silent);
    assert!((100..9000).contains(&begun.elapsed().as_millis()), "{:?}", begun.elapsed());

    let begun = Instant::now();
    board.beep(2000, 10_000).unwrap();
    drop(board);
    assert!(
        is_silent() && begun.elapsed() < Duration::from_secs(10),
        "the sound has run its course"
    );
}
