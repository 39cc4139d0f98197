//! The operations on alarms, with their inputs and outputs.

pub use crate::{
    AlarmDetails, AlarmList, AlarmRemoved, AlarmShown, AlarmTrial,
    input::{AlarmSettings, Limit, SensorState, SetInput, number},
    notify::NotifyInput,
    operations::NameInput,
};

use althing_operations::{Nothing, Op};

/// Sets an alarm.
pub const ALARM_SET: Op<SetInput, AlarmShown> = Op::new("action:alarm.set.v1");
/// Sends a test notice to the receivers of an alarm.
pub const ALARM_TRY: Op<NameInput, AlarmTrial> = Op::new("action:alarm.try.v1");
/// Removes an alarm.
pub const ALARM_REMOVE: Op<NameInput, AlarmRemoved> = Op::new("action:alarm.remove.v1");
/// Lists the alarms.
pub const ALARM_LIST: Op<Nothing, AlarmList> = Op::new("query:alarm.list.v1");
/// Shows an alarm with its latest notices.
pub const ALARM_SHOW: Op<NameInput, AlarmDetails> = Op::new("query:alarm.show.v1");
/// Sends one notice.
pub const ALARM_NOTIFY: Op<NotifyInput, Nothing> = Op::new("action:alarm.notify.v1");
