// Binary literals are grouped by register field.
#![allow(clippy::unwrap_used, clippy::unusual_byte_groupings)]

use std::time::Duration;

use super::*;
use crate::{Board, Slope, Step};

/// A clock that advances only in `sleep`.
#[derive(Default)]
struct ManualClock {
    passed: Mutex<Duration>,
}

const DATE: Duration = Duration::from_secs(1_790_000_000);

impl Clock for ManualClock {
    fn steady(&self) -> Duration {
        *self.passed.lock()
    }
    fn date(&self) -> Duration {
        DATE + self.steady()
    }
    fn sleep(&self, duration: Duration) {
        *self.passed.lock() += duration;
    }
}

fn board() -> (Simulated, Arc<ManualClock>) {
    let clock = Arc::new(ManualClock::default());
    (Simulated::build(PARTS.iter().collect(), 7, clock.clone()), clock)
}

fn write(data: &[u8]) -> Step {
    Step::Write(data.to_vec())
}

/// Runs an AHT20 measurement and returns the response.
fn aht20(board: &Simulated) -> Result<Vec<u8>, Fault> {
    board.i2c(0x38, &[write(&[0xAC, 0x33, 0x00]), Step::Delay(80_000), Step::Read(7)])
}

fn chip_id(board: &Simulated, address: u8) -> Result<Vec<u8>, Fault> {
    board.i2c(address, &[write(&[0xD0]), Step::Read(1)])
}

#[test]
fn every_device_responds_at_its_address() {
    let (board, _clock) = board();
    let devices: Vec<_> = board.devices().into_iter().map(|view| (view.name, view.bus)).collect();
    let expected = [
        ("bme680", "i2c 0x77"),
        ("bmp280", "i2c 0x76"),
        ("bme280", "i2c 0x75"),
        ("aht20", "i2c 0x38"),
        ("ssd1306", "i2c 0x3c"),
        ("dht22", "gpio 4"),
        ("gps", "uart"),
        ("apa102", "spi"),
        ("ws2812", "leds"),
    ];
    assert_eq!(devices, expected.map(|(name, bus)| (name.to_owned(), bus.to_owned())));
    assert_eq!(chip_id(&board, 0x77), Ok(vec![0x61]));
    assert_eq!(chip_id(&board, 0x76), Ok(vec![0x58]));
    assert_eq!(chip_id(&board, 0x75), Ok(vec![0x60]));
    assert_eq!(chip_id(&board, 0x74), Err(Fault::NoAnswer));
    for (at, (name, bus)) in expected.iter().enumerate() {
        assert!(expected[..at].iter().all(|(_, other)| other != bus), "{name}: {bus} is taken");
    }
}

#[test]
fn board_has_only_the_requested_devices() {
    let with = |names: &[&str]| Simulated::with(names, 0, Arc::new(ManualClock::default()));
    let board = with(&["bme280"]).unwrap();
    assert_eq!(chip_id(&board, 0x75), Ok(vec![0x60]));
    assert_eq!(chip_id(&board, 0x77), Err(Fault::NoAnswer));
    assert_eq!(board.screen_png(), None);

    let twice = with(&["bme280", "aht20", "bme280"]).err().unwrap().to_string();
    assert!(twice.contains("`bme280` is named twice"), "{twice}");
    let unknown = with(&["bme690"]).err().unwrap().to_string();
    assert!(unknown.contains("`bme690`") && unknown.contains("bme680"), "{unknown}");
}

#[test]
fn delays_advance_the_clock_and_boards_with_the_same_seed_agree() {
    let (first, clock) = board();
    let answer = aht20(&first).unwrap();
    assert_eq!(clock.steady(), Duration::from_millis(80));
    assert_eq!(answer[0] & 0x80, 0);
    assert_eq!(aht20(&board().0).unwrap(), answer);
}

