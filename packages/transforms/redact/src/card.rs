//! Card numbers: 13 to 19 digits, with single spaces or hyphens between them, that pass the Luhn check.
//!
//! A number consists of whole groups of digits. In `2026 4111 1111 1111 1111` the year is not part of the number, so
//! every run of groups is tried. One run in ten passes by chance.

use crate::MASK;
use std::ops::RangeInclusive;

const DIGITS: RangeInclusive<usize> = 13..=19;
/// The longest number, including separators.
const NUMBER_BYTES_MAX: usize = 2 * *DIGITS.end() - 1;
/// At this buffer size, bytes that can no longer be part of a number are flushed.
const HELD_BYTES_MAX: usize = 16 * NUMBER_BYTES_MAX;

/// Masks card numbers.
#[derive(Debug, Default)]
pub(crate) struct Cards {
    /// Buffered digits and single separators, starting at the earliest group that could begin a card number.
    held: Vec<u8>,
    /// The output for `held`, with any matches masked.
    masked: Vec<u8>,
}

impl Cards {
    /// Consumes `input`, and appends the bytes that are final to `output`.
    pub(crate) fn take(&mut self, input: &[u8], output: &mut Vec<u8>) {
        for &byte in input {
            if byte.is_ascii_digit() {
                self.hold(byte, output);
            } else if self.ends_with_digit() {
                self.mask_number();
                if is_separator(byte) {
                    self.hold(byte, output);
                } else {
                    self.release(output);
                    output.push(byte);
                }
            } else {
                self.release(output);
                output.push(byte);
            }
        }
    }

    /// Flushes the buffer at the end of input.
    pub(crate) fn end(&mut self, output: &mut Vec<u8>) {
        if self.ends_with_digit() {
            self.mask_number();
        }
        self.release(output);
    }

    fn ends_with_digit(&self) -> bool {
        self.held.last().is_some_and(u8::is_ascii_digit)
    }

    fn hold(&mut self, byte: u8, output: &mut Vec<u8>) {
        if self.held.len() == HELD_BYTES_MAX {
            // Keep one extra byte, to know whether a group begins after it.
            let gone = self.held.len() - NUMBER_BYTES_MAX - 1;
            self.held.drain(..gone);
            output.extend(self.masked.drain(..gone));
        }
        self.held.push(byte);
        self.masked.push(byte);
    }

    fn release(&mut self, output: &mut Vec<u8>) {
        self.held.clear();
        output.append(&mut self.masked);
    }

    /// Masks the longest number that ends here.
    fn mask_number(&mut self) {
        let (mut digits, mut sum, mut number) = (0, 0_u32, None);
        for (at, byte) in self.held.iter().enumerate().rev() {
            if !byte.is_ascii_digit() {
                continue;
            }
            digits += 1;
            if digits > *DIGITS.end() {
                break;
            }
            sum += luhn(byte - b'0', digits);
            let begins_group = at == 0 || !self.held[at - 1].is_ascii_digit();
            if begins_group && DIGITS.contains(&digits) && sum.is_multiple_of(10) {
                number = Some(at);
            }
        }
        if let Some(begin) = number {
            self.masked[begin..].fill(MASK);
        }
    }
}

fn is_separator(byte: u8) -> bool {
    matches!(byte, b' ' | b'-')
}

/// Returns a digit's contribution to the Luhn sum. Every second digit is doubled, with `place` counted from the right.
fn luhn(digit: u8, place: usize) -> u32 {
    let digit = u32::from(digit);
    match (place % 2, digit) {
        (1, _) => digit,
        (_, 0..=4) => 2 * digit,
        _ => 2 * digit - 9,
    }
}
