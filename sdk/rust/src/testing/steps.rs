//! The steps of a migration in a test realm.

use super::{Mode, host::with};
use crate::{Error, Kind, Result};

/// Where the running step has begun, and where the next one shall.
#[derive(Clone, Debug, Default)]
pub(super) struct Cursors {
    own: Option<String>,
    next: Option<String>,
}

/// Runs `step` until it asks for no other.
pub(super) fn run_all(step: impl Fn() -> Result<(), String>) -> Result<(), String> {
    loop {
        let done = step();
        let goes_on = with(|realm| {
            let own = realm.cursors.next.take().filter(|_| done.is_ok());
            realm.cursors.own = own;
            realm.cursors.own.is_some()
        });
        if !goes_on {
            return done;
        }
    }
}

pub(crate) fn cursor() -> Option<String> {
    with(|realm| realm.cursors.own.clone())
}

pub(crate) fn continue_at(cursor: &str) -> Result<()> {
    with(|realm| {
        if realm.mode != Mode::Migrate {
            return Err(Error::of(Kind::Denied, "only `migrate` goes on in steps"));
        }
        if cursor.is_empty() || realm.cursors.own.as_deref() == Some(cursor) {
            return Err(Error::of(Kind::Invalid, "cursor: is empty, or that of this step"));
        }
        realm.cursors.next = Some(cursor.into());
        Ok(())
    })
}
