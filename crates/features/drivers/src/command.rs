//! A user's commands for the buzzer, the fan and the LEDs. A command overrides the plugins.

use crate::drivers::{Drivers, Shared};
use althing_board::{Colour, Fault};
use althing_protocol::{Error, Result};

/// Commands may block on a bus, so do not call them from an async task. A failed command has no effect.
///
/// The errors are `not-found` when the board lacks the device, `invalid` for a value that the device does not take,
/// and `unavailable` when the device fails.
impl Drivers {
    /// Sounds the buzzer.
    pub fn beep(&self, frequency_hz: u32, duration_ms: u32) -> Result<()> {
        self.shared.options.board.beep(frequency_hz, duration_ms).map_err(failed("buzzer"))
    }

    /// Overrides the fan speed, from 0 (off) to 1. `None` returns control to the plugins.
    pub fn hold_fan(&self, speed: Option<f64>) -> Result<()> {
        let mut fan = self.shared.fan.lock();
        // If no plugin has asked for a speed, the fan keeps the commanded one.
        if let Some(speed) = speed.or(fan.wish) {
            self.shared.options.board.fan(speed).map_err(failed("fan"))?;
        }
        fan.is_held = speed.is_some();
        Ok(())
    }

    /// Overrides the RGB colour of the LED at zero-based `index`. `None` returns control to the plugins.
    pub fn hold_led(&self, index: u8, colour: Option<[u8; 3]>) -> Result<()> {
        let colour = colour.map(|[red, green, blue]| Colour { red, green, blue });
        self.shared.lights.hold(index.into(), colour).map_err(failed("LEDs"))
    }
}

fn failed(device: &'static str) -> impl Fn(Fault) -> Error {
    move |fault| {
        let text = format!("{device}: {fault}");
        match fault {
            Fault::Absent(_) => Error::not_found(text),
            Fault::Invalid(_) => Error::invalid(text),
            Fault::NoAnswer | Fault::Stuck | Fault::Broken(_) => Error::unavailable(text),
        }
    }
}

/// The fan, which plugins and commands share.
#[derive(Default)]
pub(crate) struct Fan {
    is_held: bool,
    /// The last speed requested by a plugin.
    wish: Option<f64>,
}

impl Shared {
    /// Records a plugin's requested fan speed, and applies it unless overridden.
    pub(crate) fn wish_fan(&self, speed: f64) -> Result<(), Fault> {
        althing_board::check::fan(speed)?;
        let mut fan = self.fan.lock();
        fan.wish = Some(speed);
        if fan.is_held { Ok(()) } else { self.options.board.fan(speed) }
    }
}
