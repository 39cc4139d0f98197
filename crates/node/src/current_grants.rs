//! Makes a node learn of all revocations before it acts for a caller.
//!
//! The log checks a replicated action again, but only the node checks a local one. On a node that is cut off, a revoked
//! token would pass that check, and the node would then write in its own name as soon as it is back.

use crate::{api, callers::LOCAL};
use althing_operations::{Context, Descriptor, Freshness, OperationKind};
use althing_protocol::Result;

/// The actions that work without a majority: they look after this machine, save its data, or carry part of an upload.
/// None of them may return the realm's data, or change it in the node's name as the caller chooses.
const WORK_ALONE: [&str; 11] = [
    althing_backup::api::BACKUP_TAKE.name(),
    althing_capsules::api::CAPSULE_CONFIRM.name(),
    althing_drivers::api::BOARD_FAULT.name(),
    althing_operations::api::BLOB_PUT.name(),
    althing_realm_api::api::SNAPSHOT_SAVE.name(),
    api::CONFIG_SET.name(),
    api::NODE_ACCEPT_CLOCK.name(),
    api::NODE_PROCEED.name(),
    api::TOKEN_REVOKE.name(),
    "action:capsule.append.v1",
    "action:plugin.page.v1",
];

/// Waits until this node has the realm's current grants, if `operation` depends on that. The caller's choice of
/// freshness does not count. `local` need not wait, because it can read the node's key anyway.
pub(crate) async fn reach_for(operation: &Descriptor, context: &Context) -> Result<()> {
    let is_local_action = operation.kind == OperationKind::Action && !operation.replicated;
    if !is_local_action || context.caller.name == LOCAL || WORK_ALONE.contains(&&*operation.name) {
        return Ok(());
    }
    context.authority.reach(Freshness::Linearizable).await
}
