//! Guest implementations of `memcmp` and `bcmp` that compare eight bytes at a time.
//!
//! The compiler's versions compare byte by byte. Map lookups compare keys, which takes a sixth of the work of an actor
//! with a map in its state.

#![cfg_attr(target_arch = "wasm32", allow(unsafe_code))]

use core::ffi::c_int;

/// Compares two slices of equal length, with the same result convention as `memcmp`.
fn compare(one: &[u8], other: &[u8]) -> c_int {
    let ((words, rest), (other_words, other_rest)) = (one.as_chunks(), other.as_chunks());
    for (word, other) in words.iter().zip(other_words) {
        if word != other {
            return match u64::from_be_bytes(*word) < u64::from_be_bytes(*other) {
                true => -1,
                false => 1,
            };
        }
    }
    let mut pairs = rest.iter().zip(other_rest);
    let differs = pairs.find(|(one, other)| one != other);
    differs.map_or(0, |(one, other)| c_int::from(*one) - c_int::from(*other))
}

#[cfg(target_arch = "wasm32")]
mod exported {
    use super::{c_int, compare};
    use core::{ffi::c_void, slice::from_raw_parts};

    /// # Safety
    /// Both pointers must be valid for `len` bytes.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn memcmp(one: *const c_void, other: *const c_void, len: usize) -> c_int {
        // SAFETY: guaranteed by the caller; Rust code never passes null.
        unsafe { compare(from_raw_parts(one.cast(), len), from_raw_parts(other.cast(), len)) }
    }

    /// # Safety
    /// Both pointers must be valid for `len` bytes.
    #[unsafe(no_mangle)]
    unsafe extern "C" fn bcmp(one: *const c_void, other: *const c_void, len: usize) -> c_int {
        // SAFETY: guaranteed by the caller.
        unsafe { memcmp(one, other, len) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cmp::Ordering;

    #[test]
    fn first_differing_byte_determines_the_order() {
        for len in 0..40 {
            let one: Vec<u8> = (0..len).map(|at: u8| at.wrapping_mul(11)).collect();
            assert_eq!(compare(&one, &one), 0);
            for at in 0..one.len() {
                // The bytes after the first difference compare the opposite way.
                for (byte, behind) in
                    [(one[at].wrapping_add(128), 0), (one[at].wrapping_sub(1), 255)]
                {
                    let mut other = one.clone();
                    other[at] = byte;
                    other[at + 1..].fill(behind);
                    let order = compare(&one, &other).cmp(&0);
                    assert_eq!(order, one.cmp(&other), "{one:?} {other:?}");
                    assert_ne!(order, Ordering::Equal);
                }
            }
        }
    }
}
