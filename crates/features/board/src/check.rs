//! Request validation. All boards share it, so a plugin has the same limits on each.

use std::ops::RangeInclusive;

use crate::{Colour, Fault, Step};

/// Maximum number of steps in one I²C request.
pub const I2C_STEPS_MAX: usize = 256;
/// Maximum total bytes sent and received in one I²C request.
pub const I2C_BYTES_MAX: usize = 64 * 1024;
/// Maximum delay between two I²C steps.
pub const DELAY_US_MAX: u32 = 1_000_000;
/// Maximum total delay in one I²C request, which blocks other devices on the bus.
pub const DELAYS_US_MAX: u32 = 2_000_000;
/// Limit on both the start pulse and the edge capture window.
pub const EDGES_US_MAX: u32 = 100_000;
/// Maximum number of edges captured per call.
pub const EDGES_MAX: usize = 4096;
/// Maximum beep duration.
pub const BEEP_MS_MAX: u32 = 10_000;
/// Supported baud rates.
pub const BAUD: RangeInclusive<u32> = 50..=4_000_000;

const ADDRESS_MAX: u8 = 0x7F;

/// Validates an I²C request.
pub fn i2c(address: u8, steps: &[Step]) -> Result<(), Fault> {
    if address > ADDRESS_MAX {
        return invalid(format!(
            "{address:#04x} is not an I²C address: the highest is {ADDRESS_MAX:#04x}"
        ));
    }
    if steps.len() > I2C_STEPS_MAX {
        return invalid(format!("{} steps at once: the limit is {I2C_STEPS_MAX}", steps.len()));
    }
    let mut bytes = 0_usize;
    let mut waits_us = 0_u32;
    for step in steps {
        match step {
            Step::Write(data) => bytes = bytes.saturating_add(data.len()),
            Step::Read(len) => bytes = bytes.saturating_add(*len),
            Step::Delay(us) if *us > DELAY_US_MAX => {
                return invalid(format!("a delay of {us} µs: the limit is {DELAY_US_MAX} µs"));
            }
            Step::Delay(us) => waits_us = waits_us.saturating_add(*us),
        }
    }
    if waits_us > DELAYS_US_MAX {
        return invalid(format!(
            "delays of {waits_us} µs in total: the limit is {DELAYS_US_MAX} µs"
        ));
    }
    if bytes > I2C_BYTES_MAX {
        return invalid(format!("{bytes} bytes at once: the limit is {I2C_BYTES_MAX}"));
    }
    Ok(())
}

/// Validates a baud rate.
pub fn baud(rate: u32) -> Result<(), Fault> {
    if BAUD.contains(&rate) {
        return Ok(());
    }
    invalid(format!(
        "{rate} bits per second: a serial line supports {} to {}",
        BAUD.start(),
        BAUD.end()
    ))
}

/// Validates a request to record edges.
pub fn edges(low_us: u32, window_us: u32) -> Result<(), Fault> {
    let longest = low_us.max(window_us);
    if longest > EDGES_US_MAX {
        return invalid(format!("{longest} µs for a line: the limit is {EDGES_US_MAX} µs"));
    }
    Ok(())
}

/// Validates PWM settings.
pub fn pwm(frequency_hz: u32, duty: f64) -> Result<(), Fault> {
    if frequency_hz == 0 {
        return invalid("PWM cannot run at 0 Hz: set the pin high or low instead".into());
    }
    share("the duty", duty)
}

/// Validates a beep.
pub fn beep(frequency_hz: u32, duration_ms: u32) -> Result<(), Fault> {
    if frequency_hz == 0 {
        return invalid("a sound of 0 Hz cannot be heard".into());
    }
    if duration_ms > BEEP_MS_MAX {
        return invalid(format!("a sound of {duration_ms} ms: the limit is {BEEP_MS_MAX} ms"));
    }
    Ok(())
}

/// Validates a fan speed.
pub fn fan(speed: f64) -> Result<(), Fault> {
    share("the speed", speed)
}

/// Validates colours for a strip of `count` LEDs.
pub fn leds(colours: &[Colour], count: usize) -> Result<(), Fault> {
    if colours.len() > count {
        return invalid(format!("colours for {} LEDs: this board has {count}", colours.len()));
    }
    Ok(())
}

fn share(name: &str, value: f64) -> Result<(), Fault> {
    // NaN is outside every range.
    if (0.0..=1.0).contains(&value) {
        return Ok(());
    }
    invalid(format!("{name} is {value}: expected 0 to 1"))
}

fn invalid(reason: String) -> Result<(), Fault> {
    Err(Fault::Invalid(reason))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_at_the_limits_are_accepted() {
        let most = [Step::Write(vec![0; 1024]), Step::Read(I2C_BYTES_MAX - 1024)];
        assert_eq!(i2c(0x7F, &most), Ok(()));
        assert_eq!(i2c(0, &vec![Step::Delay(7_000); I2C_STEPS_MAX]), Ok(()));
        assert!(i2c(0, &vec![Step::Delay(DELAY_US_MAX); 3]).is_err());
        assert_eq!(edges(EDGES_US_MAX, EDGES_US_MAX), Ok(()));
        assert_eq!(pwm(1, 1.0), Ok(()));
        assert_eq!(beep(440, BEEP_MS_MAX), Ok(()));
        assert_eq!(fan(0.0), Ok(()));
    }

    #[test]
    fn values_beyond_the_limits_are_invalid() {
        let refused = [
            i2c(0x80, &[]),
            i2c(0x10, &vec![Step::Read(0); I2C_STEPS_MAX + 1]),
            i2c(0x10, &[Step::Read(usize::MAX), Step::Write(vec![0; 2])]),
            i2c(0x10, &[Step::Delay(DELAY_US_MAX + 1)]),
            edges(EDGES_US_MAX + 1, 0),
            edges(0, EDGES_US_MAX + 1),
            baud(0),
            pwm(0, 0.5),
            pwm(50, f64::NAN),
            beep(0, 10),
            beep(440, BEEP_MS_MAX + 1),
            fan(1.01),
            fan(-0.0001),
            leds(&[Colour::default(); 3], 2),
        ];
        for (case, result) in refused.into_iter().enumerate() {
            assert!(matches!(result, Err(Fault::Invalid(_))), "case {case}: {result:?}");
        }
    }
}
