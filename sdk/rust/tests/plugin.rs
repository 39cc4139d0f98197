//! Tests drivers against the fake board.
#![allow(clippy::unwrap_used, missing_docs)]

use althing_sdk::{
    driver, info,
    log::Level,
    plugin::{
        Colour, Driver, Fault, Quality, Reading, buzzer, fan, gpio,
        i2c::{self, Step},
        leds, sensors, spi, system,
        testing::{FakeBoard, Registers},
        uart,
    },
};

/// Counts its polls, and reads the id of a chip.
#[derive(Default)]
struct Chip {
    polls: u32,
}

impl Driver for Chip {
    fn poll(&mut self) -> Vec<Reading> {
        self.polls += 1;
        info!("poll {}", self.polls);
        let id = match i2c::write_read(0x76, &[0xD0], 1) {
            Ok(id) => Reading::new("id", id[0].into(), ""),
            Err(fault) => Reading::bad("id", "", fault),
        };
        vec![id, Reading::uncertain("polls", self.polls.into(), "", "it only counts")]
    }
}

driver!(Chip);

#[test]
fn a_driver_keeps_its_state_between_polls() {
    let (mut board, mut chip) = (FakeBoard::default(), Chip::default());
    let why = |fault: &Fault| Quality::Bad(fault.to_string());
    assert_eq!(board.poll(&mut chip)[0].quality, why(&Fault::NoAnswer));
    board.devices.insert(0x76, Err(Fault::Stuck));
    assert_eq!(board.poll(&mut chip)[0].quality, why(&Fault::Stuck));
    board.devices.insert(0x76, Ok(Registers::new(&[(0xD0, &[0x60])])));
    let readings = board.poll(&mut chip);
    assert_eq!((readings[0].value, readings[1].value), (Some(96.0), Some(3.0)));
    assert_eq!(readings[1].quality, Quality::Uncertain("it only counts".into()));
    assert_eq!(board.lines[2], (Level::Info, "poll 3".to_owned()));
}

#[test]
fn the_register_address_auto_increments() {
    let mut board = FakeBoard::default();
    board.devices.insert(1, Ok(Registers::new(&[(0xFF, &[7, 8])])));
    let steps = [
        Step::Write(vec![0xFF]),
        Step::Read(1),
        Step::Delay(1500),
        Step::Read(2),
        Step::Write(vec![1, 9]),
        Step::Write(vec![]),
        Step::Write(vec![1]),
        Step::Read(1),
    ];
    assert_eq!(board.run(|| i2c::run(1, &steps)), Ok(vec![7, 8, 0, 9]));
    assert_eq!(board.waited_us, 1500);
    assert_eq!(board.devices[&1].as_ref().unwrap().writes, [[1, 9]]);
}

#[test]
fn dht22_kernel_driver_is_available_only_on_configured_pins() {
    let climate = gpio::Climate { celsius: 21.5, humidity_percent: 40.0 };
    let dht22s = [(4, Ok(climate)), (5, Err(Fault::NoAnswer))].into();
    let answers = FakeBoard { dht22s, ..FakeBoard::default() }.run(|| [4, 5, 6].map(gpio::dht22));
    assert_eq!(answers, [Ok(Some(climate)), Err(Fault::NoAnswer), Ok(None)]);
}

#[test]
fn the_fake_board_supports_the_other_peripherals() {
    let mut board = FakeBoard { received: b"abc".to_vec(), ..FakeBoard::default() };
    let edges = [gpio::Edge { high: true, at_us: 5 }, gpio::Edge { high: false, at_us: 50 }];
    board.edges.insert(4, edges.to_vec());
    board.uptime = Some(60);
    let red = Colour { red: 255, ..Colour::default() };
    let all = || -> Result<(), Fault> {
        assert_eq!((uart::read(2)?, uart::read(2)?), (b"ab".to_vec(), b"c".to_vec()));
        assert_eq!((uart::write(&[1, 2])?, spi::transfer(&[3])?), (2, vec![0]));
        assert_eq!((gpio::edges(4, 0, 10)?, system::uptime()?), (edges[..1].to_vec(), 60));
        uart::set_baud(4800)?;
        gpio::write(5, true)?;
        gpio::pwm(6, 50, 0.5)?;
        leds::all(red)?;
        leds::set(1, Colour::default())?;
        buzzer::beep(440, 10)?;
        fan::set(0.5)
    };
    assert_eq!(board.run(all), Ok(()));
    assert_eq!((board.sent.as_slice(), board.spi.len(), board.baud), (&[1, 2][..], 1, 4800));
    assert_eq!((board.pins[&5], board.pwm[&6], board.fan_speed), (true, (50, 0.5), 0.5));
    assert_eq!((board.leds[0], board.leds[1], board.beeps[0]), (red, Colour::default(), (440, 10)));
    board.run(|| {
        assert_eq!((gpio::read(5), sensors::latest()), (Ok(true), vec![]));
        for missing in [gpio::read(1).err(), leds::set(8, red).err(), system::load().err()] {
            assert!(matches!(missing, Some(Fault::Absent(_))), "{missing:?}");
        }
    });
}
