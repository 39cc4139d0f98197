//! The operations on backups, with their inputs and outputs.

pub use crate::{Taken, operation::TakeInput, schedule::Status};

use althing_operations::{Nothing, Op};

/// Takes a backup now.
pub const BACKUP_TAKE: Op<TakeInput, Taken> = Op::new("action:backup.take.v1");
/// Shows the last good backup, and the schedule.
pub const BACKUP_STATUS: Op<Nothing, Status> = Op::new("query:backup.status.v1");
