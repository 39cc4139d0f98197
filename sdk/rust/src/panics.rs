//! The text of a panic, for the hooks of all kinds of guest.

use std::panic::PanicHookInfo;

/// The place and the message. The standard library puts them on two lines, but a log or an error shows one.
pub(crate) fn line_of(panic: &PanicHookInfo<'_>) -> String {
    panic.to_string().replace('\n', " ")
}
