//! The operations on automations and devices, with their inputs and outputs.

pub use crate::{
    device::{
        Position, SafeState,
        answer::DeviceDemanded,
        operations::{DeviceDemandInput, DeviceInput, DeviceSwitchInput},
        settings::DeviceSetInput,
        shown::{DeviceExtension, DeviceList, DeviceRule, DeviceShown},
    },
    edit::{RuleEdit, SetInput},
    operations::PauseInput,
    rule::{Action, AutomationRule, Condition, Silent, When, Window},
    shown::{AutomationDevice, AutomationEvent, AutomationList, AutomationShown},
    times::{Place, Weekday},
    trial::{AutomationTrial, TryInput},
};
pub use althing_alarms::api::NameInput;

use althing_operations::{Nothing, Op};

/// Sets an automation.
pub const AUTOMATION_SET: Op<SetInput, AutomationShown> = Op::new("action:automation.set.v1");
/// Pauses or resumes an automation.
pub const AUTOMATION_PAUSE: Op<PauseInput, AutomationShown> = Op::new("action:automation.pause.v1");
/// Removes an automation.
pub const AUTOMATION_REMOVE: Op<NameInput, NameInput> = Op::new("action:automation.remove.v1");
/// Lists the automations.
pub const AUTOMATION_LIST: Op<Nothing, AutomationList> = Op::new("query:automation.list.v1");
/// Shows an automation with its history.
pub const AUTOMATION_SHOW: Op<NameInput, AutomationShown> = Op::new("query:automation.show.v1");
/// Simulates a rule against historical readings.
pub const AUTOMATION_TRY: Op<TryInput, AutomationTrial> = Op::new("query:automation.try.v1");
/// Lists switchable devices. The name `query:device.list.v1` is already used for board hardware.
pub const SWITCH_LIST: Op<Nothing, DeviceList> = Op::new("query:switch.list.v1");
/// Shows a device with its history.
pub const SWITCH_SHOW: Op<DeviceInput, DeviceShown> = Op::new("query:switch.show.v1");
/// Sets a device's safe state.
pub const SWITCH_CONFIGURE: Op<DeviceSetInput, DeviceShown> = Op::new("action:switch.configure.v1");
/// Switches a device manually.
pub const SWITCH_TURN: Op<DeviceSwitchInput, DeviceShown> = Op::new("action:switch.turn.v1");
/// Returns a device to automatic control.
pub const SWITCH_RELEASE: Op<DeviceInput, DeviceShown> = Op::new("action:switch.release.v1");
/// Records an extension's demand on a device.
pub const SWITCH_DEMAND: Op<DeviceDemandInput, DeviceDemanded> = Op::new("action:switch.demand.v1");
