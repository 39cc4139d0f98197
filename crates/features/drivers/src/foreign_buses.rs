//! Adapters for third-party `i2c`, `spi` and `uart` WIT interfaces, which use string errors and hex-encoded I²C data.
//!
//! Each function calls its counterpart of `wit/driver`, so the same permissions and limits hold.

use crate::world::{
    Fault, HostState,
    althing::driver::{i2c, spi, uart},
};
use althing_plugins::interface_name;
use data_encoding::HEXUPPER_PERMISSIVE as HEX;
use wasmtime::component::Linker;

/// Links `import` if it is a third-party bus interface.
pub(crate) fn define(linker: &mut Linker<HostState>, import: &str) -> wasmtime::Result<()> {
    match interface_name(import) {
        _ if import.starts_with("althing:driver/") => Ok(()),
        "i2c" => linker.instance(import)?.func_wrap("transfer", |mut store, arguments| {
            Ok((transfer(store.data_mut(), arguments).map_err(words),))
        }),
        "spi" => {
            linker.instance(import)?.func_wrap("transfer", |mut store, (data,): (Vec<u8>,)| {
                Ok((spi::Host::transfer(store.data_mut(), data).map_err(words),))
            })
        }
        "uart" => {
            let mut line = linker.instance(import)?;
            line.func_wrap("read", |mut store, (len_max,): (u32,)| {
                Ok((uart::Host::read(store.data_mut(), len_max).map_err(words),))
            })?;
            line.func_wrap("write", |mut store, (data,): (Vec<u8>,)| {
                Ok((uart::Host::write(store.data_mut(), data).map_err(words),))
            })?;
            line.func_wrap("set-baud", |mut store, (rate,): (u32,)| {
                Ok((uart::Host::set_baud(store.data_mut(), rate).map_err(words),))
            })
        }
        _ => Ok(()),
    }
}

fn transfer(
    state: &mut HostState,
    (address, text, len): (u8, String, u32),
) -> Result<String, Fault> {
    let data = HEX.decode(text.as_bytes()).map_err(|error| {
        Fault::Invalid(format!("write-data: is not valid hex ({error}); write two digits per byte"))
    })?;
    let write = (!data.is_empty()).then_some(i2c::Step::Write(data));
    let steps = write.into_iter().chain((len > 0).then_some(i2c::Step::Read(len)));
    Ok(HEX.encode(&i2c::Host::run(state, address, steps.collect())?))
}

fn words(fault: Fault) -> String {
    match fault {
        Fault::NoAnswer => althing_board::Fault::NoAnswer.to_string(),
        Fault::Stuck => althing_board::Fault::Stuck.to_string(),
        Fault::Absent(it) | Fault::Invalid(it) | Fault::Denied(it) | Fault::Broken(it) => it,
    }
}
