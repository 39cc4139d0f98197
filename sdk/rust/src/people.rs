//! The person who calls, from whichever device.

use crate::host;

/// Somebody with a token or a key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Person {
    /// What `althing person list` shows. A key that has no such id is `key:HEX`.
    pub id: String,
    /// For display. It may change, and two people may share it.
    pub name: String,
}

/// The caller, unless that is a program.
pub fn caller() -> Option<Person> {
    host::people::caller()
}

/// Whether the caller is a member of `role`. A program is in no role.
pub fn has_role(role: &str) -> bool {
    host::people::has_role(role)
}
