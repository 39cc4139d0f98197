//! Shifts each ASCII letter `by` places in the alphabet: 0 to 25, 13 by default.
//!
//! This is the example for ABI v1. Its error messages reach the user, and it is seekable.

// Component export names are not valid for a native linker.
#![cfg(target_arch = "wasm32")]
#![allow(unreachable_pub, reason = "the generated bindings mark their private helpers `pub`")]

use exports::althing::transform::transformer::{Error, Guest};
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

// The output of `wit_bindgen::generate!({ path: "wit/transform", world: "transform" })`. That macro takes a minute
// to compile, so `verify/bindings` writes the file.
include!("bindings.rs");

const LETTERS: u8 = 26;

/// The shift. A static is safe here, because each stream gets its own instance.
static BY: AtomicU8 = AtomicU8::new(13);

struct Rotate;

impl Guest for Rotate {
    fn configure(args: Vec<(String, String)>) -> Result<(), Error> {
        for (name, value) in args {
            if name != "by" {
                return Err(Error::InvalidArgs(format!("`{name}` is unknown; there is only `by`")));
            }
            let by = value.parse().ok().filter(|by| *by < LETTERS);
            let wrong = || Error::InvalidArgs(format!("`by` is `{value}`; use 0 to 25"));
            BY.store(by.ok_or_else(wrong)?, Relaxed);
        }
        Ok(())
    }

    fn seekable() -> bool {
        true
    }

    fn process(mut chunk: Vec<u8>) -> Result<Vec<u8>, Error> {
        // Bytes 0 to 6 never occur in text.
        if chunk.iter().any(|byte| *byte < 7) {
            let reason = "it is binary or UTF-16; use this transform only for text in UTF-8";
            return Err(Error::InvalidInput(reason.into()));
        }
        let by = BY.load(Relaxed);
        for letter in chunk.iter_mut().filter(|byte| byte.is_ascii_alphabetic()) {
            let first = if letter.is_ascii_lowercase() { b'a' } else { b'A' };
            *letter = first + (*letter - first + by) % LETTERS;
        }
        Ok(chunk)
    }

    fn finish() -> Result<Vec<u8>, Error> {
        Ok(Vec::new())
    }
}

export!(Rotate);
