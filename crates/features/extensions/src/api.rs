//! The operations on extensions and events, with their inputs and outputs.

pub use crate::operations::{
    NameInput,
    app_data::{AppDataInput, AppDataItem, AppDataPage, AppDataUsage},
    events::{EventLogged, EventPage, PublishInput, SubscribeInput},
    grants::GrantsInput,
    life::{ActivateInput, ReloadInput, RollbackInput},
    look::{ExtensionList, InstanceInput, ListInput},
    stage::{Signature, StageInput},
};
pub use crate::{Audit, Extension, Logs};

use althing_operations::{Nothing, Op};

/// Lists the extensions.
pub const EXTENSION_LIST: Op<ListInput, ExtensionList> = Op::new("query:extension.list.v1");
/// Returns an extension's recent calls.
pub const EXTENSION_AUDIT: Op<InstanceInput, Audit> = Op::new("query:extension.audit.v1");
/// Returns an extension's recent log lines.
pub const EXTENSION_LOGS: Op<InstanceInput, Logs> = Op::new("query:extension.logs.v1");
/// Validates and stores a package.
pub const EXTENSION_STAGE: Op<StageInput, Extension> = Op::new("action:extension.stage.v1");
/// Deletes the staged version.
pub const EXTENSION_DISCARD: Op<NameInput, Nothing> = Op::new("action:extension.discard.v1");
/// Runs the staged version.
pub const EXTENSION_ACTIVATE: Op<ActivateInput, Extension> =
    Op::new("action:extension.activate.v1");
/// Replaces the instance.
pub const EXTENSION_RELOAD: Op<ReloadInput, Extension> = Op::new("action:extension.reload.v1");
/// Runs an earlier version.
pub const EXTENSION_ROLLBACK: Op<RollbackInput, Extension> =
    Op::new("action:extension.rollback.v1");
/// Stops an extension.
pub const EXTENSION_DISABLE: Op<NameInput, Extension> = Op::new("action:extension.disable.v1");
/// Lets a disabled extension run again.
pub const EXTENSION_ENABLE: Op<NameInput, Extension> = Op::new("action:extension.enable.v1");
/// Deletes a disabled extension.
pub const EXTENSION_REMOVE: Op<NameInput, Nothing> = Op::new("action:extension.remove.v1");
/// Lists what an app has stored.
pub const EXTENSION_DATA: Op<AppDataInput, AppDataPage> = Op::new("query:extension.data.v1");
/// Deletes what a disabled or removed app has stored.
pub const EXTENSION_ERASE: Op<NameInput, Nothing> = Op::new("action:extension.erase.v1");
/// Gives grants to an extension.
pub const EXTENSION_GRANT: Op<GrantsInput, Extension> = Op::new("action:extension.grant.v1");
/// Revokes grants.
pub const EXTENSION_REVOKE: Op<GrantsInput, Extension> = Op::new("action:extension.revoke.v1");
/// Moves the grants of all extensions to their newest keys.
pub const EXTENSION_REKEY: Op<Nothing, Nothing> = Op::new("action:extension.rekey.v1");
/// Writes an event into the log.
pub const EVENTS_PUBLISH: Op<PublishInput, EventLogged> = Op::new("action:events.publish.v1");
/// Long-polls for events. Counts as a stream for admission control.
pub const EVENTS_SUBSCRIBE: Op<SubscribeInput, EventPage> = Op::new("query:events.subscribe.v1");
