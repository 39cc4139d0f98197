//! WASI preview 2 for guests of this machine: its clocks and its chance. There is no environment, no file,
//! no socket, and a guest is told so.

mod clocks;
mod nothing;
mod streams;

use crate::State;
use althing_sandbox::wasi_interface;
use wasmtime::{
    Result,
    component::{Component, Linker, LinkerInstance, ResourceTableError},
};

/// Chance that a guest can ask for at once, in bytes.
const RANDOM_BYTES_MAX: u64 = 1 << 20;

pub(crate) fn define<T: Send + 'static>(
    linker: &mut Linker<State<T>>,
    component: &Component,
) -> Result<()> {
    let ty = component.component_type();
    if !ty.imports(&linker.engine().clone()).any(|(name, _)| wasi_interface(name).is_some()) {
        return Ok(());
    }
    // First everything that it imports as what is not there, then what is there over it.
    linker.allow_shadowing(true);
    nothing::define(linker, component)?;
    clocks::define(linker)?;
    streams::define(linker)?;
    random(linker)
}

fn interface<'a, T: 'static>(
    linker: &'a mut Linker<State<T>>,
    name: &str,
) -> Result<LinkerInstance<'a, State<T>>> {
    linker.instance(&format!("wasi:{name}@0.2.0"))
}

fn handles(error: ResourceTableError) -> wasmtime::Error {
    wasmtime::Error::msg(format!("handles: {error}"))
}

fn random<T: 'static>(linker: &mut Linker<State<T>>) -> Result<()> {
    let bytes = |len: u64| {
        let len = usize::try_from(len).ok().filter(|_| len <= RANDOM_BYTES_MAX);
        let len = len.ok_or_else(|| {
            wasmtime::Error::msg(format!(
                "asked for more than {RANDOM_BYTES_MAX} random bytes at once"
            ))
        })?;
        let mut bytes = vec![0_u8; len];
        rand::fill(&mut bytes[..]);
        Ok((bytes,))
    };
    let mut random = interface(linker, "random/random")?;
    random.func_wrap("get-random-bytes", move |_, (len,): (u64,)| bytes(len))?;
    random.func_wrap("get-random-u64", |_, (): ()| Ok((rand::random::<u64>(),)))?;
    let mut insecure = interface(linker, "random/insecure")?;
    insecure.func_wrap("get-insecure-random-bytes", move |_, (len,): (u64,)| bytes(len))?;
    insecure.func_wrap("get-insecure-random-u64", |_, (): ()| Ok((rand::random::<u64>(),)))?;
    interface(linker, "random/insecure-seed")?
        .func_wrap("insecure-seed", |_, (): ()| Ok((rand::random::<(u64, u64)>(),)))
}
