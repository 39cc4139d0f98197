//! The plugin threads, and their public interface.

use crate::{
    command::Fan,
    cycle::{Cycle, Event, PluginEvent},
    latest::LatestReadings,
    lights::Lights,
    limits,
    loader::Loader,
    permissions::Permissions,
    plan::{Rank, rank},
    settings::Settings,
    shown::{PluginHandle, PluginShown},
};
use althing_board::{Board, simulated::Simulated};
use althing_plugins::Engine;
use althing_protocol::{Error, Result};
use althing_readings::Measurement;
use parking_lot::Mutex;
use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{
        Arc,
        mpsc::{self, Sender},
    },
    thread::{self, JoinHandle},
    time::Duration,
};

/// The machine's configuration.
#[derive(Clone)]
pub struct Options {
    /// The folder of plugins.
    pub dir: PathBuf,
    /// A dedicated cache directory for compiled plugins.
    pub cache_dir: PathBuf,
    /// The path of `permission.toml`, which is created if missing.
    pub permission_file: PathBuf,
    /// The machine's name in readings.
    pub node: String,
    /// Time from one cycle to the next.
    pub interval: Duration,
    /// The sections `[plugins.NAME]`, by name.
    pub settings: BTreeMap<String, Settings>,
    /// The hardware.
    pub board: Arc<dyn Board>,
    /// The value of `board.kind`.
    pub board_kind: String,
    /// The concrete handle to `board`, if it is simulated.
    pub simulated: Option<Arc<Simulated>>,
}

/// The plugins of this machine.
pub struct Drivers {
    pub(crate) shared: Arc<Shared>,
    thread: Mutex<Option<JoinHandle<()>>>,
}

/// State shared between the plugin threads.
pub(crate) struct Shared {
    pub(crate) options: Options,
    pub(crate) loader: Loader,
    pub(crate) permissions: Permissions,
    pub(crate) latest: LatestReadings,
    pub(crate) lights: Lights,
    /// Locked during fan writes, so a plugin cannot race with a user command.
    pub(crate) fan: Mutex<Fan>,
    /// Events for the scheduler. Sending fails after shutdown.
    events: Sender<Event>,
    pub(crate) overview: Mutex<Overview>,
}

/// The plugins and notices as of the last scan of the folder.
#[derive(Clone, Default)]
pub(crate) struct Overview {
    pub(crate) handles: BTreeMap<Rank, Arc<PluginHandle>>,
    pub(crate) off: BTreeMap<Rank, PluginShown>,
    pub(crate) notices: Vec<String>,
}

impl Drivers {
    /// Starts the cycles. `record` receives each cycle's readings, possibly none, and must not block. It also receives
    /// readings taken between cycles.
    ///
    /// # Errors
    /// If the cache is unusable, or a thread cannot be spawned.
    pub fn start(
        options: Options,
        record: impl Fn(Vec<Measurement>) + Send + 'static,
    ) -> Result<Self> {
        let (events, receiver) = mpsc::channel();
        let shared = Arc::new(Shared::new(options, events)?);
        // The file must exist by the time the node answers requests.
        shared.permissions.refresh();
        let (leds, wakes) = mpsc::sync_channel(1);
        let of_leds = Arc::clone(&shared);
        spawn("leds", move || wakes.iter().for_each(|()| of_leds.lights.show()))?;
        let cycle = Cycle::new(Arc::clone(&shared), record, leds);
        let thread = spawn("plugins", move || cycle.run(&receiver))?;
        Ok(Self { shared, thread: Mutex::new(Some(thread)) })
    }

    /// Stops the plugins, letting them save their state.
    pub fn stop(&self) {
        let _ = self.shared.events.send(Event::Stop);
        let thread = self.thread.lock().take();
        if let Some(Err(_)) = thread.map(JoinHandle::join) {
            tracing::error!("the plugins thread panicked");
        }
    }

    /// Whether any plugin is enabled.
    pub fn has_plugins(&self) -> bool {
        !self.shared.overview.lock().handles.is_empty()
    }

    /// The picture on the board's display, as PNG.
    pub fn screen(&self) -> Option<Vec<u8>> {
        self.shared.options.simulated.as_ref()?.screen_png()
    }
}

impl Drop for Drivers {
    fn drop(&mut self) {
        let _ = self.shared.events.send(Event::Stop);
    }
}

fn spawn(name: &str, run: impl FnOnce() + Send + 'static) -> Result<JoinHandle<()>> {
    let thread = thread::Builder::new().name(name.into()).spawn(run);
    thread.map_err(|error| Error::unavailable(format!("cannot start the {name} thread: {error}")))
}

impl Shared {
    pub(crate) fn new(options: Options, events: Sender<Event>) -> Result<Self> {
        let loader = Loader::new(Engine::new(&options.cache_dir)?)
            .map_err(|error| Error::internal(format!("interfaces of plugins: {error:#}")))?;
        Ok(Self {
            loader,
            permissions: Permissions::new(options.permission_file.clone()),
            latest: LatestReadings::default(),
            lights: Lights::new(Arc::clone(&options.board)),
            fan: Mutex::default(),
            options,
            events,
            overview: Mutex::default(),
        })
    }

    /// How long a cycle waits to collect all readings.
    pub(crate) fn gather(&self) -> Duration {
        limits::GATHER_MAX.min(self.options.interval / 2)
    }

    pub(crate) fn notify(&self, plugin: &str, news: PluginEvent) {
        let _ = self.events.send(Event::Plugin(rank(plugin), news));
    }
}
