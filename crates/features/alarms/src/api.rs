//! The operations on alarms and automations, with their inputs and outputs.

pub use crate::{
    AlarmDetails, AlarmList, AlarmRemoved, AlarmShown, AlarmTrial,
    automations::operations::PauseInput,
    automations::rule::{Action, AutomationRule, Proviso, Silent, When, Window},
    automations::shown::{Automation, AutomationEvent, AutomationList},
    automations::trial::{AutomationTrial, TryInput},
    input::{Limit, SetInput, number},
    notify::NotifyInput,
    operations::NameInput,
};

use althing_operations::{Nothing, Op};

/// Sets an alarm.
pub const ALARM_SET: Op<SetInput, AlarmShown> = Op::new("action:alarm.set.v1");
/// Sends a trial to the receivers of an alarm.
pub const ALARM_TRY: Op<NameInput, AlarmTrial> = Op::new("action:alarm.try.v1");
/// Removes an alarm.
pub const ALARM_REMOVE: Op<NameInput, AlarmRemoved> = Op::new("action:alarm.remove.v1");
/// Lists the alarms.
pub const ALARM_LIST: Op<Nothing, AlarmList> = Op::new("query:alarm.list.v1");
/// Shows an alarm with its last notices.
pub const ALARM_SHOW: Op<NameInput, AlarmDetails> = Op::new("query:alarm.show.v1");
/// Sends one notice.
pub const ALARM_NOTIFY: Op<NotifyInput, Nothing> = Op::new("action:alarm.notify.v1");
/// Sets an automation.
pub const AUTOMATION_SET: Op<AutomationRule, Automation> = Op::new("action:automation.set.v1");
/// Pauses or resumes an automation.
pub const AUTOMATION_PAUSE: Op<PauseInput, Automation> = Op::new("action:automation.pause.v1");
/// Removes an automation.
pub const AUTOMATION_REMOVE: Op<NameInput, NameInput> = Op::new("action:automation.remove.v1");
/// Lists the automations.
pub const AUTOMATION_LIST: Op<Nothing, AutomationList> = Op::new("query:automation.list.v1");
/// Shows an automation with its history.
pub const AUTOMATION_SHOW: Op<NameInput, Automation> = Op::new("query:automation.show.v1");
/// Runs a rule over the past.
pub const AUTOMATION_TRY: Op<TryInput, AutomationTrial> = Op::new("query:automation.try.v1");
