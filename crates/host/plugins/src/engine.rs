//! Compiling and linking.

use crate::{Clock, State};
use althing_protocol::{Error, Hash, Result};
use althing_sandbox::{Compiler, LoadError};
use std::{path::Path, sync::Arc};
use wasmtime::component::{Component, InstancePre, Linker};

/// Compiles components for non-replicated guests. One engine per machine is enough.
pub struct Engine {
    compiler: Compiler,
    clock: Arc<Clock>,
}

impl Engine {
    /// Creates an engine that caches compiled components in `cache_dir`, which must not be shared.
    pub fn new(cache_dir: &Path) -> Result<Self> {
        Compiler::new(cache_dir)
            .map(Self::with)
            .map_err(|halt| Error::unavailable(format!("engine for plugins: {halt}")))
    }

    /// As [`new`](Self::new), for guests whose [`Bounds`](crate::Bounds) allow up to 4 GiB of memory.
    pub fn for_large_guests(cache_dir: &Path) -> Result<Self> {
        Compiler::for_large_guests(cache_dir)
            .map(Self::with)
            .map_err(|halt| Error::unavailable(format!("engine for large guests: {halt}")))
    }

    fn with(compiler: Compiler) -> Self {
        Self { clock: Clock::new(compiler.wasmtime()), compiler }
    }

    /// Returns the epoch ticker, for features that create instances without [`Guest`](crate::Guest).
    pub fn clock(&self) -> Arc<Clock> {
        Arc::clone(&self.clock)
    }

    /// A linker, for a feature to define its interfaces in.
    pub fn linker<T: Send + 'static>(&self) -> Linker<State<T>> {
        Linker::new(self.compiler.wasmtime())
    }

    /// Compiles the component `bytes`, or takes it from the cache, and links it with `linker` and WASI.
    /// The first compilation of a large component takes a while.
    ///
    /// # Errors
    /// `invalid` if it does not compile, or has an unresolved import.
    pub fn load<T: Send + 'static>(
        &self,
        bytes: &[u8],
        linker: &Linker<State<T>>,
    ) -> Result<Program<T>> {
        self.load_with(bytes, linker, |_, _| Ok(()))
    }

    /// The engine that runs the compiled guests.
    pub fn wasmtime(&self) -> &wasmtime::Engine {
        self.compiler.wasmtime()
    }

    /// Compiles a component, or loads it from the cache, without linking it.
    ///
    /// # Errors
    /// `invalid` when it does not compile.
    pub fn load_component(&self, bytes: &[u8]) -> Result<Component> {
        self.compiler.load(bytes).map_err(refused)
    }

    /// Returns the component `hash` for an `engine` with another allocator, if it is in the cache.
    pub fn cached_for(&self, engine: &wasmtime::Engine, hash: &Hash) -> Option<Component> {
        self.compiler.cached_for(engine, hash)
    }

    /// Compiles a core module, or loads it from the cache.
    ///
    /// # Errors
    /// `invalid` when it does not compile.
    pub fn load_module(&self, bytes: &[u8]) -> Result<wasmtime::Module> {
        self.compiler.load_module(bytes).map_err(refused)
    }
}

fn refused(error: LoadError) -> Error {
    match error {
        LoadError::Refused(error) => error,
        LoadError::Halt(halt) => Error::unavailable(format!("compiling: {halt}")),
    }
}

/// A compiled and linked component, from which guests are instantiated.
pub struct Program<T: 'static> {
    pub(crate) pre: InstancePre<State<T>>,
    pub(crate) clock: Arc<Clock>,
}

impl<T> Program<T> {
    /// Returns the pre-linked instance, which bindings use to look up exports.
    pub fn linked(&self) -> &InstancePre<State<T>> {
        &self.pre
    }
}

impl<T> Clone for Program<T> {
    fn clone(&self) -> Self {
        Self { pre: self.pre.clone(), clock: Arc::clone(&self.clock) }
    }
}
