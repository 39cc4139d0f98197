//! Size and count checks. Their error messages are part of outcomes, so the wording must never change.

use althing_protocol::{Error, Result};
use std::fmt::Display;

pub(crate) fn check_bytes(what: impl Display, bytes: usize, max: usize) -> Result<()> {
    if bytes > max {
        return Err(Error::invalid(format!("{what}: {bytes} bytes, the limit is {max}")));
    }
    Ok(())
}

/// Like [`check_bytes`], but also rejects an empty value.
pub(crate) fn check_filled(what: &str, bytes: usize, max: usize) -> Result<()> {
    if bytes == 0 || bytes > max {
        return Err(Error::invalid(format!("{what}: {bytes} bytes, wants 1 to {max}")));
    }
    Ok(())
}

/// Checks that adding one more `what` to `count` would not exceed `max`.
pub(crate) fn check_room<N: Ord + Display>(
    what: &str,
    count: N,
    max: N,
    remedy: &str,
) -> Result<()> {
    if count < max {
        return Ok(());
    }
    Err(Error::exhausted(format!("{what} of the realm: {count}, which is the limit; {remedy}")))
}
