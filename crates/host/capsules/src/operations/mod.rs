//! Operations on capsules, policies, publishers and keys. The output types are public so that the CLI can use them.
//!
//! These actions need the realm keys, so a node prepares them. With `sign`, an action changes nothing, and returns the
//! transaction for the client to sign.

pub mod bytes;
pub mod camera;
pub mod capsule;
pub mod keys;
pub mod placement;
pub mod policy;
pub mod share;
pub mod snapshot;
pub mod spelling;
pub mod store;
pub mod trash;
pub mod trust;

use crate::Capsules;
use althing_operations::{GrantTemplate, Operation, Requirement, with};
use althing_protocol::SYS;
use std::sync::Arc;

/// All operations of this crate.
pub fn all(capsules: &Arc<Capsules>) -> Vec<Operation> {
    let lists = [
        bytes::operations,
        camera::operations,
        capsule::queries,
        capsule::actions,
        placement::operations,
        policy::operations,
        trust::operations,
        keys::operations,
        store::operations,
        trash::operations,
        snapshot::operations,
        spelling::operations,
        share::operations,
    ];
    lists.into_iter().flat_map(|list| list(capsules)).collect()
}

fn on_sys(method: &str) -> GrantTemplate {
    GrantTemplate::new(SYS, method)
}

/// Returns the permission required for owner-only operations.
fn of_owner() -> Requirement {
    Requirement::new(SYS, "put").at_path("/.althing")
}
