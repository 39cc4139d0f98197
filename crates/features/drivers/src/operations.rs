//! Operations about this machine's board and plugins. They change the machine, never the realm.

use crate::{
    api,
    drivers::{Drivers, Shared, Told},
    latest::micros,
    shown::PluginShown,
};
use althing_board::simulated::{Device, DeviceFault};
use althing_operations::{Need, Operation, with};
use althing_protocol::{Error, Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{future::ready, sync::Arc};

/// What grants name as the program of a node's own operations.
const PROGRAM: &str = "node";

/// The board of a machine, and its plugins.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Devices {
    /// The machine's name, with which its series begin.
    pub node: String,
    /// `simulated`, `linux`, or `machine` for the computer alone. Null if no plugin can run here.
    pub board: Option<String>,
    /// Time from one poll to the next, in microseconds.
    pub interval_us: u64,
    /// All plugins, in their order. Of two plugins that set one LED, the later one wins.
    pub plugins: Vec<PluginShown>,
    /// Devices of a simulated board.
    pub devices: Vec<Device>,
    /// Colours of the row of LEDs, as #rrggbb.
    pub leds: Vec<String>,
    /// Whether the board has a picture to show: GET /v1/board/screen.png.
    pub screen: bool,
    /// The path of permission.toml on the machine.
    pub permission_file: Option<String>,
    /// The mistake for which that file is not in force.
    pub permission_error: Option<String>,
    /// What the owner should look at, such as a file that is passed over, or two plugins for one LED.
    #[serde(default)]
    pub notices: Vec<String>,
}

/// The operations on `drivers`. A machine without plugins has them too, and says that it has none.
pub fn operations(drivers: Option<&Arc<Drivers>>) -> Vec<Operation> {
    let shared = Arc::new(drivers.map(|drivers| Arc::clone(&drivers.shared)));
    vec![
        Operation::needing(
            api::DEVICE_LIST,
            "Shows the board of the machine that answers, its devices and its plugins.",
            Need::new(SYS, "status"),
            with(&shared, |it, _, _| ready(Ok(it.as_deref().map(devices).unwrap_or_default()))),
        ),
        Operation::needing(
            api::BOARD_FAULT,
            "Makes a device of the simulated board fail, or mends it.",
            Need::new(PROGRAM, "board_fault"),
            with(&shared, |shared, _, input| ready(fault(shared.as_deref(), input))),
        )
        .example(json!({"device": "bme680", "fault": "unplugged"})),
    ]
}

fn devices(shared: &Shared) -> Devices {
    let options = &shared.options;
    let simulated = options.simulated.as_ref();
    // Copied: the cycle waits for this lock.
    let Told { cards, off: mut plugins, notices } = shared.told.lock().clone();
    plugins.extend(cards.into_iter().map(|(rank, card)| (rank, card.shown())));
    Devices {
        node: options.node.clone(),
        board: Some(options.board_kind.clone()),
        interval_us: micros(options.interval),
        plugins: plugins.into_values().collect(),
        devices: simulated.map(|board| board.devices()).unwrap_or_default(),
        leds: shared.lights.shown(),
        screen: simulated.is_some_and(|board| board.has_screen()),
        permission_file: Some(options.permission_file.display().to_string()),
        permission_error: shared.permissions.error(),
        notices,
    }
}

/// A device of the simulated board, and the fault that it is to show.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FaultInput {
    /// Name of the device, as the list of devices has it.
    pub device: String,
    /// `unplugged`, `no-answer`, `stuck`, `bad-checksum` or `noise`. Null mends the device.
    pub fault: Option<String>,
}

/// A device after a change of its fault.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FaultOutput {
    /// Name of the device.
    pub device: String,
    /// The fault that it shows now.
    pub fault: Option<String>,
}

fn fault(shared: Option<&Shared>, FaultInput { device, fault }: FaultInput) -> Result<FaultOutput> {
    let board = shared.and_then(|shared| shared.options.simulated.as_ref()).ok_or_else(|| {
        Error::not_found("board: this machine has no simulated one; set board.kind = \"simulated\"")
    })?;
    let parsed = fault.as_deref().map(str::parse::<DeviceFault>).transpose();
    let set = parsed.and_then(|parsed| board.set_fault(&device, parsed));
    set.map_err(|error| Error::invalid(error.to_string()))?;
    Ok(FaultOutput { device, fault })
}
