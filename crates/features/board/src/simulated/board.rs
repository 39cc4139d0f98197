//! The buses and pins of a simulated board.

use std::sync::Arc;
use std::time::Duration;

use super::fault::DeviceFault;
use super::gps::Trouble;
use super::model::{Model, Moment};
use super::parts::{Bus, PIN_COUNT};
use super::pins::Line;
use super::{Beep, LED_COUNT, Simulated, dht22};
use crate::machine::Machine;
use crate::{Board, Colour, Edge, Fault, Slope, Step, check};

/// Bits flipped to corrupt a checksum.
const WRONG_BITS: u8 = 0x55;
/// Poll interval while waiting for an edge.
const POLL_INTERVAL: Duration = Duration::from_millis(10);

impl Simulated {
    /// Returns the current time and conditions, with `fault` applied.
    fn moment(&self, fault: Option<DeviceFault>) -> Moment {
        let now = self.clock.steady();
        let air = self.climate.air(self.clock.date());
        let noisy = fault == Some(DeviceFault::Noise);
        Moment {
            now,
            air: if noisy { self.climate.scattered(air, now) } else { air },
            bad_checksum: fault == Some(DeviceFault::BadChecksum),
        }
    }

    fn at_address<T>(
        &self,
        address: u8,
        act: impl FnOnce(&mut dyn Model, &Moment) -> T,
    ) -> Result<T, Fault> {
        let mut state = self.state();
        let devices = &mut state.devices;
        if devices.iter().any(|device| {
            matches!(device.part.bus, Bus::I2c(_)) && device.fault == Some(DeviceFault::Stuck)
        }) {
            return Err(Fault::Stuck);
        }
        let device = devices.iter_mut().find(|device| device.part.bus == Bus::I2c(address));
        let device = device.ok_or(Fault::NoAnswer)?;
        let answers = !matches!(device.fault, Some(DeviceFault::Unplugged | DeviceFault::NoAnswer));
        let model = device.model.as_mut().filter(|_| answers).ok_or(Fault::NoAnswer)?;
        Ok(act(model.as_mut(), &self.moment(device.fault)))
    }

    /// Buffers the bytes that the GPS has sent so far.
    fn hear_gps(&self) {
        let mut state = self.state();
        let fault = state.fault(Bus::Uart);
        let now = self.clock.steady();
        let noisy = fault == Some(DeviceFault::Noise);
        let trouble = Trouble {
            silent: matches!(fault, Some(DeviceFault::Unplugged | DeviceFault::NoAnswer)),
            bad_checksum: fault == Some(DeviceFault::BadChecksum),
            jump: noisy.then(|| self.climate.random(30, now.as_secs())),
        };
        state.gps.catch_up(now, self.clock.date(), trouble);
    }

    fn wait_us(&self, us: u32) {
        self.clock.sleep(Duration::from_micros(us.into()));
    }
}

/// The index of a pin, if the board has it.
fn place(pin: u8) -> Result<usize, Fault> {
    let place = usize::from(pin);
    if place < PIN_COUNT {
        return Ok(place);
    }
    Err(Fault::Absent(format!("this board has no pin {pin}: its pins are 0 to {}", PIN_COUNT - 1)))
}

impl Board for Simulated {
    /// Maps every name to the default bus, so a real board's configuration also works in simulation.
    fn on_bus(&self, _name: &str) -> Result<Arc<dyn Board>, Fault> {
        Ok(Arc::new(self.clone()))
    }

    fn i2c(&self, address: u8, steps: &[Step]) -> Result<Vec<u8>, Fault> {
        check::i2c(address, steps)?;
        let _turn = self.i2c_turn.lock();
        let mut received = Vec::new();
        for step in steps {
            match step {
                Step::Write(data) => {
                    self.at_address(address, |model, moment| model.write(data, moment))?;
                }
                Step::Read(len) => received
                    .extend(self.at_address(address, |model, moment| model.read(*len, moment))?),
                Step::Delay(us) => self.wait_us(*us),
            }
        }
        Ok(received)
    }

    /// Sends `data` to the LED strip. The simulated SPI bus is write-only.
    fn spi(&self, data: &[u8]) -> Result<Vec<u8>, Fault> {
        let mut state = self.state();
        if state.fault(Bus::Spi).is_none() {
            state.strip.take(data);
        }
        Ok(vec![0; data.len()])
    }

