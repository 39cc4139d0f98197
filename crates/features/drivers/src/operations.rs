//! Operations about this machine's board and plugins. They change the machine, never the realm.

use crate::{
    api,
    drivers::{Drivers, Overview, Shared},
    latest::micros,
    shown::PluginShown,
};
use althing_board::simulated::{Device, DeviceFault};
use althing_operations::{Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::{future::ready, sync::Arc};

/// The program name in grants for node-local operations.
const PROGRAM: &str = "node";

/// The board of a machine, and its plugins.
#[derive(Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Devices {
    /// The machine's name, which is the first part of its series' names.
    pub node: String,
    /// `simulated`, `linux`, or `machine` for the computer alone. Null if no plugin can run here.
    pub board: Option<String>,
    /// Time from one poll to the next, in microseconds.
    pub interval_us: u64,
    /// All plugins, in order. If two plugins set the same LED, the later one wins.
    pub plugins: Vec<PluginShown>,
    /// Devices of a simulated board.
    pub devices: Vec<Device>,
    /// The LED strip's colours, as #rrggbb.
    pub leds: Vec<String>,
    /// Whether a display image is available at GET /v1/board/screen.png.
    pub screen: bool,
    /// The path of permission.toml on the machine.
    pub permission_file: Option<String>,
    /// Why permission.toml could not be applied.
    pub permission_error: Option<String>,
    /// Things that need attention, such as an ignored file, or two plugins that set the same LED.
    #[serde(default)]
    pub notices: Vec<String>,
}

/// Returns the board operations. Without `drivers`, they still exist and report no plugins.
pub fn operations(drivers: Option<&Arc<Drivers>>) -> Vec<Operation> {
    let shared = Arc::new(drivers.map(|drivers| Arc::clone(&drivers.shared)));
    vec![
        Operation::needing(
            api::DEVICE_LIST,
            "Shows the responding machine's board, devices and plugins.",
            RequiredGrant::new(SYS, "status"),
            with(&shared, |it, _, _| ready(Ok(it.as_deref().map(devices).unwrap_or_default()))),
        ),
        Operation::needing(
            api::BOARD_FAULT,
            "Makes a device of the simulated board fail, or repairs it.",
            RequiredGrant::new(PROGRAM, "board_fault"),
            with(&shared, |shared, _, input| ready(fault(shared.as_deref(), input))),
        )
        .works_alone()
        .example(json!({"device": "bme680", "fault": "unplugged"})),
    ]
}

fn devices(shared: &Shared) -> Devices {
    let options = &shared.options;
    let simulated = options.simulated.as_ref();
    // Clone to release the lock quickly, since the scheduler needs it.
    let Overview { handles, off: mut plugins, notices } = shared.overview.lock().clone();
    plugins.extend(handles.into_iter().map(|(rank, handle)| (rank, handle.shown())));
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

/// A device of the simulated board, and the fault to simulate.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct FaultInput {
    /// The device's name, as shown in the list of devices.
    pub device: String,
    /// `unplugged`, `no-answer`, `stuck`, `bad-checksum` or `noise`. Null repairs the device.
    pub fault: Option<String>,
}

/// A device after its fault was changed.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct FaultOutput {
    /// Name of the device.
    pub device: String,
    /// Its current fault.
    pub fault: Option<String>,
}

fn fault(shared: Option<&Shared>, FaultInput { device, fault }: FaultInput) -> Result<FaultOutput> {
    let board = shared.and_then(|shared| shared.options.simulated.as_ref()).ok_or_else(|| {
        Error::not_found("board: is not simulated on this machine; set board.kind = \"simulated\"")
    })?;
    let parsed = fault.as_deref().map(str::parse::<DeviceFault>).transpose();
    let set = parsed.and_then(|parsed| board.set_fault(&device, parsed));
    set.map_err(|error| Error::invalid(error.to_string()))?;
    Ok(FaultOutput { device, fault })
}
