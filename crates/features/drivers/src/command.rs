//! What a person tells the buzzer, the fan or an LED. A command holds against plugins.

use crate::drivers::Drivers;
use althing_board::{Board, Colour, Fault};
use althing_protocol::{Error, Result};
use parking_lot::Mutex;
use std::sync::Arc;

/// An order to the board of this machine.
#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Command {
    /// Sounds the buzzer.
    Beep {
        /// The pitch.
        frequency_hz: u32,
        /// The length.
        duration_ms: u32,
    },
    /// Holds the fan at one speed.
    Fan {
        /// From 0, off, to 1.
        speed: f64,
    },
    /// Gives the fan back to the plugins.
    FanAuto,
    /// Holds an LED at one colour.
    Led {
        /// Counted from 0.
        index: u8,
        /// Red, green and blue. None gives the LED back to the plugins.
        colour: Option<[u8; 3]>,
    },
}

impl Drivers {
    /// Carries out `command`. It may wait for a bus, so it is not for an async task.
    ///
    /// # Errors
    /// `not-found` when the board lacks the device, `invalid` for a value that the device does not take,
    /// `unavailable` when the device fails. The command has no effect then.
    pub fn obey(&self, command: &Command) -> Result<()> {
        let shared = &self.shared;
        let (device, done) = match *command {
            Command::Beep { frequency_hz, duration_ms } => {
                ("buzzer", shared.options.board.beep(frequency_hz, duration_ms))
            }
            Command::Fan { speed } => ("fan", shared.fan.hold(speed)),
            Command::FanAuto => ("fan", shared.fan.release()),
            Command::Led { index, colour } => {
                let colour = colour.map(|[red, green, blue]| Colour { red, green, blue });
                ("LEDs", shared.lights.hold(index.into(), colour))
            }
        };
        done.map_err(|fault| {
            let text = format!("{device}: {fault}");
            match fault {
                Fault::Absent(_) => Error::not_found(text),
                Fault::Invalid(_) => Error::invalid(text),
                Fault::NoAnswer | Fault::Stuck | Fault::Broken(_) => Error::unavailable(text),
            }
        })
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
