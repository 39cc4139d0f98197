//! The caller and time of the current call, identical on every node.

use crate::host;
use std::fmt;

/// Who called this program.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Caller {
    /// The public key that signed the instruction or made the query.
    Key([u8; 32]),
    /// The id of the program that called this one.
    Program(String),
}

/// Formats the caller as a grant subject: `key:HEX` or `program:ID`.
impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Key(key) => {
                const DIGITS: &[u8; 16] = b"0123456789abcdef";
                // Build the string directly. Formatting each byte would cost more than the rest of the call.
                let mut text = String::with_capacity(68);
                text.push_str("key:");
                for byte in key {
                    text.push(DIGITS[usize::from(byte >> 4)].into());
                    text.push(DIGITS[usize::from(byte & 15)].into());
                }
                f.write_str(&text)
            }
            Self::Program(id) => write!(f, "program:{id}"),
        }
    }
}

/// Returns the direct caller. Always use this for authorisation, never [`author`]. Otherwise a program that an author
/// calls for one purpose could act on the author's behalf for another.
pub fn caller() -> Caller {
    host::caller()
}

/// The public key that signed the instruction or made the query.
pub fn author() -> [u8; 32] {
    host::author()
}

/// The index of the log entry. In a query, the index of the last applied entry.
pub fn index() -> u64 {
    host::index()
}

/// The realm's time, in microseconds since the Unix epoch, UTC. Never runs backwards.
pub fn timestamp_us() -> u64 {
    host::timestamp_us()
}

/// Returns a per-instruction random seed. Authors cannot predict it, but it is not secret.
pub fn seed() -> [u8; 32] {
    host::seed()
}

/// The id under which this program runs.
pub fn program() -> String {
    host::program()
}
