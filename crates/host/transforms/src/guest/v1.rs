//! ABI v1: components of the world `althing:transform/transform`.

use super::{
    Take,
    bounds::{Store, call},
    copy_out, printable,
};
use crate::{Transform, limits::CHUNK_BYTES};
use althing_plugins::Engine;
use althing_protocol::{Error, Kind, Result};
use bindings::exports::althing::transform::transformer::Error as Refusal;
use wasmtime::component::{Component, Linker};

mod bindings {
    wasmtime::component::bindgen!({ path: "../../../wit/transform", world: "transform" });
}

pub(super) fn compile(engine: &Engine, bytes: &[u8]) -> Result<Component> {
    let component = engine.load_component(bytes)?;
    if let Some((name, _)) = component.component_type().imports(engine.wasmtime()).next() {
        return Err(Error::invalid(format!(
            "image: imports {name:?}; a transform must not import anything"
        )));
    }
    Ok(component)
}

pub(crate) struct Guest {
    store: Store,
    world: bindings::Transform,
    pub(super) is_seekable: bool,
}

impl Guest {
    pub(super) fn start(
        mut store: Store,
        component: &Component,
        transform: &Transform,
    ) -> Result<Self> {
        let (linker, failure) = (Linker::new(component.engine()), "failed to start");
        let instance = call(&mut store, failure, |store| linker.instantiate(store, component))?;
        let world = bindings::Transform::new(&mut store, &instance).map_err(|error| {
            Error::invalid(format!(
                "image: is not a transform: {error:#}; build it for the world althing:transform/transform"
            ))
        })?;
        let exports = world.althing_transform_transformer();
        let args: Vec<_> = transform.args.clone().into_iter().collect();
        call(&mut store, failure, |store| exports.call_configure(store, &args))?
            .map_err(refused)?;
        let is_seekable = call(&mut store, failure, |store| exports.call_seekable(store))?;
        Ok(Self { store, world, is_seekable })
    }

    pub(super) fn process(&mut self, chunk: &[u8], take: Take<'_>) -> Result<()> {
        let exports = self.world.althing_transform_transformer();
        let output = call(&mut self.store, "failed", |store| exports.call_process(store, chunk))?;
        self.pass_on(chunk.len(), output.map_err(refused)?, take)
    }

    pub(super) fn finish(&mut self, take: Take<'_>) -> Result<()> {
        let exports = self.world.althing_transform_transformer();
        let output =
            call(&mut self.store, "failed at the end", |store| exports.call_finish(store))?;
        self.pass_on(0, output.map_err(refused)?, take)
    }

    fn pass_on(&mut self, input_bytes: usize, output: Vec<u8>, take: Take<'_>) -> Result<()> {
        if self.is_seekable && output.len() != input_bytes {
            return Err(Error::guest_failed(format!(
                "claims to be seekable, but returned {} bytes for {input_bytes}; fix the transform",
                output.len()
            )));
        }
        self.store.data_mut().output.count(input_bytes, output.len())?;
        match output.len() {
            1..=CHUNK_BYTES => take(output.into()),
            _ => copy_out(&output, take),
        }
    }
}

fn refused(refusal: Refusal) -> Error {
    let (kind, lead, text) = match refusal {
        Refusal::InvalidArgs(text) => (Kind::Invalid, "refuses its args", text),
        Refusal::InvalidInput(text) => (Kind::GuestFailed, "refuses its input", text),
        Refusal::Unsupported(text) => (Kind::GuestFailed, "does not support its input", text),
        Refusal::Failed(text) => (Kind::GuestFailed, "failed", text),
    };
    Error::new(kind, format!("{lead}: {}", printable(&text)))
}
