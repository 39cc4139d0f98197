//! The queries of actors: states, history, dead letters, timers and subscriptions.

pub(crate) mod history;
pub(crate) mod programs;
pub(crate) mod states;
pub(crate) mod waiting;

pub(super) use programs::description;

use super::{page_limit, reading};
use crate::{
    Realm,
    halt::{internal, outcome},
};
use althing_operations::{GrantNeeded, Need, Operation};
use althing_protocol::{ACTOR, ActorId, Result};
use std::sync::Arc;

/// Items of one page.
const PAGE_MAX: usize = 1_000;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    let files =
        [states::operations, history::operations, waiting::operations, programs::operations];
    files.into_iter().flat_map(|operations| operations(realm)).collect()
}

fn on_actor(method: &str) -> GrantNeeded {
    GrantNeeded::new(ACTOR, method).at("actor")
}

fn need(method: &str, actor: &str) -> Result<Need> {
    ActorId::new(actor)?;
    Ok(Need::new(ACTOR, method).at(actor))
}
