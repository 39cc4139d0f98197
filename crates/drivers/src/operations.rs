//! Operations about this machine's board and plugins. They change the machine, never the realm.

use crate::{
    drivers::{Drivers, Shared},
    latest::now_us,
    limits,
    plugin::{Plugin, Stage, micros},
    world::{Measured, Quality},
};
use althing_board::simulated::DeviceFault;
use althing_operations::{GrantNeeded, Need, Operation};
use althing_plugins::Lines;
use althing_protocol::{Error, Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::{sync::Arc, time::Duration};

/// What grants name as the program of a node's own operations.
const PROGRAM: &str = "node";
/// Lines of a plugin's log in the list.
const LINES_SHOWN: usize = 50;
/// A page must be rendered within this time. It waits for a poll of its plugin that runs.
const RENDER_MAX: Duration = Duration::from_secs(5);

#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct Nothing {}

/// The board of a machine, and its plugins.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Devices {
    /// The machine's name, with which its series begin.
    pub node: String,
    /// `simulated`, or null for a machine without a board.
    pub board: Option<String>,
    /// Time from one poll to the next, in microseconds.
    pub interval_us: u64,
    /// All plugins, in the order in which they are polled.
    pub plugins: Vec<PluginShown>,
    /// Devices of a simulated board.
    pub devices: Vec<Device>,
    /// Colours of the row of LEDs, as #rrggbb.
    pub leds: Vec<String>,
    /// Whether the board has a picture to show: GET /v1/board/screen.png.
    pub screen: bool,
}

/// A device of a simulated board.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct Device {
    /// Its name.
    pub name: String,
    /// The bus and the address.
    pub bus: String,
    /// The fault that it shows on command.
    pub fault: Option<String>,
}

/// A plugin.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct PluginShown {
    /// Its name.
    pub name: String,
    /// What it does: driver, display, page.
    pub kinds: Vec<String>,
    /// The world that it is in. A component imports what it needs, and names none.
    pub world: Option<String>,
    /// `starting`, `running`, `failed` or `off`.
    pub state: String,
    /// Why it failed.
    pub error: Option<String>,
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
    #[serde(skip)]
    lines: Arc<Lines>,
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
    pub(crate) fn of(plugin: &Plugin) -> Self {
        let (state, error) = match &plugin.stage {
            Stage::Off => ("off", None),
            Stage::Starting(_) => ("starting", None),
            Stage::Running(_) => ("running", None),
            Stage::Failed(reason, _) if reason.is_empty() => ("starting", None),
            Stage::Failed(reason, _) => ("failed", Some(reason.clone())),
        };
        let instance = plugin.running();
        Self {
            name: plugin.file.name.clone(),
            kinds: plugin.kinds.iter().map(|&kind| kind.into()).collect(),
            world: instance.and_then(|instance| instance.world.clone()),
            state: state.into(),
            error,
            since_us: plugin.since_us,
            polls: plugin.polls,
            late: plugin.late,
            poll_us: plugin.poll_us,
            start_us: plugin.start_us,
            memory_bytes: plugin.memory_bytes,
            log: Vec::new(),
            lines: Arc::clone(&plugin.lines),
        }
    }

    fn with_log(mut self) -> Self {
        let line = |line: althing_plugins::Line| LineShown {
            time_us: line.time_us,
            level: line.level.to_string(),
            message: line.text,
        };
        self.log = self.lines.last(LINES_SHOWN).into_iter().map(line).collect();
        self
    }
}

/// The operations on `drivers`. A machine without plugins has them too, and says that it has none.
pub fn operations(drivers: Option<&Arc<Drivers>>) -> Vec<Operation> {
    let shared = drivers.map(|drivers| Arc::clone(&drivers.shared));
    let list = Operation::query(
        "query:device.list.v1",
        "Shows the board of the machine that answers, its devices and its plugins.",
        GrantNeeded::new(SYS, "status"),
        |_: &Nothing| Ok(Need::new(SYS, "status")),
        {
            let shared = shared.clone();
            move |_, _: Nothing| {
                let devices = devices(shared.as_deref());
                async move { Ok(devices) }
            }
        },
    );
    vec![list, fault(shared)]
}

