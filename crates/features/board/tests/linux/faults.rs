//! Tests missing, wrong-type and hung device files.

use althing_testing::promise;
use std::io::Write as _;
use std::time::{Duration, Instant};
use std::{fs, thread};

use althing_board::linux::Wiring;
use althing_board::{Board, Colour, Fault, Linux, Slope, Step};

use crate::pwm::{channel, shown};
use crate::uart::{plug, receive};
use crate::{assert_says, pipe, strip, until, wiring};

#[test]
fn missing_device_error_includes_the_path_and_fix() {
    let dir = tempfile::tempdir().unwrap();
    let board = Linux::new(Wiring { strip: strip(dir.path(), "leds"), ..wiring(dir.path()) });
    for (result, file, remedy) in [
        (board.i2c(0x48, &[Step::Read(1)]).map(drop), "i2c", "dtparam=i2c_arm=on"),
        (board.spi(&[0]).map(drop), "spi", "dtparam=spi=on"),
        (board.show_leds(&[Colour::default()]), "leds", "`led_spi`"),
        (board.uart_read(1).map(drop), "uart", "enable_uart=1"),
        (board.gpio_read(4).map(drop), "gpiochip", "`gpio`"),
        (board.gpio_wait(4, Slope::Both, Duration::ZERO).map(drop), "gpiochip", "`gpio`"),
    ] {
        assert!(matches!(result, Err(Fault::Absent(_))), "{result:?}");
        assert_says(result, &[dir.path().join(file).to_str().unwrap(), remedy]);
    }
    assert_says(board.beep(440, 1), &["no buzzer", "`buzzer`"]);
    assert_says(board.fan(1.0), &["no fan", "`fan`"]);
}

#[test]
fn a_non_device_file_is_reported_and_left_unchanged() {
    let dir = tempfile::tempdir().unwrap();
    let files = ["i2c", "spi", "gpiochip", "uart"].map(|name| dir.path().join(name));
    files.iter().for_each(|file| fs::write(file, "notes").unwrap());
    let board = Linux::new(wiring(dir.path()));
    assert_says(board.i2c(0x48, &[Step::Write(vec![1])]), &["i2c: is the wrong kind of file"]);
    assert_says(board.spi(&[1]), &["spi: is the wrong kind of file"]);
    assert_says(board.gpio_write(4, true), &["gpiochip: is the wrong kind of file"]);
    assert_says(board.uart_write(&[1]), &["uart: ", "`uart`"]);
    assert!(files.iter().all(|file| fs::read(file).unwrap() == b"notes"));
}

#[test]
fn plugins_cannot_use_the_led_strips_spi_bus() {
    let dir = tempfile::tempdir().unwrap();
    let board = Linux::new(Wiring { strip: strip(dir.path(), "spi"), ..wiring(dir.path()) });
    assert_says(board.spi(&[1]), &["the LED strip is using this bus"]);
    assert!(matches!(board.show_leds(&[Colour::default(); 4]), Err(Fault::Invalid(_))));
}

#[test]
fn a_hung_device_times_out_without_blocking_others() {
    let dir = tempfile::tempdir().unwrap();
    let hung = channel(dir.path(), "pwm0");
    let sound = channel(dir.path(), "pwm1");
    pipe(&hung.join("period"));
    let mut device = plug(&dir.path().join("uart"));
    let pwm = [(18, hung.clone()), (19, sound)].into();
    let board = Linux::new(Wiring { pwm, fan: Some(18), ..wiring(dir.path()) });
    let hangs = |speed| assert_says(board.fan(speed), &["pwm0", "timed out"]);

    let begun = Instant::now();
    thread::scope(|scope| {
        for _ in 0..4 {
            scope.spawn(|| hangs(0.5));
        }
    });
    // A call that waits for the device takes a second or more. Load may delay a few other calls, but not most.
    let has_waited = |_: &u32| {
        let called = Instant::now();
        hangs(1.0);
        called.elapsed() >= Duration::from_secs(1)
    };
    assert!((0..100).filter(has_waited).count() < 10, "only the first calls wait");
    promise("104 calls of a device that hangs", begun.elapsed(), Duration::from_secs(10));
    board.gpio_pwm(19, 50, 0.5).unwrap();
    board.uart_read(1).unwrap();
    device.write_all(b"on").unwrap();
    assert_eq!(receive(&board, 2), b"on");

    let mut release = fs::File::options().write(true).open(hung.join("period")).unwrap();
    fs::remove_file(hung.join("period")).unwrap();
    fs::write(hung.join("period"), "0").unwrap();
    release.write_all(b"0").unwrap();
    drop(release);
    until("the device to work again", || board.fan(0.25).is_ok());
    assert_eq!(shown(&hung), ["40000", "10000", "1"]);
}
