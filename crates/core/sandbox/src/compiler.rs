//! Compiles guests and caches the results.
//!
//! Non-replicated guests use a separate compiler, because they are long-lived and must not occupy the apply thread's
//! instance slots. They are neither inspected nor metered, since they need not be deterministic.

use crate::{
    EngineOptions, Halt, LoadError, Reservation,
    cache::{self, Cache, Compiled, Facts},
    child,
    config::{self, Guests, Layout},
    fault,
    functions::{Functions, Progress, Size},
    shared,
};
use althing_protocol::{Error, Hash};
use std::{path::Path, sync::Arc};
use tempfile::NamedTempFile;
use wasmtime::{Module, component::Component};

/// A caching compiler for guests.
pub struct Compiler {
    engine: wasmtime::Engine,
    pub(crate) layout: Layout,
    child_flags: Vec<&'static str>,
    functions: Arc<Functions>,
    cache: Option<Cache>,
    shared: Option<Cache>,
}

/// A compiled guest.
struct Output<T> {
    compiled: T,
    /// The image's temporary file, if it was compiled in a child process.
    draft: Option<NamedTempFile>,
}

impl Compiler {
    /// Creates a compiler for non-replicated guests. It needs exclusive use of `cache_dir`.
    pub fn new(cache_dir: &Path) -> Result<Self, Halt> {
        Self::reserving(Reservation::Small, cache_dir)
    }

    /// Like [`new`](Self::new), but allows more memory than replicated guests get. Has no effect on 32-bit targets,
    /// which lack the address space.
    pub fn for_large_guests(cache_dir: &Path) -> Result<Self, Halt> {
        let is_wide = cfg!(target_pointer_width = "64");
        Self::reserving(if is_wide { Reservation::Full } else { Reservation::Small }, cache_dir)
    }

    fn reserving(reservation: Reservation, cache_dir: &Path) -> Result<Self, Halt> {
        let cache_dir = Some(cache_dir.to_owned());
        // Memory is allocated on demand, because the number of guests is unknown.
        let options =
            EngineOptions { pooling: false, reservation, cache_dir, ..Default::default() };
        Self::with(Guests::Unreplicated, &options)
    }

    /// Creates a compiler using the first memory layout that fits the available address space.
    pub(crate) fn with(guests: Guests, options: &EngineOptions) -> Result<Self, Halt> {
        let functions = Arc::default();
        let mut failed = String::new();
        for layout in config::layouts(options) {
            let config = config::config(guests, options, layout, &functions);
            match config.and_then(|config| wasmtime::Engine::new(&config)) {
                Ok(engine) => {
                    let open = |dir| Cache::open(dir, &engine);
                    let cache = options.cache_dir.as_deref().map(open).transpose()?;
                    let shared = shared::folder().map(open).transpose()?;
                    let child_flags = child::flags(guests, options, layout);
                    return Ok(Self { engine, layout, child_flags, functions, cache, shared });
                }
                Err(error) => failed = format!("{error:#}"),
            }
            tracing::info!(?layout, error = failed, "no such memory for guests");
        }
        Err(Halt::new(format!("engine: {failed}")))
    }

    /// The engine that runs the compiled code.
    pub fn wasmtime(&self) -> &wasmtime::Engine {
        &self.engine
    }

    /// Compiles `bytes` as a component, or loads it from the cache.
    ///
    /// # Errors
    /// `invalid` when the engine refuses the component.
    pub fn load(&self, bytes: &[u8]) -> Result<Component, LoadError> {
        self.local(bytes)
    }

    /// Like [`load`](Self::load), but for a core module.
    ///
    /// # Errors
    /// `invalid` when the engine refuses the module.
    pub fn load_module(&self, bytes: &[u8]) -> Result<Module, LoadError> {
        self.local(bytes)
    }

    /// Maps the cached image of the component `hash` into `engine`, which must differ from this compiler's only in
    /// its allocator. An image that `engine` refuses is removed from the cache.
    pub fn cached_for(&self, engine: &wasmtime::Engine, hash: &Hash) -> Option<Component> {
        self.cache.as_ref()?.get(engine, hash).map(|(component, _)| component)
    }

    fn local<T: Compiled>(&self, bytes: &[u8]) -> Result<T, LoadError> {
        let hash = Hash::of(bytes);
        if let Some((compiled, _)) = self.cached(&hash) {
            return Ok(compiled);
        }
        let facts = Facts { component_bytes: bytes.len() as u64, memory_bytes_min: 0 };
        self.compile(&hash, bytes, facts, &Arc::default(), |compiled: &T| Ok(compiled.clone()))
            .map_err(|error| match fault::is_node(&error) {
                true => LoadError::Halt(Halt::new(format!("{error:#}"))),
                false => Error::invalid(format!("does not compile: {error:#}")).into(),
            })?
    }

    pub(crate) fn cached<T: Compiled>(&self, hash: &Hash) -> Option<(T, Facts)> {
        self.cache.as_ref()?.get(&self.engine, hash)
    }

    /// Compiles `bytes`, and caches the image under `hash` if `accept` succeeds.
    pub(crate) fn compile<T: Compiled, U>(
        &self,
        hash: &Hash,
        bytes: &[u8],
        facts: Facts,
        progress: &Arc<Progress>,
        accept: impl FnOnce(&T) -> Result<U, LoadError>,
    ) -> wasmtime::Result<Result<U, LoadError>> {
        let cache = self.cache.as_ref();
        let Output { compiled, draft } = match &self.shared {
            Some(shared) => self.take_or_share(shared, bytes, facts, progress)?,
            None => self.translate(cache, bytes, progress)?,
        };
        let accepted = accept(&compiled);
        if let (Some(cache), Ok(_)) = (cache, &accepted) {
            cache.put(hash, &compiled, draft, facts);
        }
        Ok(accepted)
    }

    /// Loads the image from the `shared` cache, or compiles it and stores it there.
    fn take_or_share<T: Compiled>(
        &self,
        shared: &Cache,
        bytes: &[u8],
        facts: Facts,
        progress: &Arc<Progress>,
    ) -> wasmtime::Result<Output<T>> {
        let key = shared::key(bytes);
        let _claim = shared.claim(&key);
        if let Some((compiled, _)) = shared.get(&self.engine, &key) {
            return Ok(Output { compiled, draft: None });
        }
        let Output { compiled, draft } = self.translate(Some(shared), bytes, progress)?;
        shared.put(&key, &compiled, draft, facts);
        Ok(Output { compiled, draft: None })
    }

    /// Runs the compiler. `cache` provides previously compiled functions and the temporary file's directory.
    fn translate<T: Compiled>(
        &self,
        cache: Option<&Cache>,
        bytes: &[u8],
        progress: &Arc<Progress>,
    ) -> wasmtime::Result<Output<T>> {
        let by_child = cache.filter(|_| Size::of(bytes).is_large()).and_then(|cache| {
            let draft = cache.draft().ok()?;
            let flags = &self.child_flags;
            let ended = child::compile(cache.dir(), flags, bytes, draft.as_file(), progress)?;
            Some(ended.map(|()| draft))
        });
        let draft = by_child.transpose()?;
        let compiled = match &draft {
            Some(draft) => cache::map(&self.engine, draft.as_file())?,
            None => {
                self.functions.during(bytes, cache, progress, || T::new(&self.engine, bytes))?
            }
        };
        Ok(Output { compiled, draft })
    }
}
