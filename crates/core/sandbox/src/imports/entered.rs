//! The common steps of host functions: checking the phase and arguments, charging fuel, and tracing.

use super::{
    Bytes,
    error::{Failed, Tried},
    world::althing::contract::types,
};
use crate::{
    fault::Broken,
    fuel,
    host::Observed,
    state::{Phase, State},
};
use althing_protocol::{Error, limits};
use std::fmt::{self, Write};
use wasmtime::{
    Result, StoreContextMut, Trap,
    component::{ComponentNamedList, Lift, LinkerInstance, Lower, WasmStr},
};

/// Maximum bytes of an argument or result shown in a trace.
const SHOWN_BYTES_MAX: usize = 64;

/// Defines a function that may fail. `base` is its base price, and `shown` formats its result for the trace.
pub(super) fn offer<P: ComponentNamedList + Lift + 'static, T: Lower + 'static>(
    interface: &mut LinkerInstance<'_, State>,
    name: &'static str,
    base: u64,
    shown: impl Fn(&T) -> String + Send + Sync + 'static,
    run: impl Fn(&mut Entered<'_>, P) -> Tried<T> + Send + Sync + 'static,
) -> Result<()> {
    interface.func_wrap(function_of(name), move |store, params: P| {
        let mut on = Entered::new(store, name, base)?;
        match run(&mut on, params) {
            Ok(value) => {
                on.tell_result(|| shown(&value));
                Ok((Ok(value),))
            }
            Err(Failed::Refused(error)) => {
                on.tell_result(|| error.to_string());
                Ok((Err(types::Error::from(error)),))
            }
            Err(Failed::Stopped(error)) => {
                on.tell_result(|| "ends the call".to_owned());
                Err(error)
            }
        }
    })
}

/// Defines a function without an `error` in its result: any failure ends the call.
pub(crate) fn offer_plain<P: ComponentNamedList + Lift + 'static, T: Lower + 'static>(
    interface: &mut LinkerInstance<'_, State>,
    name: &'static str,
    base: u64,
    run: impl Fn(&mut Entered<'_>, P) -> Result<T> + Send + Sync + 'static,
) -> Result<()> {
    interface.func_wrap(function_of(name), move |store, params: P| {
        let mut on = Entered::new(store, name, base)?;
        Ok((run(&mut on, params)?,))
    })
}

/// Strips the interface prefix, e.g. `db.get` becomes `get`.
fn function_of(name: &str) -> &str {
    name.split_once('.').map_or(name, |(_, function)| function)
}

/// A running host function.
pub(crate) struct Entered<'a> {
    name: &'static str,
    pub(crate) store: StoreContextMut<'a, State>,
    /// The trace, if tracing is enabled.
    observed: Option<Box<Observed>>,
}

impl<'a> Entered<'a> {
    /// Enters the function `name`, whose base price is `base`.
    pub(crate) fn new(
        store: StoreContextMut<'a, State>,
        name: &'static str,
        base: u64,
    ) -> Result<Self> {
        if store.data().phase == Phase::Starting {
            return Err(wasmtime::Error::new(Broken::Starting(name)));
        }
        let trace = || Box::new(Observed { function: name, ..Observed::default() });
        let observed = store.data().is_observed.then(trace);
        let mut entered = Self { name, store, observed };
        entered.charge(base)?;
        Ok(entered)
    }

    /// Charges `units` of fuel. If less is left, takes the rest and traps.
    pub(crate) fn charge(&mut self, units: u64) -> Result<()> {
        let left = self.store.get_fuel()?;
        self.store.set_fuel(left.saturating_sub(units))?;
        if let Some(observed) = &mut self.observed {
            observed.fuel += units.min(left);
        }
        if left < units { Err(Trap::OutOfFuel.into()) } else { Ok(()) }
    }

    pub(super) fn charge_bytes(&mut self, bytes: usize, price: u64) -> Result<()> {
        self.charge(price.saturating_mul(bytes as u64))
    }

    /// Refuses a write during a query.
    pub(super) fn writes(&self) -> Tried<()> {
        if self.store.data().may_change {
            return Ok(());
        }
        Err(Failed::Refused(Error::denied(format!(
            "{}: a query cannot change anything; do it in `apply`, by an instruction",
            self.name
        ))))
    }

    /// Checks the length of `list`, charges for it, and returns its bytes.
    pub(super) fn bytes(
        &mut self,
        what: &'static str,
        list: &Bytes,
        max: usize,
        price: u64,
    ) -> Tried<&[u8]> {
        self.check(what, list.len(), max)?;
        self.take(what, list, price).map_err(Failed::from)
    }

    /// Like [`bytes`](Self::bytes), but only the ABI's length limit applies. The list is not copied, and fuel bounds
    /// the work.
    pub(crate) fn take(&mut self, what: &'static str, list: &Bytes, price: u64) -> Result<&[u8]> {
        self.charge_bytes(list.len(), price)?;
        let bytes = list.as_le_slice(&self.store);
        if let Some(observed) = &mut self.observed {
            observed.args.push((what, Shown(bytes).to_string()));
        }
        Ok(bytes)
    }

    pub(super) fn check(&self, what: &str, len: usize, max: usize) -> Tried<()> {
        if len <= max {
            return Ok(());
        }
        Err(Failed::Refused(Error::invalid(format!(
            "{what} of {}: {len} bytes, the limit is {max}",
            self.name
        ))))
    }

    pub(super) fn key(&mut self, list: &Bytes) -> Tried<Vec<u8>> {
        let key = self.bytes("key", list, limits::KEY_BYTES_MAX, fuel::COPY_PER_BYTE)?.to_vec();
        if key.is_empty() {
            let message = format!("key of {}: empty; a key has at least one byte", self.name);
            return Err(Failed::Refused(Error::invalid(message)));
        }
        Ok(key)
    }

    /// Returns the text if it has at most `max` bytes, else its length. The length is known only after decoding, so the
    /// guest pays afterwards in both cases.
    pub(super) fn text(
        &mut self,
        what: &'static str,
        text: &WasmStr,
        max: usize,
    ) -> Result<std::result::Result<String, usize>> {
        let broken = |_| wasmtime::Error::new(Broken::Text(self.name));
        let decoded = text.to_str(&self.store).map_err(broken)?;
        let len = decoded.len();
        let taken = if len <= max { Ok(decoded.into_owned()) } else { Err(len) };
        if let (Some(observed), Ok(text)) = (&mut self.observed, &taken) {
            observed.args.push((what, Shown(text.as_bytes()).to_string()));
        }
        self.charge_bytes(len, fuel::COPY_PER_BYTE)?;
        Ok(taken)
    }

    /// Like [`text`](Self::text), but rejects strings longer than `max`.
    pub(super) fn text_at_most(
        &mut self,
        what: &'static str,
        text: &WasmStr,
        max: usize,
    ) -> Tried<String> {
        match self.text(what, text, max)? {
            Ok(text) => Ok(text),
            Err(len) => self.check(what, len, max).map(|()| String::new()),
        }
    }

    /// Like [`text_at_most`](Self::text_at_most), for JSON that the host will parse.
    pub(super) fn json(&mut self, what: &'static str, text: &WasmStr, max: usize) -> Tried<String> {
        let json = self.text_at_most(what, text, max)?;
        self.charge_bytes(json.len(), fuel::JSON_PER_BYTE)?;
        Ok(json)
    }

    /// Adds an argument to the trace.
    pub(crate) fn tell(&mut self, what: &'static str, value: impl fmt::Display) {
        if let Some(observed) = &mut self.observed {
            observed.args.push((what, value.to_string()));
        }
    }

    /// Adds the result to the trace.
    pub(super) fn tell_result(&mut self, result: impl FnOnce() -> String) {
        if let Some(observed) = &mut self.observed {
            observed.result = result();
        }
    }
}

impl Drop for Entered<'_> {
    fn drop(&mut self) {
        if let Some(observed) = self.observed.take() {
            self.store.data_mut().host.observe(*observed);
        }
    }
}

/// Displays a truncated byte string, as text if it is printable.
pub(super) struct Shown<'a>(pub(super) &'a [u8]);

impl fmt::Display for Shown<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = &self.0[..self.0.len().min(SHOWN_BYTES_MAX)];
        f.write_char('"')?;
        match std::str::from_utf8(start) {
            Ok(text) => write!(f, "{}", text.escape_debug())?,
            Err(_) => write!(f, "{}", start.escape_ascii())?,
        }
        f.write_char('"')?;
        match self.0.len() {
            len if len > start.len() => write!(f, "... ({len} bytes)"),
            _ => Ok(()),
        }
    }
}
