//! Real hardware, accessed through Linux device files.
//!
//! Device files are opened lazily and reopened after errors, so a node can start without its hardware and pick up
//! hot-plugged devices.
//!
//! | file | what |
//! |---|---|
//! | `wiring` | device file paths |
//! | `port` | queueing and timeouts |
//! | `remedy` | user-facing messages for OS errors |
//! | `i2c`, `smbus`, `spi`, `uart` | the buses |
//! | `pins`, `gpio`, `pwm` | the pins |
//! | `strip`, `buzzer`, `dht22` | devices that need better timing than a plugin has |

mod buzzer;
mod dht22;
mod gpio;
mod i2c;
mod pins;
mod port;
mod pwm;
mod remedy;
mod smbus;
mod spi;
mod strip;
mod uart;
mod wiring;

use std::sync::Arc;
use std::time::Duration;

pub use pwm::pwm_channel;
pub use strip::LEDS_MAX;
pub use uart::UART_READ_BYTES_MAX;
pub use wiring::{Buses, LedChip, Strip, Wiring};

use crate::{Board, Climate, Colour, Edge, Fault, Slope, Step, check};
use buzzer::Buzzer;
use pins::Pins;
use port::Ports;

/// The standard PWM frequency for four-wire fans.
const FAN_HZ: u32 = 25_000;
/// Arbitrary PWM frequency for driving a constant level.
const LEVEL_HZ: u32 = 1000;

/// A handle to the board, bound to one set of buses.
pub struct Linux {
    buses: Buses,
    shared: Arc<Shared>,
}

struct Shared {
    wiring: Wiring,
    i2c: Ports<Option<i2c::Bus>>,
    spi: Ports<Option<spi::Bus>>,
    uart: Ports<uart::Line>,
    pins: Arc<Pins>,
    buzzer: Option<Buzzer>,
    dht22: Ports<dht22::Sensor>,
}

impl Linux {
    /// Creates the board. Silences the buzzer but does not touch other hardware.
    pub fn new(wiring: Wiring) -> Linux {
        let pins = Arc::new(Pins::new(&wiring));
        let shared = Shared {
            i2c: Ports::default(),
            spi: Ports::default(),
            uart: Ports::default(),
            buzzer: wiring.buzzer.map(|pin| Buzzer::start(Arc::clone(&pins), pin)),
            dht22: Ports::default(),
            pins,
            wiring,
        };
        Linux { buses: shared.wiring.buses.clone(), shared: Arc::new(shared) }
    }
}

fn unwired(part: &str) -> Fault {
    Fault::Absent(format!("this board has no {part}; set `{part}` in [board] of host.toml"))
}

impl Board for Linux {
    fn on_bus(&self, name: &str) -> Result<Arc<dyn Board>, Fault> {
        let named = &self.shared.wiring.named;
        let buses = named.get(name).ok_or_else(|| {
            let known: Vec<_> = named.keys().collect();
            Fault::Absent(format!(
                "bus {name:?}: is unknown; add it to [board.buses] of host.toml, which has {known:?}"
            ))
        })?;
        Ok(Arc::new(Linux { buses: buses.clone(), shared: Arc::clone(&self.shared) }))
    }

    fn i2c(&self, address: u8, steps: &[Step]) -> Result<Vec<u8>, Fault> {
        check::i2c(address, steps)?;
        i2c::run(&self.shared.i2c.at(&self.buses.i2c), address, steps)
    }

    fn spi(&self, data: &[u8]) -> Result<Vec<u8>, Fault> {
        let Buses { spi: path, spi_hz, spi_mode, .. } = &self.buses;
        // An LED strip has no chip select, so it would display these bytes.
        if self.shared.wiring.strip.as_ref().is_some_and(|strip| strip.spi == *path) {
            return Err(Fault::Absent(format!(
                "{}: the LED strip is using this bus; choose another with `spi` in [board] of host.toml",
                path.display()
            )));
        }
        let clock = spi::Clock { hz: *spi_hz, mode: *spi_mode };
        spi::transfer(&self.shared.spi.at(path), &remedy::SPI, clock, data.to_vec())
    }

    fn uart_read(&self, len_max: usize) -> Result<Vec<u8>, Fault> {
        uart::read(&self.shared.uart.at(&self.buses.uart), self.buses.baud, len_max)
    }

    fn uart_write(&self, data: &[u8]) -> Result<usize, Fault> {
        uart::write(&self.shared.uart.at(&self.buses.uart), self.buses.baud, data.to_vec())
    }

    fn uart_baud(&self, rate: u32) -> Result<(), Fault> {
        check::baud(rate)?;
        uart::set_baud(&self.shared.uart.at(&self.buses.uart), rate)
    }

    fn gpio_read(&self, pin: u8) -> Result<bool, Fault> {
        self.shared.pins.input(pin)?.read(pin)
    }

    fn gpio_write(&self, pin: u8, high: bool) -> Result<(), Fault> {
        self.shared.pins.drive(pin, LEVEL_HZ, high.into())
    }

    fn gpio_edges(&self, pin: u8, low_us: u32, window_us: u32) -> Result<Vec<Edge>, Fault> {
        check::edges(low_us, window_us)?;
        self.shared.pins.input(pin)?.edges(pin, low_us, window_us)
    }

    fn gpio_wait(&self, pin: u8, slope: Slope, within: Duration) -> Result<bool, Fault> {
        self.shared.pins.input(pin)?.wait(pin, slope, within)
    }

    fn dht22(&self, pin: u8) -> Result<Option<Climate>, Fault> {
        dht22::read(&self.shared.dht22, &self.shared.wiring.iio, pin)
    }

    fn gpio_pwm(&self, pin: u8, frequency_hz: u32, duty: f64) -> Result<(), Fault> {
        check::pwm(frequency_hz, duty)?;
        self.shared.pins.pwm(pin, frequency_hz, duty)
    }

    fn led_count(&self) -> usize {
        self.shared.wiring.strip.as_ref().map_or(0, |strip| strip.count)
    }

    fn show_leds(&self, colours: &[Colour]) -> Result<(), Fault> {
        check::leds(colours, self.led_count())?;
        let Some(strip) = &self.shared.wiring.strip else { return Ok(()) };
        let (clock, frame) = strip::frame(strip.chip, colours);
        spi::transfer(&self.shared.spi.at(&strip.spi), &remedy::STRIP, clock, frame).map(drop)
    }

    fn beep(&self, frequency_hz: u32, duration_ms: u32) -> Result<(), Fault> {
        check::beep(frequency_hz, duration_ms)?;
        let buzzer = self.shared.buzzer.as_ref().ok_or_else(|| unwired("buzzer"))?;
        buzzer.beep(frequency_hz, Duration::from_millis(duration_ms.into()))
    }

    fn fan(&self, speed: f64) -> Result<(), Fault> {
        check::fan(speed)?;
        let pin = self.shared.wiring.fan.ok_or_else(|| unwired("fan"))?;
        self.shared.pins.drive(pin, FAN_HZ, speed)
    }
}
