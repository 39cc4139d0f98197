//! The queries of actors: states, history, dead letters, timers and subscriptions.

pub(crate) mod history;
pub(crate) mod programs;
pub(crate) mod states;
pub(crate) mod waiting;

pub(super) use programs::description;

use super::{blocking, page_limit, reading};
use crate::{
    Realm,
    access::ReadCheck,
    halt::{internal, outcome},
};
use althing_machine::Machine;
use althing_operations::{Context, GrantNeeded, Need, Operation, with};
use althing_protocol::{ACTOR, ActorId, Result};
use althing_state::View;
use futures::future::BoxFuture;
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

/// As [`reading`], for a list whose items each take `method` at their actor.
fn listing<I: Send + 'static, O: Send + 'static>(
    realm: &Arc<Realm>,
    method: &'static str,
    read: fn(&Machine, &View, &ReadCheck, I) -> Result<O>,
) -> impl Fn(Context, I) -> BoxFuture<'static, Result<O>> + use<I, O> {
    with(realm, move |realm, context: Context, input: I| async move {
        let view = realm.view(context.read).await?;
        let check = ReadCheck::of(&realm, &context, Need::new(ACTOR, method))?;
        blocking(move || read(&realm.core.machine, &view, &check, input)).await
    })
}
