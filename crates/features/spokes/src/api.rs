//! The operations on spokes and commands, with their inputs and outputs.

pub use crate::{
    SpokeList,
    commands::{BeepInput, CommandShown, Commands, FanInput, LedInput, ListInput, Sent, ShowInput},
};

use althing_operations::{Nothing, Op};

/// Lists the spokes.
pub const SPOKE_LIST: Op<Nothing, SpokeList> = Op::new("query:spoke.list.v1");
/// Sounds a buzzer.
pub const COMMAND_BEEP: Op<BeepInput, Sent> = Op::new("action:command.beep.v1");
/// Sets a fan.
pub const COMMAND_FAN: Op<FanInput, Sent> = Op::new("action:command.fan.v1");
/// Sets an LED.
pub const COMMAND_LED: Op<LedInput, Sent> = Op::new("action:command.led.v1");
/// Returns the result of a command.
pub const COMMAND_SHOW: Op<ShowInput, CommandShown> = Op::new("query:command.show.v1");
/// Lists the machines, and the last commands.
pub const COMMAND_LIST: Op<ListInput, Commands> = Op::new("query:command.list.v1");
