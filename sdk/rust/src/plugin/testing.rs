//! A fake board for native tests. Set its inputs, then inspect what a driver did.

use crate::{
    log::Level,
    plugin::{
        Colour, Driver, Fault, Measured, Reading,
        gpio::{Climate, Edge},
        i2c::Step,
        system::MemoryUse,
    },
};
use std::{cell::RefCell, collections::BTreeMap};

/// Number of LEDs on the board.
const LED_COUNT: usize = 8;

/// A fake I²C device whose registers default to zero.
///
/// The first byte of a write selects a register, and the remaining bytes set consecutive registers. A read continues
/// from there.
#[derive(Clone, Debug)]
pub struct Registers {
    /// The register values.
    pub values: [u8; 256],
    /// Log of the writes that set at least one register.
    pub writes: Vec<Vec<u8>>,
    next: u8,
}

impl Registers {
    /// Creates a device from pairs of a start register and consecutive values.
    pub fn new(values: &[(u8, &[u8])]) -> Self {
        let mut device = Self { values: [0; 256], writes: Vec::new(), next: 0 };
        for (register, data) in values {
            device.set(*register, data);
        }
        device
    }

    /// Sets consecutive registers, starting at `register`.
    pub fn set(&mut self, register: u8, data: &[u8]) {
        self.next = register;
        for byte in data {
            self.values[usize::from(self.next)] = *byte;
            self.next = self.next.wrapping_add(1);
        }
    }

    fn write(&mut self, data: &[u8]) {
        let Some((register, values)) = data.split_first() else { return };
        self.set(*register, values);
        if !values.is_empty() {
            self.writes.push(data.to_vec());
        }
    }

    fn read(&mut self) -> u8 {
        let value = self.values[usize::from(self.next)];
        self.next = self.next.wrapping_add(1);
        value
    }
}

/// A fake board. Missing hardware fails as it would on a real machine.
#[derive(Clone, Debug, Default)]
pub struct FakeBoard {
    /// The device, or the fault to return, for each I²C address.
    pub devices: BTreeMap<u8, Result<Registers, Fault>>,
    /// The total delay requested on the I²C bus. The fake does not sleep.
    pub waited_us: u64,
    /// Data sent over SPI. The fake device responds with zeros.
    pub spi: Vec<Vec<u8>>,
    /// Serial input waiting to be read by the driver.
    pub received: Vec<u8>,
    /// Serial output written by the driver.
    pub sent: Vec<u8>,
    /// The serial baud rate.
    pub baud: u32,
    /// The level of each pin, where true is high.
    pub pins: BTreeMap<u8, bool>,
    /// The edges that `gpio::edges` returns for each pin.
    pub edges: BTreeMap<u8, Vec<Edge>>,
    /// The results of `gpio::dht22`, by pin. Other pins have no kernel driver.
    pub dht22s: BTreeMap<u8, Result<Climate, Fault>>,
    /// The frequency and duty cycle of each PWM line.
    pub pwm: BTreeMap<u8, (u32, f64)>,
    /// The current LED colours.
    pub leds: [Colour; LED_COUNT],
    /// The CPU temperature, if available.
    pub cpu_temperature: Option<f64>,
    /// The load average, if available.
    pub load: Option<f64>,
    /// Memory usage, if available.
    pub memory: Option<MemoryUse>,
    /// Uptime in seconds, if available.
    pub uptime: Option<u64>,
    /// Frequency and duration of each sound.
    pub beeps: Vec<(u32, u32)>,
    /// The speed of the fan.
    pub fan_speed: f64,
    /// Readings from other plugins.
    pub measured: Vec<Measured>,
    /// The plugin's log.
    pub lines: Vec<(Level, String)>,
}

thread_local! {
    /// The fake board active on this thread.
    static CURRENT: RefCell<Option<FakeBoard>> = const { RefCell::new(None) };
}

impl FakeBoard {
    /// Polls `driver` on this board.
    pub fn poll(&mut self, driver: &mut impl Driver) -> Vec<Reading> {
        self.run(|| driver.poll())
    }

    /// Runs `part` with this board as the host.
    pub fn run<T>(&mut self, part: impl FnOnce() -> T) -> T {
        let before = CURRENT.replace(Some(std::mem::take(self)));
        let output = part();
        *self = CURRENT.replace(before).unwrap_or_default();
        output
    }
}

/// Appends a line to the active board's log. Returns false if no board is active.
pub(crate) fn log(level: Level, text: &str) -> bool {
    CURRENT.with_borrow_mut(|board| {
        board.as_mut().map(|board| board.lines.push((level, text.to_owned()))).is_some()
    })
}

/// Fakes of the host's imports, with the same names.
pub(crate) mod host {
    use super::{CURRENT, Climate, Edge, FakeBoard, Fault, Measured, MemoryUse, Step};

    type Result<T> = std::result::Result<T, Fault>;

