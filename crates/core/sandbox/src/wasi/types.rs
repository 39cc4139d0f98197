//! The types of WASI that are the same for replicated guests and for plugins.

use wasmtime::component::{ComponentType, Lower, Resource};

/// A resource whose methods are all stubs.
pub enum Absent {}
/// The only input stream is stdin, which is always closed.
pub enum InputStream {}
/// The resource's representation is [`STDOUT`] or [`STDERR`].
pub enum OutputStream {}

/// The representation of standard output.
pub const STDOUT: u32 = 1;
/// The representation of standard error.
pub const STDERR: u32 = 2;

/// `stream-error` of the streams.
#[derive(ComponentType, Lower)]
#[component(variant)]
pub enum StreamError {
    /// Only a part of the type: writing never fails.
    #[component(name = "last-operation-failed")]
    LastOperationFailed(Resource<Absent>),
    /// The stream is at its end.
    #[component(name = "closed")]
    Closed,
}

/// The result of an operation on a stream.
pub type Closed<T> = Result<T, StreamError>;
