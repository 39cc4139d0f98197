//! Standard streams: stdin is at EOF, and stdout and stderr go to the guest's log.

use crate::{Level, State};
use althing_sandbox::wasi::{
    Closed, In, InputStream, Out, OutputStream, Pollable, STDERR, STDOUT, StreamError, forget,
    interface,
};
use wasmtime::{
    Result, StoreContextMut,
    component::{Linker, LinkerInstance, Resource, ResourceType, WasmList},
};

/// Bytes that a guest may write at once.
const PERMIT_BYTES: u64 = 64 << 10;

pub(super) fn define<T: 'static>(linker: &mut Linker<State<T>>) -> Result<()> {
    let mut streams = interface(linker, "io/streams")?;
    input(&mut streams)?;
    output(&mut streams)?;
    interface(linker, "cli/stdin")?.func_wrap("get-stdin", |_, (): ()| Ok((In::new_own(0),)))?;
    interface(linker, "cli/stdout")?
        .func_wrap("get-stdout", |_, (): ()| Ok((Out::new_own(STDOUT),)))?;
    interface(linker, "cli/stderr")?
        .func_wrap("get-stderr", |_, (): ()| Ok((Out::new_own(STDERR),)))?;
    let mut exit = interface(linker, "cli/exit")?;
    exit.func_wrap("exit", |_, (_,): (std::result::Result<(), ()>,)| Err::<(), _>(exited()))?;
    exit.func_wrap("exit-with-code", |_, (_,): (u8,)| Err::<(), _>(exited()))
}

fn exited() -> wasmtime::Error {
    wasmtime::Error::msg("called exit; return from the function instead")
}

fn input<T: 'static>(streams: &mut LinkerInstance<'_, State<T>>) -> Result<()> {
    streams.resource("input-stream", ResourceType::host::<InputStream>(), forget)?;
    for name in ["read", "blocking-read"] {
        streams.func_wrap(&format!("[method]input-stream.{name}"), |_, (_, _): (In, u64)| {
            Ok((Closed::<Vec<u8>>::Err(StreamError::Closed),))
        })?;
    }
    streams.func_wrap("[method]input-stream.subscribe", subscribe::<T, InputStream>)
}

fn output<T: 'static>(streams: &mut LinkerInstance<'_, State<T>>) -> Result<()> {
    streams.resource("output-stream", ResourceType::host::<OutputStream>(), forget)?;
    streams.func_wrap("[method]output-stream.check-write", |_, (_,): (Out,)| {
        Ok((Closed::Ok(PERMIT_BYTES),))
    })?;
    for name in ["flush", "blocking-flush"] {
        streams.func_wrap(&format!("[method]output-stream.{name}"), |_, (_,): (Out,)| {
            Ok((Closed::Ok(()),))
        })?;
    }
    streams.func_wrap("[method]output-stream.subscribe", subscribe::<T, OutputStream>)?;
    for name in ["write", "blocking-write-and-flush"] {
        let method = format!("[method]output-stream.{name}");
        streams.func_wrap(&method, |mut store, (this, bytes): (Out, WasmList<u8>)| {
            let bytes = bytes.as_le_slice(&store).to_vec();
            let level = if this.rep() == STDERR { Level::Warn } else { Level::Info };
            store.data_mut().write(level, &bytes);
            Ok((Closed::Ok(()),))
        })?;
    }
    Ok(())
}

/// Returns a stream pollable that is always ready.
fn subscribe<T, S: 'static>(
    mut store: StoreContextMut<'_, State<T>>,
    (_,): (Resource<S>,),
) -> Result<(Resource<Pollable>,)> {
    Ok((store.data_mut().pollable(0)?,))
}
