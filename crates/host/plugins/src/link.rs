//! Component linking and diagnostics for unresolved imports.

use crate::{Engine, Program, State, wasi};
use althing_protocol::{Error, Result};
use wasmtime::component::Linker;

/// Maps import names from other hosts to a hint about the Althing equivalent.
const COUNTERPARTS: &[(&[&str], &str)] = &[
    (&["gpio-provider", "read-dht22", "gpio"], "a plugin imports althing:driver/gpio"),
    (&["led-controller", "set-led", "sync-leds", "leds"], "a plugin imports althing:driver/leds"),
    (&["read-bme680", "i2c"], "a plugin imports althing:driver/i2c"),
    (&["spi"], "a plugin imports althing:driver/spi"),
    (&["uart"], "a plugin imports althing:driver/uart"),
    (&["spacedrive-call", "spacedrive-log"], "an extension imports althing:extension/host"),
    (&["host-db-get", "host-db-put"], "a contract imports althing:contract/db"),
];

impl Engine {
    /// Like [`load`](Self::load), but first calls `define` with each import name so that it can extend the linker.
    pub fn load_with<T: Send + 'static>(
        &self,
        bytes: &[u8],
        linker: &Linker<State<T>>,
        define: impl Fn(&mut Linker<State<T>>, &str) -> wasmtime::Result<()>,
    ) -> Result<Program<T>> {
        let component = self.load_component(bytes)?;
        let mut linker = linker.clone();
        let ty = component.component_type();
        let defined = ty.imports(self.wasmtime()).try_for_each(|(it, _)| define(&mut linker, it));
        defined
            .and_then(|()| wasi::define(&mut linker, &component))
            .and_then(|()| linker.instantiate_pre(&component))
            .map(|pre| Program { pre, clock: self.clock() })
            .map_err(|error| misfit(&error))
    }
}

fn misfit(error: &wasmtime::Error) -> Error {
    // The linker's error is untyped, so parse it: the first cause quotes the import, the second the item within it.
    let causes: Vec<_> = error.chain().map(ToString::to_string).collect();
    let quoted = |at: usize, head: &str| causes.get(at)?.strip_prefix(head)?.split('`').nth(1);
    let import = quoted(0, "component ").unwrap_or("WASI");
    let item = quoted(1, "instance ");
    let reason = match error.root_cause().to_string().ends_with("is missing") {
        true => "which this kind of guest does not have",
        false => "which has another type here",
    };
    let counterpart = |name: &str| COUNTERPARTS.iter().find(|(names, _)| names.contains(&name));
    let known = item.and_then(counterpart).or(counterpart(interface_name(import)));
    let remedy = known.map_or("build it with the SDK of this version", |(_, ours)| *ours);
    let item = item.map(|item| format!("`{item}` of ")).unwrap_or_default();
    Error::invalid(format!(
        "does not fit this host: it imports {item}`{import}`, {reason}; {remedy}; see \
         docs/if-you-come-from.md"
    ))
}

/// Strips the package and version from an import name: `home:sensors/i2c@1.0.0` becomes `i2c`.
pub fn interface_name(import: &str) -> &str {
    let path = import.split_once('@').map_or(import, |(path, _)| path);
    path.rsplit_once('/').map_or(path, |(_, name)| name)
}

#[cfg(test)]
mod tests;