    fn with<T>(act: impl FnOnce(&mut FakeBoard) -> T) -> T {
        CURRENT.with_borrow_mut(|board| match board {
            Some(board) => act(board),
            None => panic!("there is no board here: poll the driver with `FakeBoard::poll`"),
        })
    }

    fn line<T>(value: Option<T>, pin: u8) -> Result<T> {
        value.ok_or_else(|| Fault::Absent(format!("the board has no line {pin}")))
    }

    fn told<T>(value: Option<T>) -> Result<T> {
        value.ok_or_else(|| Fault::Absent("the machine does not tell it".into()))
    }

    pub(crate) mod i2c {
        use super::{Fault, Result, Step, with};

        pub(crate) fn run(address: u8, steps: &[Step]) -> Result<Vec<u8>> {
            with(|board| {
                let device = board.devices.get_mut(&address).ok_or(Fault::NoAnswer)?;
                let device = device.as_mut().map_err(|fault| fault.clone())?;
                let mut answer = Vec::new();
                for step in steps {
                    match step {
                        Step::Write(data) => device.write(data),
                        Step::Read(count) => answer.extend((0..*count).map(|_| device.read())),
                        Step::Delay(us) => board.waited_us += u64::from(*us),
                    }
                }
                Ok(answer)
            })
        }
    }

    pub(crate) mod spi {
        use super::{Result, with};

        pub(crate) fn transfer(data: &[u8]) -> Result<Vec<u8>> {
            with(|board| board.spi.push(data.to_vec()));
            Ok(vec![0; data.len()])
        }
    }

    pub(crate) mod uart {
        use super::{Result, with};

        pub(crate) fn read(count_max: u32) -> Result<Vec<u8>> {
            with(|board| {
                let count = board.received.len().min(count_max as usize);
                Ok(board.received.drain(..count).collect())
            })
        }

        pub(crate) fn write(data: &[u8]) -> Result<u32> {
            with(|board| board.sent.extend(data));
            Ok(data.len() as u32)
        }

        pub(crate) fn set_baud(rate: u32) -> Result<()> {
            with(|board| board.baud = rate);
            Ok(())
        }
    }

    pub(crate) mod gpio {
        use super::{Climate, Edge, Result, line, with};

        pub(crate) fn read(pin: u8) -> Result<bool> {
            with(|board| line(board.pins.get(&pin).copied(), pin))
        }

        pub(crate) fn write(pin: u8, high: bool) -> Result<()> {
            with(|board| board.pins.insert(pin, high));
            Ok(())
        }

        pub(crate) fn edges(pin: u8, _low_us: u32, window_us: u32) -> Result<Vec<Edge>> {
            with(|board| {
                let edges = line(board.edges.get(&pin), pin)?.iter();
                Ok(edges.filter(|edge| edge.at_us <= window_us).copied().collect())
            })
        }

        pub(crate) fn dht22(pin: u8) -> Result<Option<Climate>> {
            with(|board| board.dht22s.get(&pin).cloned().transpose())
        }

        pub(crate) fn pwm(pin: u8, frequency_hz: u32, duty: f64) -> Result<()> {
            with(|board| board.pwm.insert(pin, (frequency_hz, duty)));
            Ok(())
        }
    }

    pub(crate) mod leds {
        use super::{Fault, Result, with};
        use crate::plugin::Colour;

        pub(crate) fn set(index: u8, colour: Colour) -> Result<()> {
            with(|board| {
                let led = board.leds.get_mut(usize::from(index));
                let led = led.ok_or_else(|| Fault::Absent(format!("LED {index}: is not there")))?;
                *led = colour;
                Ok(())
            })
        }

        pub(crate) fn all(colour: Colour) -> Result<()> {
            with(|board| board.leds.fill(colour));
            Ok(())
        }
    }

    pub(crate) mod system {
        use super::{MemoryUse, Result, told, with};

        pub(crate) fn cpu_temperature() -> Result<f64> {
            told(with(|board| board.cpu_temperature))
        }

        pub(crate) fn load() -> Result<f64> {
            told(with(|board| board.load))
        }

        pub(crate) fn memory() -> Result<MemoryUse> {
            told(with(|board| board.memory))
        }

        pub(crate) fn uptime() -> Result<u64> {
            told(with(|board| board.uptime))
        }
    }

    pub(crate) mod buzzer {
        use super::{Result, with};

        pub(crate) fn beep(frequency_hz: u32, duration_ms: u32) -> Result<()> {
            with(|board| board.beeps.push((frequency_hz, duration_ms)));
            Ok(())
        }
    }

    pub(crate) mod fan {
        use super::{Result, with};

        pub(crate) fn set(speed: f64) -> Result<()> {
            with(|board| board.fan_speed = speed);
            Ok(())
        }
    }

    pub(crate) mod sensors {
        use super::{Measured, with};

        pub(crate) fn latest() -> Vec<Measured> {
            with(|board| board.measured.clone())
        }
    }
}
