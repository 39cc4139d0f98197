//! A board that needs no hardware. Its device models match the real bytes and timing, and measure the air of a
//! simulated room.
//!
//! | file | what |
//! |---|---|
//! | `parts` | which devices there are, and where |
//! | `board` | the buses and pins, as plugins reach them |
//! | `pins` | their levels and edges |
//! | `climate` | the room |
//! | `clock` | the time |
//! | `model`, `bosch` | what the models share |
//! | the rest | a device each |

mod aht20;
mod apa102;
mod bme680;
mod bmx280;
mod board;
mod bosch;
mod climate;
mod clock;
mod dht22;
mod fault;
mod gps;
mod model;
mod parts;
mod pins;
mod plate;
mod ssd1306;
#[cfg(test)]
mod tests;

use parking_lot::{Mutex, MutexGuard};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{sync::Arc, time::Instant};

pub use clock::Clock;
pub use fault::DeviceFault;

use crate::{Colour, Fault};
use climate::Climate;
use parts::{DHT22_PIN, PARTS, Part, State};

const LED_COUNT: usize = 8;
const USUAL_SEED: u64 = 0;

/// A board with simulated devices. Clones share their state.
#[derive(Clone)]
pub struct Simulated {
    clock: Arc<dyn Clock>,
    climate: Climate,
    /// Only locked briefly, so plugins cannot block the web page.
    state: Arc<Mutex<State>>,
    /// Held for an entire I²C request, including delays.
    i2c_turn: Arc<Mutex<()>>,
    gpio_turn: Arc<Mutex<()>>,
}

/// A device of a simulated board.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Device {
    /// Its name.
    pub name: String,
    /// The bus and the address.
    pub bus: String,
    /// The injected fault, if any.
    pub fault: Option<String>,
}

/// A buzzer tone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Beep {
    /// Its pitch.
    pub frequency_hz: u32,
    /// Its duration.
    pub duration_ms: u32,
}

impl Simulated {
    /// Creates a board with only `devices`. Boards with the same `seed` see the same conditions.
    ///
    /// # Errors
    /// A name is unknown, or appears twice.
    pub fn with(devices: &[&str], seed: u64, clock: Arc<dyn Clock>) -> Result<Simulated, Fault> {
        Ok(Simulated::build(parts::named(devices)?, seed, clock))
    }

    fn build(parts: Vec<&'static Part>, seed: u64, clock: Arc<dyn Clock>) -> Simulated {
        Simulated {
            clock,
            climate: Climate { seed },
            state: Arc::new(Mutex::new(State::new(parts))),
            i2c_turn: Arc::default(),
            gpio_turn: Arc::default(),
        }
    }

    /// The devices of this board.
    pub fn devices(&self) -> Vec<Device> {
        let view = |device: &parts::Device| Device {
            name: device.part.name.into(),
            bus: device.part.bus.to_string(),
            fault: device.fault.map(|fault| fault.to_string()),
        };
        self.state().devices.iter().map(view).collect()
    }

    /// Injects a fault into `device`, or clears it with `None`.
    ///
    /// # Errors
    /// The board has no such device, or the device cannot have this fault.
    pub fn set_fault(&self, device: &str, fault: Option<DeviceFault>) -> Result<(), Fault> {
        let mut state = self.state();
        let now = self.clock.steady();
        state.set_fault(device, fault, now)?;
        // A DHT22 that is stuck pulls its line down.
        state.look(DHT22_PIN.into(), now);
        Ok(())
    }

    /// The colours of the board's LEDs.
    pub fn leds(&self) -> Vec<Colour> {
        self.state().leds.to_vec()
    }

    /// Colours of the strip on the SPI bus.
    pub fn strip(&self) -> Vec<Colour> {
        self.state().strip.colours.to_vec()
    }

    /// Whether a display is plugged in.
    pub fn has_screen(&self) -> bool {
        self.state().display().is_some()
    }

    /// The picture on the small display, in PNG. None if no display is plugged in.
    pub fn screen_png(&self) -> Option<Vec<u8>> {
        self.state().display()?.screen()
    }

    /// Returns the fan speed, from 0 (off) to 1.
    pub fn fan_speed(&self) -> f64 {
        self.state().fan_speed
    }

    /// The last sound.
    pub fn last_beep(&self) -> Option<Beep> {
        self.state().beep
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock()
    }
}

impl Default for Simulated {
    /// Creates a board with all devices, using the system clock.
    fn default() -> Simulated {
        Simulated::build(PARTS.iter().collect(), USUAL_SEED, Arc::new(Instant::now()))
    }
}