#[test]
fn faults_of_a_sensor_show_on_the_bus() {
    let (board, _clock) = board();
    let good = aht20(&board).unwrap();
    let with = |fault| {
        board.set_fault("aht20", Some(fault)).unwrap();
        aht20(&board)
    };
    assert_eq!(with(DeviceFault::NoAnswer), Err(Fault::NoAnswer));
    assert_eq!(with(DeviceFault::Unplugged), Err(Fault::NoAnswer));
    assert_eq!(with(DeviceFault::Stuck), Err(Fault::Stuck));
    assert_eq!(chip_id(&board, 0x77), Err(Fault::Stuck), "nobody else can talk");
    let wrong = with(DeviceFault::BadChecksum).unwrap();
    assert_eq!(chip_id(&board, 0x77), Ok(vec![0x61]));
    let noise = with(DeviceFault::Noise).unwrap();
    board.set_fault("aht20", None).unwrap();
    let mended = aht20(&board).unwrap();

    let temperature = |data: &[u8]| i32::from(data[3] & 0xF) << 8 | i32::from(data[4]);
    assert!((temperature(&good) - temperature(&mended)).abs() < 4, "{good:x?} {mended:x?}");
    assert!((temperature(&good) - temperature(&noise)).abs() > 20, "{good:x?} {noise:x?}");
    assert!((temperature(&good) - temperature(&wrong)).abs() < 4, "only the checksum is wrong");
    assert!(board.devices().iter().all(|device| device.fault.is_none()));
}

#[test]
fn unplugging_resets_a_device() {
    let (board, _clock) = board();
    let measure = [write(&[0xF4]), Step::Read(1)];
    board.i2c(0x76, &[write(&[0xF4, 0b001_001_11])]).unwrap();
    board.set_fault("bmp280", Some(DeviceFault::NoAnswer)).unwrap();
    board.set_fault("bmp280", None).unwrap();
    assert_eq!(board.i2c(0x76, &measure), Ok(vec![0b001_001_11]));
    board.set_fault("bmp280", Some(DeviceFault::Unplugged)).unwrap();
    board.set_fault("bmp280", None).unwrap();
    assert_eq!(board.i2c(0x76, &measure), Ok(vec![0]));

    let red = Colour { red: 255, ..Colour::default() };
    board.show_leds(&[red; 2]).unwrap();
    assert_eq!(board.leds()[..3], [red, red, Colour::default()]);
    board.set_fault("ws2812", Some(DeviceFault::Unplugged)).unwrap();
    board.show_leds(&[red; 2]).unwrap();
    assert_eq!(board.leds(), [Colour::default(); LED_COUNT]);
    board.set_fault("ssd1306", Some(DeviceFault::Unplugged)).unwrap();
    assert_eq!(board.screen_png(), None);
}

#[test]
fn impossible_faults_are_rejected_with_a_reason() {
    let (board, _clock) = board();
    let refused = |device, fault| board.set_fault(device, Some(fault)).unwrap_err().to_string();
    let text = refused("bme680", DeviceFault::BadChecksum);
    assert!(
        text.contains("it sends no checksum") && text.contains("unplugged, no-answer"),
        "{text}"
    );
    let text = refused("apa102", DeviceFault::Stuck);
    assert!(text.contains("it cannot hold its line"), "{text}");
    let text = refused("bme690", DeviceFault::Noise);
    assert!(text.contains("no device `bme690`") && text.contains("bme680, bmp280"), "{text}");
    assert!(board.devices().iter().all(|device| device.fault.is_none()));
}

#[test]
fn the_dht22_answers_on_its_pin_only() {
    let (board, clock) = board();
    assert_eq!(board.gpio_edges(4, 1000, 10_000).unwrap().len(), 85);
    assert_eq!(clock.steady(), Duration::from_millis(11));
    assert_eq!(board.gpio_edges(5, 1000, 10_000).unwrap().len(), 1);
    assert_eq!(board.gpio_edges(4, 1000, 200).unwrap().len(), 4, "a window that is too short");
    board.set_fault("dht22", Some(DeviceFault::NoAnswer)).unwrap();
    assert_eq!(board.gpio_edges(4, 1000, 10_000).unwrap().len(), 1);
    assert_eq!(board.gpio_read(4), Ok(true));
    board.set_fault("dht22", Some(DeviceFault::Stuck)).unwrap();
    assert_eq!(board.gpio_edges(4, 1000, 10_000), Err(Fault::Stuck));
    assert_eq!(board.gpio_read(4), Ok(false));
}

