//! Compiles guests that are not replicated.
//!
//! Configuration and format of the cache are those of replicated guests. The engine is separate, because such a guest
//! is long-lived and must not take a slot from the apply thread. Its component is neither inspected nor metered,
//! because no other node has to come to the same outcome.

use crate::{
    EngineOptions, Halt, LoadError, Reservation,
    cache::{Cache, Compiled, Facts},
    engine::reserve,
    functions::{Functions, Progress},
};
use althing_protocol::{Error, Hash};
use std::{path::Path, sync::Arc};
use wasmtime::{Module, component::Component};

/// Compiles components of guests that are not replicated, or takes them from its cache.
pub struct Compiler {
    engine: wasmtime::Engine,
    functions: Arc<Functions>,
    cache: Cache,
}

impl Compiler {
    /// A compiler that keeps its files in `cache_dir`, which nothing else uses.
    pub fn new(cache_dir: &Path) -> Result<Self, Halt> {
        Self::reserving(Reservation::Small, cache_dir)
    }

    /// As [`new`](Self::new), for guests that may need more memory than a replicated guest has. On a
    /// processor of 32 bits, the address space allows no more.
    pub fn for_large_guests(cache_dir: &Path) -> Result<Self, Halt> {
        let is_wide = cfg!(target_pointer_width = "64");
        Self::reserving(if is_wide { Reservation::Full } else { Reservation::Small }, cache_dir)
    }

    fn reserving(reservation: Reservation, cache_dir: &Path) -> Result<Self, Halt> {
        // Memory is allocated on demand, because the number of guests is unknown.
        let options = EngineOptions { pooling: false, reservation, ..EngineOptions::default() };
        let functions = Arc::default();
        let (engine, _) = reserve(&options, &functions)
            .map_err(|error| Halt::new(format!("engine of local guests: {error:#}")))?;
        let cache = Cache::open(cache_dir, &engine)?;
        Ok(Self { engine, functions, cache })
    }

    /// The engine that runs the compiled code.
    pub fn wasmtime(&self) -> &wasmtime::Engine {
        &self.engine
    }

    /// The component of `bytes`, from the cache if it was compiled before.
    ///
    /// # Errors
    /// `invalid` when the engine refuses the component.
    pub fn load(&self, bytes: &[u8], progress: &Arc<Progress>) -> Result<Component, LoadError> {
        self.compiled(bytes, progress, Component::new)
    }

    /// As [`load`](Self::load), for a core module.
    ///
    /// # Errors
    /// `invalid` when the engine refuses the module.
    pub fn load_module(&self, bytes: &[u8]) -> Result<Module, LoadError> {
        self.compiled(bytes, &Arc::default(), Module::new)
    }

    fn compiled<'a, T: Compiled>(
        &self,
        bytes: &'a [u8],
        progress: &Arc<Progress>,
        compile: impl Fn(&wasmtime::Engine, &'a [u8]) -> wasmtime::Result<T>,
    ) -> Result<T, LoadError> {
        let hash = Hash::of(bytes);
        if let Some((compiled, _)) = self.cache.get(&self.engine, &hash) {
            return Ok(compiled);
        }
        let compile = || compile(&self.engine, bytes);
        let compiled = self
            .functions
            .during(bytes, Some(&self.cache), progress, compile)
            .map_err(|error| Error::invalid(format!("does not compile: {error:#}")))?;
        let facts = Facts { component_bytes: bytes.len() as u64, memory_bytes_min: 0 };
        self.cache.put(&hash, &compiled, facts);
        Ok(compiled)
    }
}