fn devices(shared: Option<&Shared>) -> Devices {
    let simulated = shared.and_then(|shared| shared.simulated.as_ref());
    let device = |device: althing_board::simulated::DeviceView| Device {
        name: device.name.into(),
        bus: device.bus,
        fault: device.fault.map(|fault| fault.to_string()),
    };
    // Copied: the cycle waits for this lock.
    let (plugins, leds) = shared.map_or_else(Default::default, |shared| {
        let told = shared.told();
        (told.plugins.clone(), told.leds.clone())
    });
    Devices {
        node: shared.map(|shared| shared.latest.node().to_owned()).unwrap_or_default(),
        board: simulated.map(|_| "simulated".into()),
        interval_us: shared.map_or(0, |shared| micros(shared.interval)),
        plugins: plugins.into_iter().map(PluginShown::with_log).collect(),
        devices: simulated.into_iter().flat_map(|board| board.devices()).map(device).collect(),
        leds,
        screen: simulated.is_some_and(|board| board.has_screen()),
    }
}

/// A device of the simulated board, and the fault that it is to show.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
struct FaultInput {
    /// Name of the device, as the list of devices has it.
    device: String,
    /// `unplugged`, `no-answer`, `stuck`, `bad-checksum` or `noise`. Null mends the device.
    fault: Option<String>,
}

/// A device after a change of its fault.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FaultOutput {
    /// Name of the device.
    pub device: String,
    /// The fault that it shows now.
    pub fault: Option<String>,
}

fn fault(shared: Option<Arc<Shared>>) -> Operation {
    Operation::local_action(
        "action:board.fault.v1",
        "Makes a device of the simulated board fail, or mends it.",
        GrantNeeded::new(PROGRAM, "board_fault"),
        |_: &FaultInput| Ok(Need::new(PROGRAM, "board_fault")),
        move |_, input: FaultInput| {
            let shared = shared.clone();
            async move {
                let board = shared.as_ref().and_then(|shared| shared.simulated.as_ref());
                let board = board.ok_or_else(|| {
                    Error::not_found(
                        "board: this machine has no simulated one; set board.kind = \"simulated\"",
                    )
                })?;
                let fault = input.fault.as_deref().map(str::parse::<DeviceFault>).transpose();
                let fault = fault.map_err(|error| Error::invalid(error.to_string()))?;
                board
                    .set_fault(&input.device, fault)
                    .map_err(|error| Error::invalid(error.to_string()))?;
                Ok(FaultOutput { device: input.device, fault: input.fault })
            }
        },
    )
    .example(json!({"device": "bme680", "fault": "unplugged"}))
}

impl Drivers {
    /// HTML of the page plugin `name`. It waits for the plugin, so it is not for an async task.
    ///
    /// # Errors
    /// `not-found` when no page plugin of this name runs, `guest-failed` when it fails.
    pub fn render(&self, name: &str) -> Result<String> {
        let instance = self.shared.told().pages.get(name).cloned();
        let missing = || {
            Error::not_found(format!(
                "plugin {name}: no page plugin of this name runs on this machine"
            ))
        };
        let instance = instance.ok_or_else(missing)?;
        let readings: Vec<Value> = self.shared.latest.all().iter().map(shown).collect();
        let node = self.shared.latest.node();
        let json = json!({ "node": node, "now_us": now_us(), "readings": readings }).to_string();
        let html = instance.render(RENDER_MAX, json).ok_or_else(missing)?;
        let html = html.map_err(|ended| Error {
            kind: althing_protocol::Kind::GuestFailed,
            ..Error::internal(format!("plugin {name}: {ended}"))
        })?;
        if html.len() > limits::PAGE_BYTES_MAX {
            let (len, max) = (html.len(), limits::PAGE_BYTES_MAX);
            return Err(Error::exhausted(format!(
                "plugin {name}: its page has {len} bytes, the limit is {max}"
            )));
        }
        Ok(html)
    }
}

/// A reading with the fields of the list of readings.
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
