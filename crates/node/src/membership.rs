//! The node's own operation as a member: to leave.

use crate::api;
use crate::tokens::PROGRAM;
use althing_operations::{Context, Need, Nothing, Operation, task::spawn, with};
use althing_protocol::{Error, Result};
use althing_realm::Realm;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::sync::Arc;

const METHOD: &str = "leave";

/// The end of a membership.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Left {
    /// Index of the entry that ended the membership; absent when it could not be heard any more.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub index: Option<u64>,
}

pub(crate) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![Operation::needing(
        api::NODE_LEAVE,
        "Ends this node's membership, and its realm here with it.",
        Need::new(PROGRAM, METHOD),
        with(realm, leave),
    )]
}

/// A client that goes away must not leave it half done.
async fn leave(realm: Arc<Realm>, _: Context, _: Nothing) -> Result<Left> {
    let left = spawn(async move { realm.leave().await }).await;
    let index = left.map_err(|error| Error::internal(format!("leaving: {error}")))??;
    Ok(Left { index })
}
