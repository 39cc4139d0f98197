//! Checks a Rust guest's use of the standard library, on bare wasm32 or WASI.
//!
//! The bare library produces the smallest and fastest guests, but discards printed text and panics when the clock is
//! read. So a build warns about such calls.

use crate::transform::{has_export, is_transform};
use althing_protocol::{Error, Result};
use memchr::memmem;

/// Hint on how to enable WASI for a guest.
pub(super) const USE_WASI: &str = "add `wasi = true` to [package.metadata.althing] in Cargo.toml";

/// Strings from std that are linked into a module only if printing or reading the clock is reachable.
const PRINTS: &[u8] = b"failed printing to ";
const ASKS_THE_TIME: &[u8] = b"time not implemented on this platform";
/// Crates like `chrono` take bare wasm32 for a browser, and import its clock through `wasm-bindgen`.
const IMPORTS_FROM_BROWSER: &[u8] = b"__wbindgen_placeholder__";

/// The target for which a guest is compiled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Target {
    Bare,
    Wasi,
}

impl Target {
    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Bare => "wasm32-unknown-unknown",
            Self::Wasi => "wasm32-wasip1",
        }
    }
}

/// A kind of guest that must not see a clock or randomness.
struct Pure {
    kind: &'static str,
    instead_of_printing: &'static str,
    instead_of_the_clock: &'static str,
}

impl Pure {
    fn of(module: &[u8]) -> Option<Self> {
        if is_transform(module) {
            Some(Self {
                kind: "a transform of the SDK",
                instead_of_printing: "return an error, or write it as a plain program for wasm32-wasip2",
                instead_of_the_clock: "pass the value as an argument, or write it as a plain program for wasm32-wasip2",
            })
        } else if has_export(module, "message-contract") {
            Some(Self {
                kind: "an actor",
                instead_of_printing: "log with `info!`",
                instead_of_the_clock: "put the value into the message",
            })
        } else {
            has_export(module, "decide").then_some(Self {
                kind: "a placement program",
                instead_of_printing: "return an error, or print in a unit test",
                instead_of_the_clock: "decide by the facts alone",
            })
        }
    }
}

/// Rejects WASI for deterministic guest kinds, which would see a frozen clock and repeating random numbers.
pub(super) fn check_may_use_wasi(name: &str, module: &[u8]) -> Result<()> {
    let Some(Pure { kind, instead_of_the_clock, .. }) = Pure::of(module) else { return Ok(()) };
    Err(Error::invalid(format!(
        "{name}: {kind} has no clock and no random numbers; remove `wasi = true` from Cargo.toml, and \
         {instead_of_the_clock}"
    )))
}

/// Rejects a bare `module` that imports from JavaScript.
pub(super) fn check_needs_no_browser(name: &str, module: &[u8]) -> Result<()> {
    if memmem::find(module, IMPORTS_FROM_BROWSER).is_none() {
        return Ok(());
    }
    let remedy = Pure::of(module).map_or(USE_WASI, |it| it.instead_of_the_clock);
    Err(Error::invalid(format!(
        "{name}: uses a crate that asks a browser for the time or for random numbers; {remedy}"
    )))
}

/// Returns warnings for calls in `module` that do not work without WASI.
pub(super) fn warnings(name: &str, module: &[u8]) -> Vec<String> {
    let pure = Pure::of(module);
    let mut warnings = Vec::new();
    if memmem::find(module, PRINTS).is_some() {
        let or_wasi = format!("log with `info!`, or {USE_WASI}");
        let remedy = pure.as_ref().map_or(or_wasi.as_str(), |it| it.instead_of_printing);
        warnings.push(format!(
            "warning: {name} uses `println!` or `dbg!`, whose text is lost; {remedy}"
        ));
    }
    if memmem::find(module, ASKS_THE_TIME).is_some() {
        let remedy = pure.as_ref().map_or(USE_WASI, |it| it.instead_of_the_clock);
        warnings.push(format!(
            "warning: {name} reads the clock of `std::time`, which panics; {remedy}"
        ));
    }
    warnings
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_import_from_a_browser_is_answered_with_the_switch_for_wasi() {
        let empty = b"\0asm\x01\0\0\0";
        assert_eq!(check_needs_no_browser("x", empty), Ok(()));
        let import = [&[2, 30, 1, 24], IMPORTS_FROM_BROWSER, &[1, b'f', 0, 0]].concat();
        let error = check_needs_no_browser("x", &[empty, &import[..]].concat()).unwrap_err();
        assert!(error.message.ends_with(USE_WASI), "{error}");
    }
}