#[test]
fn pins_read_back_the_written_level() {
    let (board, clock) = board();
    board.gpio_write(17, false).unwrap();
    assert_eq!(board.gpio_read(17), Ok(false));
    assert_eq!(board.gpio_edges(17, 0, 10), Ok(vec![]));
    assert_eq!(board.gpio_read(17), Ok(true), "nobody holds it any more");
    board.gpio_pwm(17, 10, 0.25).unwrap();
    let level = || {
        clock.sleep(Duration::from_millis(20));
        board.gpio_read(17).unwrap()
    };
    assert_eq!([level(), level(), level(), level(), level()], [true, false, false, false, true]);
    for fault in [board.gpio_read(28).err(), board.gpio_write(255, true).err()] {
        assert!(matches!(fault, Some(Fault::Absent(_))), "{fault:?}");
    }
}

#[test]
fn output_devices_show_the_values_set() {
    let (board, clock) = board();
    assert_eq!(board.spi(&[0, 0, 0, 0, 0xFF, 1, 2, 3, 0]).unwrap(), [0; 9]);
    assert_eq!(board.strip()[0], Colour { red: 3, green: 2, blue: 1 });
    board.fan(0.5).unwrap();
    board.beep(440, 100).unwrap();
    assert_eq!(board.fan_speed(), 0.5);
    assert_eq!(board.last_beep(), Some(Beep { frequency_hz: 440, duration_ms: 100 }));
    assert!((10.0..120.0).contains(&board.cpu_temperature().unwrap()));

    clock.sleep(Duration::from_millis(900));
    assert_eq!(board.uart_read(6).unwrap(), b"$GPGGA");
    board.set_fault("gps", Some(DeviceFault::NoAnswer)).unwrap();
    board.uart_read(1000).unwrap();
    clock.sleep(Duration::from_secs(5));
    assert_eq!(board.uart_read(1000).unwrap(), b"");
}

#[test]
fn over_limit_requests_are_rejected_before_reaching_a_device() {
    let (board, clock) = board();
    let refused = [
        board.i2c(0x38, &[Step::Delay(1_000_001)]).err(),
        board.gpio_edges(4, 100_001, 0).err(),
        board.show_leds(&[Colour::default(); LED_COUNT + 1]).err(),
        board.uart_baud(0).err(),
        board.fan(f64::INFINITY).err(),
    ];
    assert!(refused.iter().all(|fault| matches!(fault, Some(Fault::Invalid(_)))), "{refused:?}");
    assert_eq!(clock.steady(), Duration::ZERO);
}

#[test]
fn an_edge_between_two_waits_is_reported_once() {
    let (board, clock) = board();
    let wait = |pin, slope| board.gpio_wait(pin, slope, Duration::from_secs(1)).unwrap();
    assert!(!wait(17, Slope::Falling));
    assert_eq!(clock.steady(), Duration::from_secs(1));
    board.gpio_write(17, false).unwrap();
    board.gpio_write(17, true).unwrap();
    assert!(wait(17, Slope::Falling));
    assert!(!wait(17, Slope::Falling));

    assert!(!wait(4, Slope::Both));
    board.set_fault("dht22", Some(DeviceFault::Stuck)).unwrap();
    assert!(!wait(4, Slope::Rising));
    assert!(wait(4, Slope::Both));
    assert!(matches!(board.gpio_wait(28, Slope::Both, Duration::ZERO), Err(Fault::Absent(_))));
}

#[test]
fn a_pwm_line_has_edges_however_short_its_pulses_are() {
    let (board, clock) = board();
    board.gpio_pwm(18, 1, 0.0001).unwrap();
    clock.sleep(Duration::from_millis(5));
    assert_eq!(board.gpio_wait(18, Slope::Rising, Duration::from_secs(5)), Ok(true));
    assert_eq!(clock.steady(), Duration::from_millis(1005));
}

#[test]
fn all_bus_names_map_to_the_same_devices() {
    let (board, _clock) = board();
    let shed = board.on_bus("shed").unwrap();
    let chip_id = || shed.i2c(0x77, &[write(&[0xD0]), Step::Read(1)]);
    assert_eq!(chip_id(), Ok(vec![0x61]));
    board.set_fault("bme680", Some(DeviceFault::Unplugged)).unwrap();
    assert_eq!(chip_id(), Err(Fault::NoAnswer));
}
