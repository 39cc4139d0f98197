//! The queries of actors: states, history, dead letters, timers and subscriptions.

pub(crate) mod history;
pub(crate) mod programs;
pub(crate) mod states;
pub(crate) mod waiting;

pub(super) use programs::description;

use super::{blocking, page_limit};
use crate::{Realm, access::ReadCheck, halt::internal};
use althing_machine::{Fault, Machine};
use althing_operations::{Context, GrantNeeded, Need, Operation};
use althing_protocol::{ACTOR, ActorId, Error, Result};
use althing_state::View;
use std::sync::Arc;

/// Items of one page.
const PAGE_MAX: usize = 1_000;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        states::state_query(realm),
        states::list_query(realm),
        history::history_query(realm),
        history::replay_query(realm),
        waiting::letters_query(realm),
        waiting::timers_query(realm),
        waiting::subscriptions_query(realm),
        programs::upgrade_query(realm),
        programs::describe_query(realm),
        programs::logs_query(realm),
    ]
}

fn on_actor(method: &str) -> GrantNeeded {
    GrantNeeded::new(ACTOR, method).at("actor")
}

fn need(method: &str, actor: &str) -> Result<Need> {
    ActorId::new(actor)?;
    Ok(Need::new(ACTOR, method).at(actor))
}

pub(super) fn outcome(fault: Fault) -> Error {
    match fault {
        Fault::Outcome(error) => error,
        Fault::Halt(halt) => internal(halt),
    }
}

/// Reads a view as fresh as the caller wants it, off the reactor.
async fn read<T: Send + 'static>(
    realm: Arc<Realm>,
    context: Context,
    read: impl FnOnce(&Machine, &View) -> Result<T> + Send + 'static,
) -> Result<T> {
    let view = realm.view(context.read).await?;
    blocking(move || read(&realm.core.machine, &view)).await
}

/// As [`read`], for a list whose items each take `method` at their actor.
async fn read_list<T: Send + 'static>(
    realm: Arc<Realm>,
    context: Context,
    method: &str,
    read: impl FnOnce(&Machine, &View, &ReadCheck) -> Result<T> + Send + 'static,
) -> Result<T> {
    let view = realm.view(context.read).await?;
    let check = ReadCheck::of(&realm, &context, Need::new(ACTOR, method))?;
    blocking(move || read(&realm.core.machine, &view, &check)).await
}
