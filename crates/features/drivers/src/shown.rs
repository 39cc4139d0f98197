//! What other threads know of a plugin.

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

/// Lines of a plugin's log in the list.
const LINES_SHOWN: usize = 50;

/// A plugin.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct PluginShown {
    /// Its name.
    pub name: String,
    /// Its file in the folder of plugins.
    pub file: Option<String>,
    /// What it does: driver, display, page.
    pub kinds: Vec<String>,
    /// The world that it is in. A component imports what it needs, and names none.
    pub world: Option<String>,
    /// `starting`, `running`, `failed` or `off`.
    pub state: String,
    /// Why it failed.
    pub error: Option<String>,
    /// Why its changed file or settings are not in force. The old version goes on.
    pub reload_error: Option<String>,
    /// How often a new version has taken over since the node started.
    #[serde(default)]
    pub reloads: u64,
    /// The permissions that it asked for and lacks.
    #[serde(default)]
    pub denials: Vec<Denial>,
    /// Time from one of its polls to the next, in microseconds.
    #[serde(default)]
    pub interval_us: u64,
    /// Since when it is in this state, in microseconds since the Unix epoch.
    pub since_us: u64,
    /// Calls that it answered.
    pub polls: u64,
    /// Calls that it did not answer in time.
    pub late: u64,
    /// Duration of the last call, in microseconds.
    pub poll_us: u64,
    /// Duration of its last start, in microseconds. The first start on a machine compiles the plugin.
    pub start_us: u64,
    /// Its memory.
    pub memory_bytes: usize,
    /// The last lines of its log.
    pub log: Vec<LineShown>,
}

/// A permission that a plugin lacks.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Denial {
    /// What the plugin asked for, such as `the I²C address 0x48`.
    pub what: String,
    /// The head of the plugin's section in permission.toml.
    pub section: String,
    /// The line that grants it. It replaces a line with the same key.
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

/// The way to a plugin's thread, and what the thread said last.
pub(crate) struct Card {
    orders: Sender<Order>,
    pub(crate) lines: Arc<Lines>,
    pub(crate) status: Mutex<Status>,
}

#[derive(Clone, Default)]
pub(crate) struct Status {
    pub(crate) shown: PluginShown,
    pub(crate) interval: Duration,
    /// Its next call will probably take long, so nobody should wait for it.
    pub(crate) is_slow: bool,
    pub(crate) is_display: bool,
    /// Of the version that runs, and of the next one.
    pub(crate) reaches: Vec<Arc<Reach>>,
}

impl Card {
    pub(crate) fn new(orders: Sender<Order>) -> Self {
        Self { orders, lines: Arc::default(), status: Mutex::default() }
    }

    /// A plugin that has ended takes no order.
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
