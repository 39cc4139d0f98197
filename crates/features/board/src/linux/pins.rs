//! Routes each pin to a GPIO line or a PWM channel.

use std::collections::BTreeMap;

use super::gpio::Chip;
use super::port::Port;
use super::pwm;
use super::wiring::Wiring;
use crate::Fault;

pub(super) struct Pins {
    chip: Chip,
    channels: BTreeMap<u8, Port<()>>,
}

impl Pins {
    pub(super) fn new(wiring: &Wiring) -> Pins {
        let channels = wiring.pwm.iter().map(|(pin, folder)| (*pin, Port::new(folder)));
        Pins { chip: Chip::new(&wiring.gpio), channels: channels.collect() }
    }

    /// Returns the chip, unless `pin` uses PWM: requesting the line would detach the pin from its channel.
    pub(super) fn input(&self, pin: u8) -> Result<&Chip, Fault> {
        if self.channels.contains_key(&pin) {
            let reason = format!(
                "pin {pin} cannot be an input: it is listed under `pwm` in [board] of host.toml"
            );
            return Err(Fault::Invalid(reason));
        }
        Ok(&self.chip)
    }

    pub(super) fn pwm(&self, pin: u8, frequency_hz: u32, duty: f64) -> Result<(), Fault> {
        let channel = self.channels.get(&pin).ok_or_else(|| {
            Fault::Absent(format!(
                "pin {pin} has no PWM; name its channel with `pwm` in [board] of host.toml"
            ))
        })?;
        pwm::set(channel, frequency_hz, duty)
    }

    /// Drives `pin` with PWM if available. Otherwise any duty above 0 sets it high, which suits relays and active
    /// buzzers.
    pub(super) fn drive(&self, pin: u8, frequency_hz: u32, duty: f64) -> Result<(), Fault> {
        match self.channels.get(&pin) {
            Some(channel) => pwm::set(channel, frequency_hz, duty),
            None => self.chip.write(pin, duty > 0.0),
        }
    }
}
