//! Linking.

use crate::{State, wasi};
use wasmtime::component::{Component, InstancePre, Linker};

pub(crate) fn link<T: Send + 'static>(
    component: &Component,
    linker: &Linker<State<T>>,
) -> wasmtime::Result<InstancePre<State<T>>> {
    let mut linker = linker.clone();
    wasi::define(&mut linker, component)?;
    linker.instantiate_pre(component)
}
