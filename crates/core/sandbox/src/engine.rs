//! Compiling and linking components.

use crate::{
    Allocation, Backend, Compiler, EngineOptions, Halt,
    cache::Facts,
    config::{Guests, Layout},
    deadline::Queries,
    fault, fuel,
    functions::Progress,
    image::{Exports, Image, Linked},
    imports, inspect, link, meter,
    spare::{self, Spares},
    state::State,
    wasi,
};
use althing_protocol::{Error, Hash};
use std::sync::Arc;
use wasmtime::component::{Component, InstancePre, Linker};

/// Why an image was not loaded.
#[derive(Clone, Debug, thiserror::Error)]
pub enum LoadError {
    /// The image is invalid on every node.
    #[error(transparent)]
    Refused(#[from] Error),
    /// This node cannot run the image now.
    #[error(transparent)]
    Halt(#[from] Halt),
}

/// Compiles components with the fixed configuration for replicated guests.
pub struct Engine {
    compiler: Compiler,
    backend: Backend,
    queries: Arc<Queries>,
    spares: Option<Arc<Spares>>,
    linker: Linker<State>,
}

impl Engine {
    /// Creates an engine. One per process is enough for any number of realms.
    ///
    /// # Errors
    /// When the host lacks the address space, or the cache directory cannot be used.
    pub fn new(options: &EngineOptions) -> Result<Self, Halt> {
        let compiler = Compiler::with(Guests::Replicated, options)?;
        let mut linker = Linker::new(compiler.wasmtime());
        imports::define(&mut linker).map_err(|error| Halt::new(format!("engine: {error:#}")))?;
        let instances = compiler.layout.slots.unwrap_or(options.instances_max);
        let queries = Arc::new(Queries::new(compiler.wasmtime().clone(), instances));
        let spares =
            compiler.layout.slots.filter(|it| spare::slots(*it) > 0).map(|_| Arc::default());
        Ok(Self { compiler, backend: options.backend, queries, spares, linker })
    }

    /// The backend that runs guest code.
    pub fn backend(&self) -> Backend {
        self.backend
    }

    /// How the engine allocates guest memory.
    pub fn allocation(&self) -> Allocation {
        match self.compiler.layout {
            Layout { slots: None, .. } => Allocation::OnDemand,
            Layout { full: true, .. } => Allocation::Full,
            Layout { full: false, .. } => Allocation::Small,
        }
    }

    /// Maximum number of concurrent query instances; further ones fail with `exhausted`. The remaining slots are
    /// reserved for the apply thread and for starting images.
    pub fn query_instances_max(&self) -> u32 {
        self.queries.slots_max()
    }

    /// The underlying wasmtime engine, for benchmarks that compare a bare call with a call through the sandbox.
    pub fn wasmtime(&self) -> &wasmtime::Engine {
        self.compiler.wasmtime()
    }

    /// Loads the image `hash` from the cache, or [compiles](Self::compile) it from `bytes`.
    pub fn load(&self, hash: &Hash, bytes: &[u8]) -> Result<Image, LoadError> {
        match self.cached(hash) {
            Some(image) => Ok(image),
            None => self.compile(hash, bytes, &Arc::default()),
        }
    }

    /// Loads the image `hash` from the cache, if it was compiled before. Takes milliseconds.
    pub fn cached(&self, hash: &Hash) -> Option<Image> {
        let (component, facts) = self.compiler.cached(hash)?;
        self.image(hash, &component, facts).ok()
    }

    /// Compiles the component `bytes`, whose hash is `hash`, instantiates it once as a check, and caches it. Only one
    /// compilation runs at a time.
    ///
    /// A function is at most [`FUNCTION_BYTES_MAX`](crate::limits::FUNCTION_BYTES_MAX) long, and their number is
    /// bounded, so compilation ends. It is still too slow for the apply thread.
    pub fn compile(
        &self,
        hash: &Hash,
        bytes: &[u8],
        progress: &Arc<Progress>,
    ) -> Result<Image, LoadError> {
        let found = Hash::of(bytes);
        if found != *hash {
            let text = format!("image {hash}: its bytes have the hash {found}; fetch it again");
            return Err(Error::invalid(text).into());
        }
        let inspection = inspect(bytes)?;
        let rewritten = link::link(meter::meter(bytes)?);
        let facts = Facts {
            component_bytes: bytes.len() as u64,
            memory_bytes_min: inspection.memory_bytes_min,
        };
        let start = |component: &Component| {
            let image = self.image(hash, component, facts)?;
            image.linked().try_start()?;
            Ok(image)
        };
        self.compiler.compile(hash, &rewritten, facts, progress, start).map_err(|error| {
            if fault::is_node(&error) {
                return LoadError::Halt(Halt::new(format!("compiling image {hash}: {error:#}")));
            }
            Error::invalid(format!("image {hash}: does not compile: {error:#}")).into()
        })?
    }

    fn image(&self, hash: &Hash, component: &Component, facts: Facts) -> Result<Image, LoadError> {
        let refused = |error: wasmtime::Error| Error::invalid(format!("image {hash}: {error:#}"));
        let pre = self.link(component).map_err(refused)?;
        let exports = Exports::of(component).ok_or_else(|| {
            Error::invalid(format!("image {hash}: has the exports of no kind of program"))
        })?;
        Ok(Image::new(Linked {
            hash: *hash,
            pre,
            exports,
            can_send: imports::has_send(component),
            memory_bytes_min: facts.memory_bytes_min,
            instantiation_fuel: fuel::instantiation(facts.component_bytes),
            nested_start_fuel: fuel::nested_start(facts.component_bytes),
            queries: Arc::clone(&self.queries),
            spares: self
                .spares
                .clone()
                .filter(|_| facts.component_bytes >= spare::COMPONENT_BYTES_MIN),
        }))
    }

    /// Links `component`. WASI is defined separately for each image, from the image's imports.
    fn link(&self, component: &Component) -> wasmtime::Result<InstancePre<State>> {
        let ty = component.component_type();
        if !ty.imports(self.wasmtime()).any(|(name, _)| wasi::offers(name)) {
            return self.linker.instantiate_pre(component);
        }
        let mut linker = self.linker.clone();
        wasi::define(&mut linker, component)?;
        linker.instantiate_pre(component)
    }
}
