//! Test helpers shared by all crates: guest builds, polling, and latency assertions.
//!
//! This crate depends on no other Althing crate.

mod guests;
mod promise;
mod wait;

pub use guests::{built, compiled, component};
pub use promise::promise;
pub use wait::{PATIENCE, Wait, until, until_some};

use std::path::{Path, PathBuf};

/// The root of the checkout.
pub fn checkout() -> PathBuf {
    let own = Path::new(env!("CARGO_MANIFEST_DIR"));
    own.ancestors().nth(3).unwrap_or(own).to_owned()
}
