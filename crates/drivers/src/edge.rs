//! Watches a line of the board for a plugin that is polled when the line changes.

use crate::{cycle::Event, limits::EDGE_PAUSE, loader::Version, permit::Access};
use althing_board::Slope;
use althing_plugins::Stop;
use parking_lot::Mutex;
use std::{sync::Arc, thread, time::Duration};

/// After this time without an edge, the thread asks whether it must end, and whether it still may watch.
const WAIT: Duration = Duration::from_millis(250);

/// A thread that waits for edges. It ends when this is dropped.
pub(crate) struct Watch(Arc<Watched>);

#[derive(Default)]
struct Watched {
    stop: Stop,
    fault: Mutex<Option<String>>,
}

impl Watch {
    /// None if the settings of `version` name no edge.
    pub(crate) fn start(version: &Arc<Version>) -> Result<Option<Self>, String> {
        let Some((pin, slope)) = version.plan.settings.watched()? else { return Ok(None) };
        let (version, watch) = (Arc::clone(version), Self(Arc::default()));
        let watched = Arc::clone(&watch.0);
        thread::Builder::new()
            .name(format!("{} edges", version.reach.name))
            .spawn(move || watched.run(&version, pin, slope))
            .map_err(|error| format!("no thread to watch pin {pin}: {error}"))?;
        Ok(Some(watch))
    }

    /// Tells the owner why no edge can come.
    pub(crate) fn notice(&self) -> Option<String> {
        self.0.fault.lock().clone()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.0.stop.tell();
    }
}

impl Watched {
    fn run(&self, Version { board, reach, .. }: &Version, pin: u8, slope: Slope) {
        let name = &reach.name;
        let mut pause = Duration::ZERO;
        while !self.stop.sleep(pause) {
            let is_allowed = reach.check(&Access::Gpio(pin)).is_ok();
            let waited = is_allowed.then(|| board.gpio_wait(pin, slope, WAIT));
            pause = match waited {
                Some(Ok(true)) => {
                    reach.shared.tell(Event::Due(name.clone()));
                    EDGE_PAUSE
                }
                Some(Ok(false)) => Duration::ZERO,
                Some(Err(_)) | None => WAIT,
            };
            let fault = waited.and_then(Result::err);
            *self.fault.lock() =
                fault.map(|fault| format!("{name} gets no edges of pin {pin}: {fault}"));
        }
    }
}
