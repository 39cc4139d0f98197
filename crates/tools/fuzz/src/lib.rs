//! Fuzz targets as unit tests. Only tests use this crate.
//!
//! A target is a test called `fuzz_target` that calls [`Target::run`]. As a unit test it reaches private parsers, and
//! shares the build of all dependencies. cargo-fuzz would need public parsers, and would compile wasmtime once more.

mod allocator;
mod libfuzzer;
mod trickle;

pub use trickle::Trickle;

/// A parser with its seed inputs and limits.
pub struct Target {
    /// Returns whether the parser accepted the input. Panics if a property does not hold.
    pub check: fn(&[u8]) -> bool,
    /// Valid inputs, from which the fuzzer derives the others.
    pub seeds: Vec<Vec<u8>>,
    /// The maximum length of generated inputs.
    pub input_bytes_max: usize,
    /// While fuzzing, a single allocation above this size is a failure.
    pub allocation_bytes_max: usize,
}

impl Target {
    /// Checks the seeds. Under `cargo xtask fuzz`, then hands the process over to libFuzzer.
    pub fn run(self) {
        for seed in &self.seeds {
            // Seeds must stay valid, or a format change would silently leave the fuzzer stuck at the parser's first
            // check.
            assert!((self.check)(seed), "the parser rejects the seed {}", seed.escape_ascii());
            assert!(seed.len() <= self.input_bytes_max, "the fuzzer would truncate a seed");
        }
        // Use `cfg!` instead of `#[cfg]` so that this code is always linted.
        if cfg!(feature = "libfuzzer")
            && let Err(error) = libfuzzer::run(&self)
        {
            panic!("cannot start libFuzzer: {error}");
        }
    }
}

/// A read size for `input`. It varies between inputs, but is deterministic so that failures reproduce.
pub fn piece_bytes(input: &[u8]) -> usize {
    // Scale with the input size, because thousands of tiny reads would only waste time.
    1 + input.len() % 13 + input.len() / 512
}
