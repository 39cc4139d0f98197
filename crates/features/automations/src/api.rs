//! The operations on automations, with their inputs and outputs.

pub use crate::{
    operations::PauseInput,
    rule::{Action, AutomationRule, Condition, Silent, When, Window},
    shown::{AutomationEvent, AutomationList, AutomationShown},
    trial::{AutomationTrial, TryInput},
};
pub use althing_alarms::api::NameInput;

use althing_operations::{Nothing, Op};

/// Sets an automation.
pub const AUTOMATION_SET: Op<AutomationRule, AutomationShown> = Op::new("action:automation.set.v1");
/// Pauses or resumes an automation.
pub const AUTOMATION_PAUSE: Op<PauseInput, AutomationShown> = Op::new("action:automation.pause.v1");
/// Removes an automation.
pub const AUTOMATION_REMOVE: Op<NameInput, NameInput> = Op::new("action:automation.remove.v1");
/// Lists the automations.
pub const AUTOMATION_LIST: Op<Nothing, AutomationList> = Op::new("query:automation.list.v1");
/// Shows an automation with its history.
pub const AUTOMATION_SHOW: Op<NameInput, AutomationShown> = Op::new("query:automation.show.v1");
/// Runs a rule over the past.
pub const AUTOMATION_TRY: Op<TryInput, AutomationTrial> = Op::new("query:automation.try.v1");
