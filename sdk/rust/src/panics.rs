//! The text of a panic, for the hooks of all kinds of guest.

use std::panic::PanicHookInfo;

/// The location and message on one line. The standard library uses two, but a log or error shows only one.
pub(crate) fn line_of(panic: &PanicHookInfo<'_>) -> String {
    panic.to_string().replace('\n', " ")
}
