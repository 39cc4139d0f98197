//! WASI types shared by replicated guests and plugins.

use std::time::Duration;
use wasmtime::{
    StoreContextMut,
    component::{ComponentType, Lower, Resource},
};

/// A resource whose methods are all stubs.
pub enum Absent {}
/// The only input stream is stdin, which is always closed.
pub enum InputStream {}
/// The resource's representation is [`STDOUT`] or [`STDERR`].
pub enum OutputStream {}

/// A handle of an input stream.
pub type In = Resource<InputStream>;
/// A handle of an output stream.
pub type Out = Resource<OutputStream>;

/// The destructor of streams, which hold no state.
pub fn forget<T>(_: StoreContextMut<'_, T>, _: u32) -> wasmtime::Result<()> {
    Ok(())
}

/// The representation of standard output.
pub const STDOUT: u32 = 1;
/// The representation of standard error.
pub const STDERR: u32 = 2;

/// The WASI `stream-error` type.
#[derive(ComponentType, Lower)]
#[component(variant)]
pub enum StreamError {
    /// Only here to complete the type: writing never fails.
    #[component(name = "last-operation-failed")]
    LastOperationFailed(Resource<Absent>),
    /// The stream is at its end.
    #[component(name = "closed")]
    Closed,
}

/// The result of an operation on a stream.
pub type Closed<T> = Result<T, StreamError>;

/// The WASI wall clock's `datetime` type.
#[derive(ComponentType, Lower)]
#[component(record)]
pub struct Datetime {
    seconds: u64,
    nanoseconds: u32,
}

impl From<Duration> for Datetime {
    fn from(time: Duration) -> Self {
        Self { seconds: time.as_secs(), nanoseconds: time.subsec_nanos() }
    }
}

/// A pollable that becomes ready at a given monotonic time. Stream pollables are always ready.
pub struct Pollable {
    /// Monotonic time at which the pollable is ready, in nanoseconds.
    pub ready_ns: u64,
}
