//! The catalogue of simulated devices, and their per-board state.

use std::fmt;
use std::time::Duration;

use super::aht20::Aht20;
use super::apa102::Strip;
use super::bme680::Bme680;
use super::bmx280::{BME280, BMP280, Bmx280};
use super::bosch::OnBus;
use super::dht22::Dht22;
use super::fault::{DeviceFault, list};
use super::gps::Gps;
use super::model::Model;
use super::pins::{Line, Watch};
use super::ssd1306::Ssd1306;
use super::{Beep, LED_COUNT};
use crate::{Colour, Fault};

use DeviceFault::{BadChecksum, NoAnswer, Noise, Stuck, Unplugged};

/// Where a device is connected. Unique per device.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Bus {
    I2c(u8),
    Spi,
    Uart,
    Gpio(u8),
    Leds,
}

impl fmt::Display for Bus {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Bus::I2c(address) => write!(formatter, "i2c {address:#04x}"),
            Bus::Spi => formatter.write_str("spi"),
            Bus::Uart => formatter.write_str("uart"),
            Bus::Gpio(pin) => write!(formatter, "gpio {pin}"),
            Bus::Leds => formatter.write_str("leds"),
        }
    }
}

/// A device that a board can have.
pub(super) struct Part {
    pub(super) name: &'static str,
    pub(super) bus: Bus,
    /// Supported failure modes.
    faults: &'static [DeviceFault],
    /// The model, if the device is on the I²C bus.
    model: fn() -> Option<Box<dyn Model>>,
}

pub(super) const DHT22_PIN: u8 = 4;
const DISPLAY: Bus = Bus::I2c(0x3C);

const WITHOUT_CHECKSUM: &[DeviceFault] = &[Unplugged, NoAnswer, Stuck, Noise];

/// All devices, each on its own bus or address.
pub(super) static PARTS: [Part; 9] = [
    part("bme680", Bus::I2c(0x77), WITHOUT_CHECKSUM, || Some(Box::new(OnBus::new(Bme680::new())))),
    part("bmp280", Bus::I2c(0x76), WITHOUT_CHECKSUM, || {
        Some(Box::new(OnBus::new(Bmx280::new(BMP280))))
    }),
    // The BME680 and BMP280 occupy both of this chip's addresses, so simulate an address translator.
    part("bme280", Bus::I2c(0x75), WITHOUT_CHECKSUM, || {
        Some(Box::new(OnBus::new(Bmx280::new(BME280))))
    }),
    part("aht20", Bus::I2c(0x38), &DeviceFault::ALL, || Some(Box::new(Aht20::default()))),
    part("ssd1306", DISPLAY, &[Unplugged, NoAnswer, Stuck], || Some(Box::new(Ssd1306::new()))),
    part("dht22", Bus::Gpio(DHT22_PIN), &DeviceFault::ALL, || None),
    part("gps", Bus::Uart, &[Unplugged, NoAnswer, BadChecksum, Noise], || None),
    part("apa102", Bus::Spi, &[Unplugged], || None),
    part("ws2812", Bus::Leds, &[Unplugged], || None),
];

const fn part(
    name: &'static str,
    bus: Bus,
    faults: &'static [DeviceFault],
    model: fn() -> Option<Box<dyn Model>>,
) -> Part {
    Part { name, bus, faults, model }
}

/// Looks up devices by name, rejecting unknown and duplicate names.
pub(super) fn named(names: &[&str]) -> Result<Vec<&'static Part>, Fault> {
    let mut parts: Vec<&Part> = Vec::new();
    for name in names {
        let Some(part) = PARTS.iter().find(|part| part.name == *name) else {
            let known: Vec<_> = PARTS.iter().map(|part| part.name).collect();
            let known = known.join(", ");
            let reason = format!("there is no simulated device `{name}`; expected one of: {known}");
            return Err(Fault::Invalid(reason));
        };
        if parts.iter().any(|other| other.bus == part.bus) {
            let reason = format!("the device `{name}` is named twice: a board has one of each");
            return Err(Fault::Invalid(reason));
        }
        parts.push(part);
    }
    Ok(parts)
}

/// A device of this board.
pub(super) struct Device {
    pub(super) part: &'static Part,
    pub(super) fault: Option<DeviceFault>,
    pub(super) model: Option<Box<dyn Model>>,
}

/// Number of GPIO pins, as on a Raspberry Pi.
pub(super) const PIN_COUNT: usize = 28;

#[derive(Default)]
pub(super) struct State {
    pub(super) devices: Vec<Device>,
    pub(super) dht22: Dht22,
    pub(super) gps: Gps,
    pub(super) strip: Strip,
    pub(super) leds: [Colour; LED_COUNT],
    pub(super) lines: [Line; PIN_COUNT],
    pub(super) watches: [Option<Watch>; PIN_COUNT],
    pub(super) fan_speed: f64,
    pub(super) beep: Option<Beep>,
}

impl State {
    pub(super) fn new(parts: Vec<&'static Part>) -> State {
        let device = |part: &'static Part| Device { part, fault: None, model: (part.model)() };
        let devices = parts.into_iter().map(device).collect();
        State { devices, gps: Gps::new(), ..State::default() }
    }

    /// The display, if it has power.
    pub(super) fn display(&self) -> Option<&dyn Model> {
        let device = self.devices.iter().find(|device| device.part.bus == DISPLAY)?;
        Some(device.model.as_ref().filter(|_| device.fault != Some(Unplugged))?.as_ref())
    }

    /// The fault of the device at `bus`. A missing device counts as unplugged.
    pub(super) fn fault(&self, bus: Bus) -> Option<DeviceFault> {
        let device = self.devices.iter().find(|device| device.part.bus == bus);
        device.map_or(Some(Unplugged), |device| device.fault)
    }

    pub(super) fn set_fault(
        &mut self,
        name: &str,
        fault: Option<DeviceFault>,
        now: Duration,
    ) -> Result<(), Fault> {
        let Some(device) = self.devices.iter_mut().find(|device| device.part.name == name) else {
            let known: Vec<_> = self.devices.iter().map(|device| device.part.name).collect();
            let known = known.join(", ");
            return Err(Fault::Absent(format!(
                "this board has no device `{name}`; it has: {known}"
            )));
        };
        if let Some(fault) = fault.filter(|fault| !device.part.faults.contains(fault)) {
            let why = fault.why_not();
            let possible = list(device.part.faults);
            let reason =
                format!("{name} cannot have the fault `{fault}`: {why}; it can have: {possible}");
            return Err(Fault::Invalid(reason));
        }
        let had_power = device.fault != Some(Unplugged);
        let has_power = fault != Some(Unplugged);
        device.fault = fault;
        if had_power == has_power {
            return Ok(());
        }
        device.model = (device.part.model)();
        if let Some(model) = &mut device.model {
            model.power_on(now);
        }
        match device.part.bus {
            Bus::Spi => self.strip = Strip::default(),
            Bus::Leds => self.leds = Default::default(),
            Bus::Gpio(_) => self.dht22 = Dht22::default(),
            Bus::Uart => self.gps.power_on(now),
            Bus::I2c(_) => {}
        }
        Ok(())
    }
}
