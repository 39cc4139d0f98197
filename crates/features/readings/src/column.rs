//! Columnar encoding, which is more compact than storing item by item.

use crate::varint::{self, Damaged, Input};

/// Maximum decimal places to try, which is more than sensors produce.
const DECIMALS_MAX: u8 = 9;
/// Integers up to this value are exactly representable as `f64`.
const EXACT_MAX: f64 = 9_007_199_254_740_992.0;
/// Tag for values that cannot be encoded as decimals.
const BINARY: u8 = 0xff;

/// Encodes ascending times as deviations from the expected `step`.
pub(crate) fn put_times(out: &mut Vec<u8>, step: u64, times: impl IntoIterator<Item = u64>) {
    let mut times = times.into_iter();
    let Some(mut last) = times.next() else { return };
    varint::put(out, last);
    let mut step = step as i64;
    for time in times {
        let passed = time.wrapping_sub(last) as i64;
        varint::put_signed(out, passed.wrapping_sub(step));
        last = time;
        step = passed;
    }
}

/// Reads `count` times, which must be ascending.
pub(crate) fn times(input: &mut Input<'_>, step: u64, count: usize) -> Result<Vec<u64>, Damaged> {
    let mut times: Vec<u64> = Vec::with_capacity(count);
    let mut step = step as i64;
    for _ in 0..count {
        let time = match times.last() {
            None => input.number()?,
            Some(last) => {
                step = step.wrapping_add(input.signed()?);
                Some(last.wrapping_add(step as u64)).filter(|time| time > last).ok_or(Damaged)?
            }
        };
        times.push(time);
    }
    Ok(times)
}

/// If all `values` are decimal numbers, returns their greatest number of decimal places, and the values scaled to
/// integers.
pub(crate) fn decimal(values: &[f64]) -> Option<(u8, Vec<i64>)> {
    let mut decimals = 0;
    for value in values {
        decimals = (decimals..=DECIMALS_MAX).find(|more| scaled(*value, *more).is_some())?;
    }
    // Scaling to the shared precision can still fail if a large value then has too many digits.
    let wholes = values.iter().map(|value| scaled(*value, decimals));
    Some((decimals, wholes.collect::<Option<_>>()?))
}

/// Scales `value` to an integer, if that is lossless.
fn scaled(value: f64, decimals: u8) -> Option<i64> {
    let power = power(decimals);
    let whole = (value * power).round();
    (whole.abs() <= EXACT_MAX && whole / power == value).then_some(whole as i64)
}

fn power(decimals: u8) -> f64 {
    10_f64.powi(i32::from(decimals))
}

/// Writes decimal values as integer deltas, and other values as the bits that differ from the previous one.
pub(crate) fn put_values(out: &mut Vec<u8>, values: &[f64]) {
    let Some((decimals, wholes)) = decimal(values) else { return put_binary(out, values) };
    out.push(decimals);
    let mut last = 0;
    for whole in wholes {
        varint::put_signed(out, whole - last);
        last = whole;
    }
}

fn put_binary(out: &mut Vec<u8>, values: &[f64]) {
    let mut last = 0;
    let differing =
        values.iter().map(|value| value.to_bits() ^ std::mem::replace(&mut last, value.to_bits()));
    let differing: Vec<u64> = differing.collect();
    // The low bits are zero in values that were 32-bit floats.
    let shift = differing.iter().fold(0, |all, bits| all | bits).trailing_zeros().min(63);
    out.extend([BINARY, shift as u8]);
    differing.into_iter().for_each(|bits| varint::put(out, bits >> shift));
}

/// Reads `count` numbers, which must be finite.
pub(crate) fn values(input: &mut Input<'_>, count: usize) -> Result<Vec<f64>, Damaged> {
    let mut values = Vec::with_capacity(count);
    match input.byte()? {
        BINARY => {
            let shift = u32::from(input.byte()?);
            let mut last = 0;
            for _ in 0..count {
                last ^= input.number()?.checked_shl(shift).ok_or(Damaged)?;
                values.push(f64::from_bits(last));
            }
        }
        decimals if decimals <= DECIMALS_MAX => {
            let power = power(decimals);
            let mut last = 0_i64;
            for _ in 0..count {
                last = last.wrapping_add(input.signed()?);
                values.push(last as f64 / power);
            }
        }
        _ => return Err(Damaged),
    }
    if values.iter().all(|value| value.is_finite()) { Ok(values) } else { Err(Damaged) }
}
