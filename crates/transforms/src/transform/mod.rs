//! Transforms of ABI v0: bare modules that import nothing.
//!
//! ```text
//!   module   a module, compiled, whose exports are those of the ABI
//!   guest    an instance of it: memory, fuel and time are bounded
//!   chain    several of them, each on a thread of its own, with pipes between them
//! ```

mod chain;
mod guest;
mod module;

pub use chain::Chain;

use crate::{Transform, limits::IMAGE_BYTES_MAX};
use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use data_encoding::HEXLOWER;
use module::Module;
use sha2::{Digest as _, Sha256};
use std::{path::Path, sync::Arc};

/// Compiles transforms. One for a machine is enough.
pub struct Transforms {
    engine: Engine,
}

/// A transform, ready to run.
struct Ready {
    transform: Transform,
    module: Module,
}

impl Transforms {
    /// A compiler that keeps its files in `cache_dir`, which nothing else uses.
    ///
    /// # Errors
    /// When the directory cannot be used.
    pub fn new(cache_dir: &Path) -> Result<Self> {
        Ok(Self { engine: Engine::new(cache_dir)? })
    }

    /// Makes a chain of `transforms`. `image` gives the bytes of a transform's module.
    ///
    /// # Errors
    /// Those of `image`; `invalid`, with the transform's name, when its module is none that can run here, or not
    /// the one that the policy wants.
    pub fn chain(
        &self,
        transforms: Vec<Transform>,
        image: impl Fn(&str) -> Result<Vec<u8>>,
    ) -> Result<Chain> {
        let ready = |transform: Transform| {
            let module = image(&transform.image).and_then(|bytes| self.module(&transform, &bytes));
            let module = module.map_err(|error| named(&transform.name, error))?;
            Ok(Arc::new(Ready { transform, module }))
        };
        Ok(Chain::of(transforms.into_iter().map(ready).collect::<Result<_>>()?))
    }

    fn module(&self, transform: &Transform, bytes: &[u8]) -> Result<Module> {
        if bytes.len() as u64 > IMAGE_BYTES_MAX {
            return Err(Error::invalid(format!("image: has more than {IMAGE_BYTES_MAX} bytes")));
        }
        let found = HEXLOWER.encode(&Sha256::digest(bytes));
        match &transform.verification.sha256 {
            Some(wanted) if !wanted.eq_ignore_ascii_case(&found) => Err(Error::denied(format!(
                "image {}: has the SHA-256 {found}, and verification.sha256 wants another one; it was changed, \
                 or the policy is older than it",
                transform.image
            ))),
            _ => Module::new(&self.engine, bytes),
        }
    }
}

/// `error`, with the name of the transform that it is about.
fn named(name: &str, error: Error) -> Error {
    Error { message: format!("transform {name}: {}", error.message), ..error }
}
