//! WASI preview 2 for local guests: system clocks and randomness. Guests are told that there are no environment
//! variables, files or sockets.

mod clocks;
mod streams;

use crate::State;
use althing_sandbox::wasi::{canonical, define_stubs, interface, stub_value};
use wasmtime::{
    Result, StoreContextMut,
    component::{Component, Linker, ResourceTableError, Val, types::ComponentFunc},
};

/// Random bytes that a guest can request at once.
const RANDOM_BYTES_MAX: u64 = 1 << 20;

pub(crate) fn define<T: Send + 'static>(
    linker: &mut Linker<State<T>>,
    component: &Component,
) -> Result<()> {
    let ty = component.component_type();
    if !ty.imports(&linker.engine().clone()).any(|(name, _)| canonical(name).is_some()) {
        return Ok(());
    }
    // Stub out every import first, then shadow the stubs with the real implementations.
    linker.allow_shadowing(true);
    define_stubs(linker, component, stub)?;
    clocks::define(linker)?;
    streams::define(linker)?;
    random(linker)
}

/// Stubs an unsupported import. Returns an empty value or an error if the result type allows it, and otherwise traps.
fn stub<T: 'static>(
    mut store: StoreContextMut<'_, T>,
    name: &str,
    ty: ComponentFunc,
    _: &[Val],
    results: &mut [Val],
) -> Result<()> {
    let refused = || wasmtime::Error::msg(format!("called {name}: it is not available here"));
    for (ty, result) in ty.results().zip(results) {
        *result = stub_value(&mut store, &ty)?.ok_or_else(refused)?;
    }
    Ok(())
}

fn handles(error: ResourceTableError) -> wasmtime::Error {
    wasmtime::Error::msg(format!("handles: {error}"))
}

fn random<T: 'static>(linker: &mut Linker<State<T>>) -> Result<()> {
    let bytes = |len: u64| -> Result<(Vec<u8>,)> {
        if len > RANDOM_BYTES_MAX {
            wasmtime::bail!("asked for more than {RANDOM_BYTES_MAX} random bytes at once");
        }
        let mut bytes = vec![0_u8; len as usize];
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
