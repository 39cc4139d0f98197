//! Actor queries: state, history, dead letters, timers and subscriptions.

pub(crate) mod history;
pub(crate) mod programs;
pub(crate) mod states;
pub(crate) mod waiting;

pub(super) use programs::description;

use super::{page_limit, reading};
use crate::errors::{internal, outcome};
use althing_operations::{GrantTemplate, Operation, RequiredGrant};
use althing_protocol::{ACTOR, ActorId, Result};
use althing_realm::Realm;
use std::sync::Arc;

/// Maximum items per page.
const PAGE_MAX: usize = 1_000;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    let files =
        [states::operations, history::operations, waiting::operations, programs::operations];
    files.into_iter().flat_map(|operations| operations(realm)).collect()
}

fn on_actor(method: &str) -> GrantTemplate {
    GrantTemplate::new(ACTOR, method).at("actor")
}

fn need(method: &str, actor: &str) -> Result<RequiredGrant> {
    ActorId::new(actor)?;
    Ok(RequiredGrant::new(ACTOR, method).at(actor))
}
