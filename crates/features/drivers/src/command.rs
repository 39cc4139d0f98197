//! What a person tells the buzzer, the fan or an LED. A command holds against plugins.

use crate::drivers::Drivers;
use althing_board::{Board, Colour, Fault};
use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::sync::Arc;

/// Commands may wait for a bus, so they are not for an async task. A command that fails has no effect.
///
/// The errors are `not-found` when the board lacks the device, `invalid` for a value that the device does not take,
/// and `unavailable` when the device fails.
impl Drivers {
    /// Sounds the buzzer.
    pub fn beep(&self, frequency_hz: u32, duration_ms: u32) -> Result<()> {
        self.shared.options.board.beep(frequency_hz, duration_ms).map_err(failed("buzzer"))
    }

    /// Holds the fan at a speed from 0, off, to 1. None gives the fan back to the plugins.
    pub fn hold_fan(&self, speed: Option<f64>) -> Result<()> {
        let fan = &self.shared.fan;
        speed.map_or_else(|| fan.release(), |speed| fan.hold(speed)).map_err(failed("fan"))
    }

    /// Holds an LED, counted from 0, at a colour of red, green and blue. None gives the LED back to the plugins.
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
pub(crate) struct Fan {
    board: Arc<dyn Board>,
    /// Locked while the board is told, so that no plugin overtakes a command.
    state: Mutex<FanState>,
}

#[derive(Default)]
struct FanState {
    is_held: bool,
    /// The speed that a plugin asked for last.
    wish: Option<f64>,
}

impl Fan {
    pub(crate) fn new(board: Arc<dyn Board>) -> Self {
        Self { board, state: Mutex::default() }
    }

    /// Takes a plugin's speed. While a command holds the fan, the speed waits.
    pub(crate) fn wish(&self, speed: f64) -> Result<(), Fault> {
        althing_board::check::fan(speed)?;
        let mut state = self.state.lock();
        state.wish = Some(speed);
        if state.is_held { Ok(()) } else { self.board.fan(speed) }
    }

    fn hold(&self, speed: f64) -> Result<(), Fault> {
        let mut state = self.state.lock();
        self.board.fan(speed)?;
        state.is_held = true;
        Ok(())
    }

    /// If no plugin has asked for a speed, the fan keeps the commanded one.
    fn release(&self) -> Result<(), Fault> {
        let mut state = self.state.lock();
        if let Some(speed) = state.wish {
            self.board.fan(speed)?;
        }
        state.is_held = false;
        Ok(())
    }
}
