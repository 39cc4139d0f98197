//! The operations on the board, with their inputs and outputs.

pub use crate::operations::{Devices, FaultInput, FaultOutput};

use althing_operations::{Nothing, Op};

/// Shows the board, its devices and its plugins.
pub const DEVICE_LIST: Op<Nothing, Devices> = Op::new("query:device.list.v1");
/// Makes a simulated device fail, or repairs it.
pub const BOARD_FAULT: Op<FaultInput, FaultOutput> = Op::new("action:board.fault.v1");
