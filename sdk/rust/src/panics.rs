//! Panic formatting shared by the panic hooks of all guest types.

use std::panic::PanicHookInfo;

/// Formats a panic's location and message on one line. The default uses two, but logs and errors show only one.
pub(crate) fn line_of(panic: &PanicHookInfo<'_>) -> String {
    panic.to_string().replace('\n', " ")
}
