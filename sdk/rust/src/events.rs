//! Emits events to the realm's subscribers.

use crate::{Error, Result, host};
use serde::Serialize;

/// Emits an event under `topic`. It is delivered once the entry is applied, if the call succeeds.
///
/// # Errors
/// If the topic or data is too long, the call has emitted too much, or this is a query.
pub fn emit(topic: &str, data: impl AsRef<[u8]>) -> Result<()> {
    host::emit(topic, data.as_ref())
}

/// Emits an event with a JSON payload.
///
/// # Errors
/// As for [`emit`], and if `data` cannot be serialised as JSON.
pub fn emit_json(topic: &str, data: &(impl Serialize + ?Sized)) -> Result<()> {
    let json = serde_json::to_vec(data)
        .map_err(|error| Error::new(format!("data of event {topic}: {error}")))?;
    emit(topic, json)
}
