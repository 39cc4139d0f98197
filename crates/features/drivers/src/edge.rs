//! Triggers a plugin's poll on GPIO edges.

use crate::{cycle::PluginEvent, limits::EDGE_PAUSE, loader::Version, permit::Access};
use althing_board::Slope;
use std::{
    sync::{
        Arc,
        mpsc::{self, Receiver, RecvTimeoutError, Sender},
    },
    thread,
    time::Duration,
};

/// After this long without an edge, the thread checks for a stop and rechecks its permission.
const WAIT: Duration = Duration::from_millis(250);

/// The thread that waits for edges ends when this sender is dropped.
pub(crate) type Watch = Sender<()>;

/// Starts the edge watcher thread. Returns `None` if no edge is configured.
pub(crate) fn watch(version: &Arc<Version>) -> Result<Option<Watch>, String> {
    let Some((pin, slope)) = version.plan.settings.watched()? else { return Ok(None) };
    let version = Arc::clone(version);
    let (watch, ended) = mpsc::channel();
    thread::Builder::new()
        .name(format!("{} edges", version.reach.name))
        .spawn(move || run(&version, pin, slope, &ended))
        .map_err(|error| format!("cannot start a thread to watch pin {pin}: {error}"))?;
    Ok(Some(watch))
}

fn run(Version { board, reach, .. }: &Version, pin: u8, slope: Slope, ended: &Receiver<()>) {
    let name = &reach.name;
    let mut pause = Duration::ZERO;
    while ended.recv_timeout(pause) == Err(RecvTimeoutError::Timeout) {
        let is_allowed = reach.check(&Access::Gpio(pin)).is_ok();
        let waited = is_allowed.then(|| board.gpio_wait(pin, slope, WAIT));
        pause = match waited {
            Some(Ok(true)) => {
                reach.shared.notify(name, PluginEvent::Due);
                EDGE_PAUSE
            }
            Some(Ok(false)) => Duration::ZERO,
            Some(Err(_)) | None => WAIT,
        };
        let fault = waited.and_then(Result::err);
        *reach.edge_fault.lock() =
            fault.map(|fault| format!("{name} cannot watch pin {pin} for edges: {fault}"));
    }
}
