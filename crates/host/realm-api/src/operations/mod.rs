//! The operations of a realm: JSON in, JSON out, each with the grant it needs.
//!
//! Queries need a grant on the program whose data they read, and count as methods: `sys/get` or `sys/list` at a key, or
//! `counter/value` for a contract query.

pub(crate) mod access;
pub(crate) mod actors;
pub(crate) mod admin;
pub(crate) mod audit;
mod blobs;
pub(crate) mod catalog;
pub(crate) mod images;
mod jobs;
pub(crate) mod kv;
pub(crate) mod leases;
pub(crate) mod log;
pub(crate) mod members;
pub(crate) mod program_keys;
pub(crate) mod programs;
pub(crate) mod query_logs;
pub(crate) mod semantics;
pub(crate) mod tables;

pub use jobs::{JobTroubles, job_troubles, jobs_overview};

use althing_machine::Machine;
use althing_operations::{Context, Nothing, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Realm, View, blocking};
use futures::future::BoxFuture;
use std::sync::Arc;

/// All operations of a realm.
pub fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    let mut all = althing_operations::actions();
    all.extend(actors::operations(realm));
    all.extend(jobs::operations(realm));
    all.extend(kv::operations(realm));
    all.extend(leases::operations(realm));
    all.extend(catalog::operations(realm));
    all.extend(programs::operations(realm));
    all.push(program_keys::operation(realm));
    all.push(query_logs::operation(realm));
    all.push(tables::operation(realm));
    all.extend(images::operations(realm));
    all.extend(access::operations(realm));
    all.extend(admin::operations(realm));
    all.extend(members::operations(realm));
    all.extend(semantics::operations(realm));
    all.extend(log::operations(realm));
    all.extend(audit::operations(realm));
    all.extend(blobs::operations(realm));
    all
}

fn need_sys(method: &str) -> RequiredGrant {
    RequiredGrant::new(SYS, method)
}

/// Validates a requested page size against `max`, or returns the default.
pub(crate) fn page_limit(wanted: Option<u64>, max: usize) -> Result<usize> {
    match wanted {
        None => Ok(max.min(100)),
        Some(0) => Err(Error::invalid("limit 0: must be at least 1")),
        Some(limit) => Ok(usize::try_from(limit).unwrap_or(max).min(max)),
    }
}

/// Builds a handler that runs `read` on a blocking thread with a view of the requested freshness.
fn reading<I: Send + 'static, O: Send + 'static>(
    realm: &Arc<Realm>,
    read: fn(&Machine, &View, I) -> Result<O>,
) -> impl Fn(Context, I) -> BoxFuture<'static, Result<O>> + use<I, O> {
    with(realm, move |realm, context: Context, input: I| async move {
        let view = realm.view(context.read).await?;
        blocking(move || read(realm.machine(), &view, input)).await
    })
}

/// Like [`reading`], but passes the realm and call context to `read`.
fn reading_in<I: Send + 'static, O: Send + 'static>(
    realm: &Arc<Realm>,
    read: fn(&Realm, &Context, &View, I) -> Result<O>,
) -> impl Fn(Context, I) -> BoxFuture<'static, Result<O>> + use<I, O> {
    with(realm, move |realm, context: Context, input: I| async move {
        let view = realm.view(context.read).await?;
        blocking(move || read(&realm, &context, &view, input)).await
    })
}
