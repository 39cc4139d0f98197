//! A plugin's status, shared with other threads.

use crate::{
    latest::micros,
    plugin::Order,
    reach::{self, Reach},
};
use althing_plugins::{Line, Lines, now_us};
use parking_lot::Mutex;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::{
    sync::{Arc, mpsc::Sender},
    time::Duration,
};

/// Number of log lines included in a plugin's status.
const LINES_SHOWN: usize = 50;

/// A plugin.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct PluginShown {
    /// Its name.
    pub name: String,
    /// Its file in the plugins folder.
    pub file: Option<String>,
    /// What it does: driver, display, page.
    pub kinds: Vec<String>,
    /// The declared WIT world. Null for components, which simply import what they need.
    pub world: Option<String>,
    /// `starting`, `running`, `failed` or `off`.
    pub state: String,
    /// Why it failed.
    pub error: Option<String>,
    /// Why its changed file or settings have not taken effect. The old version keeps running.
    pub reload_error: Option<String>,
    /// How many times it has been reloaded since the node started.
    #[serde(default)]
    pub reloads: u64,
    /// The permissions that it tried to use and does not have.
    #[serde(default)]
    pub denials: Vec<Denial>,
    /// Time between its polls, in microseconds.
    #[serde(default)]
    pub interval_us: u64,
    /// When it entered this state, in microseconds since the Unix epoch.
    pub since_us: u64,
    /// The number of completed calls.
    pub polls: u64,
    /// The number of calls that missed their deadline.
    pub late: u64,
    /// Duration of the last call, in microseconds.
    pub poll_us: u64,
    /// Duration of its last start, in microseconds. The first start on a machine compiles the plugin.
    pub start_us: u64,
    /// Its memory use, in bytes.
    pub memory_bytes: usize,
    /// The last lines of its log.
    pub log: Vec<LineShown>,
}

/// A permission that a plugin lacks.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Denial {
    /// What the plugin asked for, such as `the I²C address 0x48`.
    pub what: String,
    /// The header of the plugin's section in permission.toml.
    pub section: String,
    /// The TOML line that grants access, replacing any line with the same key.
    pub line: String,
}

/// A line of a plugin's log.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct LineShown {
    /// In microseconds since the Unix epoch.
    pub time_us: u64,
    /// `debug`, `info`, `warn` or `error`.
    pub level: String,
    /// The text.
    pub message: String,
}

impl PluginShown {
    pub(crate) fn new(name: &str, state: &str) -> Self {
        Self { name: name.into(), state: state.into(), since_us: now_us(), ..Self::default() }
    }
}

/// The channel to a plugin's thread, and the status that the thread last published.
pub(crate) struct PluginHandle {
    orders: Sender<Order>,
    pub(crate) lines: Arc<Lines>,
    pub(crate) status: Mutex<Status>,
}

#[derive(Clone, Default)]
pub(crate) struct Status {
    pub(crate) shown: PluginShown,
    pub(crate) interval: Duration,
    /// Whether the next call is expected to be too slow to wait for.
    pub(crate) is_slow: bool,
    pub(crate) is_display: bool,
    /// Access state of the running version and of the pending one.
    pub(crate) reaches: Vec<Arc<Reach>>,
}

impl PluginHandle {
    pub(crate) fn new(orders: Sender<Order>) -> Self {
        Self { orders, lines: Arc::default(), status: Mutex::default() }
    }

    /// Sends `order` to the plugin's thread. Does nothing if it has exited.
    pub(crate) fn order(&self, order: Order) {
        let _ = self.orders.send(order);
    }

    pub(crate) fn notice(&self) -> Option<String> {
        self.status.lock().reaches.first()?.edge_fault.lock().clone()
    }

    pub(crate) fn shown(&self) -> PluginShown {
        let Status { shown, interval, reaches, .. } = self.status.lock().clone();
        let line = |line: Line| LineShown {
            time_us: line.time_us,
            level: line.level.name().to_owned(),
            message: line.text,
        };
        PluginShown {
            denials: reach::denials(&reaches),
            interval_us: micros(interval),
            log: self.lines.last(LINES_SHOWN).into_iter().map(line).collect(),
            ..shown
        }
    }
}
