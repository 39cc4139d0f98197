//! Wires the hub, spoke and device commands to this node's settings and board.

use crate::config::Settings;
use crate::names;
use althing_context::NodeContext;
use althing_drivers::Drivers;
use althing_protocol::Result;
use althing_spokes::{Command, Obey, Options, Spokes};
use std::path::Path;
use std::sync::Arc;

/// Starts the configured cluster role for the node in `dir`.
///
/// # Errors
/// `invalid` when `[cluster]` is inconsistent.
pub(crate) fn start(
    node: NodeContext,
    dir: &Path,
    settings: &Settings,
    drivers: Option<&Arc<Drivers>>,
) -> Result<Arc<Spokes>> {
    let obey = drivers.map(Arc::clone).map(|drivers| -> Obey {
        Arc::new(move |command: &Command| match *command {
            Command::Beep { frequency_hz, duration_ms } => drivers.beep(frequency_hz, duration_ms),
            Command::Fan { speed } => drivers.hold_fan(speed),
            Command::Led { index, colour } => drivers.hold_led(index, colour),
        })
    });
    let role = settings.cluster.role(dir)?;
    let name = names::wish(&settings.node.labels);
    Ok(Spokes::new(node, Options { role, name, obey }))
}
