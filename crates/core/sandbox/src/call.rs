//! Calls a contract in a fresh instance, enforcing its limits.

use crate::{
    Deadline, Halt, Host, Image,
    fault::Stop,
    image::{self, Exports, Linked},
    limits,
    state::State,
    wasi,
};
use althing_protocol::{Error, Kind, v1::Refusal};
use std::any::Any;
use wasmtime::{Store, component::Instance};

/// The first semantics version that takes a refusal's code and data out of the error's text.
const REFUSALS_SINCE: u32 = 4;

/// A function of the world `contract`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Export {
    /// Runs an instruction.
    Apply,
    /// Runs a read-only query.
    Query,
    /// Migrates from another version. Only valid for an image that [has a migration](Image::has_migration).
    Migrate,
}

/// The function to call, its arguments and its limits.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// The export to call.
    pub export: Export,
    /// The method name, or the version to migrate from.
    pub method: &'a str,
    /// The method's arguments, if the export takes any.
    pub args: &'a [u8],
    /// The fuel limit. A call that uses all its fuel fails.
    pub fuel: u64,
    /// Linear memory limit, in bytes.
    pub memory_bytes_max: u64,
    /// Output size limit, in bytes.
    pub output_bytes_max: usize,
    /// The deadline of a query. `None` for a replicated call, which only fuel may stop.
    pub deadline: Option<Deadline>,
}

impl Call<'_> {
    /// The name of the call in error messages.
    fn shown(&self) -> &str {
        match self.export {
            Export::Apply | Export::Query => self.method,
            Export::Migrate => "migrate",
        }
    }
}

/// The outcome of a contract call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    /// The call's output or error. The same on every node.
    pub output: Result<Vec<u8>, Error>,
    /// Fuel that the call used: the whole limit, if the guest trapped or ran out of fuel. The same on every node.
    pub fuel_used: u64,
    /// Number of log lines dropped for exceeding the limit.
    pub logs_dropped: u32,
}

impl Image {
    /// Calls a fresh instance of a contract, and returns the host with the result.
    ///
    /// Runs on the calling thread, which needs [`STACK_BYTES_MAX`](crate::limits::STACK_BYTES_MAX)
    /// of stack for the guest, and as much as the host uses.
    ///
    /// # Errors
    /// A [`Halt`] when the node cannot run the call. A fault of the guest is in [`Finished`].
    pub fn call<H: Host>(&self, host: H, call: Call<'_>) -> (H, Result<Finished, Halt>) {
        assert!(call.output_bytes_max <= limits::TRANSFER_BYTES_MAX);
        let linked = self.linked();
        // The slot must outlive the store, because the store's instance occupies it.
        let _slot = match call.deadline.map(|_| linked.queries.enter()).transpose() {
            Ok(slot) => slot,
            Err(full) => {
                let finished = Finished { output: Err(full), fuel_used: 0, logs_dropped: 0 };
                return (host, Ok(finished));
            }
        };
        let mut state = State::new(Box::new(host), call.memory_bytes_max);
        state.may_change = call.export != Export::Query;
        let (mut store, instance) = self.start(state, call.fuel, call.deadline.as_ref());
        let ran = instance.and_then(|instance| run(linked, &mut store, &instance, call));
        let fuel_left = store.get_fuel().unwrap_or(0);
        wasi::flush(store.data_mut());
        let finished = finish(ran, store.data(), call, fuel_left);
        let host: Box<dyn Any> = self.end(store, call.deadline.as_ref());
        match host.downcast::<H>() {
            Ok(host) => (*host, finished),
            Err(_) => unreachable!("the host is the one that was put in"),
        }
    }
}

/// Calls the export. The inner result is the guest's return value.
fn run(
    linked: &Linked,
    store: &mut Store<State>,
    instance: &Instance,
    call: Call<'_>,
) -> Result<Result<Vec<u8>, String>, Stop> {
    let Exports::Contract { apply, query, migrate } = &linked.exports else {
        return Err(Stop::Node(Halt::new("another kind was called like a contract: a defect")));
    };
    let function = match (call.export, migrate) {
        (Export::Apply, _) => apply,
        (Export::Query, _) => query,
        (Export::Migrate, Some(migrate)) => {
            let returned: Result<(), String> =
                image::call(store, instance, migrate, (call.method,))?;
            return Ok(returned.map(|()| Vec::new()));
        }
        (Export::Migrate, None) => {
            return Err(Stop::Node(Halt::new("an image without a migration was to migrate")));
        }
    };
    image::call(store, instance, function, (call.method, call.args))
}

/// Converts the result of `run` to the call's output and fuel cost.
fn finish(
    ran: Result<Result<Vec<u8>, String>, Stop>,
    state: &State,
    call: Call<'_>,
    fuel_left: u64,
) -> Result<Finished, Halt> {
    let program = &state.host.context().program;
    let failed = |kind, text: &str| Err(Error::new(kind, format!("{program}: {text}")));
    let used = call.fuel.saturating_sub(fuel_left);
    let (output, fuel_used) = match ran {
        Ok(Ok(output)) if output.len() <= call.output_bytes_max => (Ok(output), used),
        Ok(Ok(output)) => {
            let text = format!(
                "output of {}: {} bytes, the limit is {}; return less, or a page of it",
                call.shown(),
                output.len(),
                call.output_bytes_max
            );
            (failed(Kind::GuestFailed, &text), used)
        }
        Ok(Err(text)) if state.host.semantics() >= REFUSALS_SINCE => {
            let (message, refusal) = Refusal::split(&text);
            let with_refusal = |error| Error { refusal: refusal.map(Box::new), ..error };
            (failed(Kind::GuestFailed, message).map_err(with_refusal), used)
        }
        Ok(Err(text)) => (failed(Kind::GuestFailed, &text), used),
        Err(Stop::Guest(kind, text)) => {
            (failed(kind, &format!("{} {text}", call.shown())), call.fuel)
        }
        Err(Stop::Late) => match &call.deadline {
            Some(deadline) => {
                let text = format!("{} {}", call.shown(), deadline.passed());
                (failed(Kind::Exhausted, &text), used)
            }
            None => return Err(Halt::new("a call without a deadline ran into one: a defect")),
        },
        Err(Stop::Node(halt)) => return Err(halt),
    };
    Ok(Finished { output, fuel_used, logs_dropped: state.logs_dropped })
}
