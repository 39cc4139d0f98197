//! Renders page plugins to HTML.

use crate::{
    drivers::Drivers,
    limits::PAGE_BYTES_MAX,
    plan::rank,
    plugin::Order,
    world::{Measured, Quality},
};
use althing_plugins::now_us;
use althing_protocol::{Error, Result};
use serde_json::{Value, json};
use std::{
    sync::mpsc::{self, RecvTimeoutError},
    time::{Duration, Instant},
};

/// The render timeout, which includes waiting for the plugin's current poll.
const RENDER_MAX: Duration = Duration::from_secs(5);

impl Drivers {
    /// Renders the page plugin `name` to HTML. Blocks, so do not call it from an async task.
    ///
    /// # Errors
    /// `not-found` when no page plugin of this name runs, `guest-failed` when it fails.
    pub fn render(&self, name: &str) -> Result<String> {
        let missing = || Error::not_found("no page plugin of this name runs on this machine");
        let named = |error: Error| error.at(format_args!("plugin {name}"));
        let handle = self.shared.overview.lock().handles.get(&rank(name)).cloned();
        let handle = handle.ok_or_else(missing).map_err(named)?;
        let node = &self.shared.options.node;
        let readings: Vec<Value> = self.shared.latest.all(node).iter().map(shown).collect();
        let json = json!({ "node": node, "now_us": now_us(), "readings": readings }).to_string();
        let (html, rendered) = mpsc::channel();
        handle.order(Order::Render { json, until: Instant::now() + RENDER_MAX, html });
        let error = match rendered.recv_timeout(RENDER_MAX) {
            Ok(Ok(html)) if html.len() <= PAGE_BYTES_MAX => return Ok(html),
            Ok(Ok(html)) => Error::exhausted(format!(
                "its page has {} bytes, the limit is {PAGE_BYTES_MAX}",
                html.len()
            )),
            Ok(Err(ended)) => Error::guest_failed(ended.to_string()),
            Err(RecvTimeoutError::Disconnected) => missing(),
            Err(RecvTimeoutError::Timeout) => Error::guest_failed(format!(
                "did not render a page within {} s",
                RENDER_MAX.as_secs()
            )),
        };
        Err(named(error))
    }
}

/// Converts a reading to the JSON format used by the readings list.
fn shown(measured: &Measured) -> Value {
    let Measured { node, plugin, reading, simulated, stale } = measured;
    let (quality, reason) = match &reading.quality {
        Quality::Good => ("good", None),
        Quality::Uncertain(reason) => ("uncertain", Some(reason)),
        Quality::Bad(reason) => ("bad", Some(reason)),
    };
    json!({
        "series": format!("{node}/{plugin}/{}", reading.name), "node": node, "plugin": plugin,
        "name": reading.name, "value": reading.value, "unit": reading.unit, "quality": quality,
        "reason": reason, "time_us": reading.time_us, "simulated": simulated, "stale": stale,
    })
}
