//! The operations on backups, with their inputs and outputs.

pub use crate::{
    Taken,
    clear::ClearPlace,
    operation::TakeInput,
    recovery::operations::{RecoveryDraft, RecoveryInput},
    schedule::{ScheduleInput, Status},
};

use althing_operations::{Nothing, Op};

/// Takes a backup now.
pub const BACKUP_TAKE: Op<TakeInput, Taken> = Op::new("action:backup.take.v1");
/// Shows the last good backup, and the schedule.
pub const BACKUP_STATUS: Op<Nothing, Status> = Op::new("query:backup.status.v1");
/// Sets or changes the schedule.
pub const BACKUP_SCHEDULE: Op<ScheduleInput, Status> = Op::new("action:backup.schedule.v1");
/// Ends the schedule.
pub const BACKUP_UNSCHEDULE: Op<Nothing, Nothing> = Op::new("action:backup.unschedule.v1");
/// Asks the machine that runs the schedule for a backup now.
pub const BACKUP_REQUEST: Op<Nothing, Status> = Op::new("action:backup.request.v1");
/// Makes the words of a recovery key.
pub const RECOVERY_DRAFT: Op<Nothing, RecoveryDraft> = Op::new("action:recovery.draft.v1");
/// Makes a key the realm's first recovery key.
pub const RECOVERY_ADOPT: Op<RecoveryInput, Nothing> = Op::new("action:recovery.adopt.v1");