    fn uart_read(&self, len_max: usize) -> Result<Vec<u8>, Fault> {
        self.hear_gps();
        Ok(self.state().gps.read(len_max))
    }

    /// Discards `data`, since the simulated GPS has no settings.
    fn uart_write(&self, data: &[u8]) -> Result<usize, Fault> {
        Ok(data.len())
    }

    fn uart_baud(&self, rate: u32) -> Result<(), Fault> {
        check::baud(rate)?;
        self.hear_gps();
        self.state().gps.baud = rate;
        Ok(())
    }

    fn gpio_read(&self, pin: u8) -> Result<bool, Fault> {
        Ok(self.state().is_high(place(pin)?, self.clock.steady()))
    }

    fn gpio_write(&self, pin: u8, high: bool) -> Result<(), Fault> {
        let place = place(pin)?;
        self.state().set_line(place, Line::Held(high), self.clock.steady());
        Ok(())
    }

    fn gpio_edges(&self, pin: u8, low_us: u32, window_us: u32) -> Result<Vec<Edge>, Fault> {
        check::edges(low_us, window_us)?;
        let place = place(pin)?;
        let _turn = self.gpio_turn.lock();
        self.wait_us(low_us);
        let mut edges = {
            let mut state = self.state();
            state.set_line(place, Line::Free, self.clock.steady());
            match state.fault(Bus::Gpio(pin)) {
                Some(DeviceFault::Stuck) => return Err(Fault::Stuck),
                Some(DeviceFault::Unplugged | DeviceFault::NoAnswer) => dht22::release(low_us),
                fault => {
                    let Moment { now, air, bad_checksum } = self.moment(fault);
                    let wrong = if bad_checksum { WRONG_BITS } else { 0 };
                    state.dht22.answer(low_us, now, &air, wrong)
                }
            }
        };
        self.wait_us(window_us);
        edges.retain(|edge| edge.at_us <= window_us);
        Ok(edges)
    }

    fn gpio_wait(&self, pin: u8, slope: Slope, within: Duration) -> Result<bool, Fault> {
        let place = place(pin)?;
        let end = self.clock.steady().saturating_add(within);
        let mark = self.state().tally(place, self.clock.steady()).mark(slope);
        while !self.state().tally(place, self.clock.steady()).report(mark) {
            let left = end.saturating_sub(self.clock.steady());
            if left.is_zero() {
                return Ok(false);
            }
            self.clock.sleep(left.min(POLL_INTERVAL));
        }
        Ok(true)
    }

    fn gpio_pwm(&self, pin: u8, frequency_hz: u32, duty: f64) -> Result<(), Fault> {
        check::pwm(frequency_hz, duty)?;
        let place = place(pin)?;
        self.state().set_line(place, Line::Switched { frequency_hz, duty }, self.clock.steady());
        Ok(())
    }

    fn led_count(&self) -> usize {
        LED_COUNT
    }

    fn show_leds(&self, colours: &[Colour]) -> Result<(), Fault> {
        check::leds(colours, LED_COUNT)?;
        let mut state = self.state();
        if state.fault(Bus::Leds).is_none() {
            state.leds[..colours.len()].copy_from_slice(colours);
        }
        Ok(())
    }

    fn beep(&self, frequency_hz: u32, duration_ms: u32) -> Result<(), Fault> {
        check::beep(frequency_hz, duration_ms)?;
        self.state().beep = Some(Beep { frequency_hz, duration_ms });
        Ok(())
    }

    fn fan(&self, speed: f64) -> Result<(), Fault> {
        check::fan(speed)?;
        self.state().fan_speed = speed;
        Ok(())
    }

    /// This machine's own temperature. A virtual machine has none, so it is simulated from the room, the load and the
    /// fan.
    fn cpu_temperature(&self) -> Result<f64, Fault> {
        let machine = Machine::here();
        machine.cpu_temperature().or_else(|_| {
            let work = machine.load().unwrap_or(0.0).min(4.0);
            let room = self.climate.air(self.clock.date()).temperature;
            Ok(room + (20.0 + 6.0 * work) * (1.0 - 0.4 * self.fan_speed()))
        })
    }

    fn is_cpu_simulated(&self) -> bool {
        Machine::here().cpu_temperature().is_err()
    }

    fn is_simulated(&self) -> bool {
        true
    }
}
