//! Calls to other programs in the realm.
//!
//! This program needs a grant for each method it calls, regardless of who signed the instruction: `althing grant
//! program:THIS OTHER/METHOD`. The callee sees this program as its [`context::caller`](crate::context::caller).
//!
//! If a call fails, the callee's writes and events are rolled back and the error is returned, so this program can
//! continue. Fuel is not refunded.

use crate::{Error, Result, host};
use serde::{Serialize, de::DeserializeOwned};

/// Calls `method` on `program` as an instruction.
///
/// # Errors
/// `guest-failed` with the callee's error; `denied` without a grant, or in a query or migration; `not-found`;
/// `conflict` if the callee is already running; `exhausted` beyond eight nested calls.
pub fn call(program: &str, method: &str, args: impl AsRef<[u8]>) -> Result<Vec<u8>> {
    host::call_program(program, method, args.as_ref(), false)
}

/// Queries `program`. Also allowed inside a query.
///
/// # Errors
/// As [`call`].
pub fn query(program: &str, method: &str, args: impl AsRef<[u8]>) -> Result<Vec<u8>> {
    host::call_program(program, method, args.as_ref(), true)
}

/// Like [`call`], but with JSON arguments and output.
///
/// # Errors
/// As [`call`], and when the output is not a `T`.
pub fn call_json<T: DeserializeOwned>(
    program: &str,
    method: &str,
    args: &(impl Serialize + ?Sized),
) -> Result<T> {
    decode(program, method, &call(program, method, encode(program, method, args)?)?)
}

/// Like [`query`], but with JSON arguments and output.
///
/// # Errors
/// Same as [`query`], and if the output is not a `T`.
pub fn query_json<T: DeserializeOwned>(
    program: &str,
    method: &str,
    args: &(impl Serialize + ?Sized),
) -> Result<T> {
    decode(program, method, &query(program, method, encode(program, method, args)?)?)
}

fn encode(program: &str, method: &str, args: &(impl Serialize + ?Sized)) -> Result<Vec<u8>> {
    serde_json::to_vec(args)
        .map_err(|error| Error::new(format!("args of {program}/{method}: {error}")))
}

fn decode<T: DeserializeOwned>(program: &str, method: &str, output: &[u8]) -> Result<T> {
    serde_json::from_slice(output)
        .map_err(|error| Error::new(format!("output of {program}/{method}: {error}")))
}
