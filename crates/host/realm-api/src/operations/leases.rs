//! Reading leases.

use super::{blocking, need_sys, page_limit};
use crate::{api, errors::internal};
use althing_operations::{Context, GrantTemplate, Operation, sys::ShownLease, with};
use althing_protocol::{Result, SYS, leases};
use althing_realm::Realm;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

const PAGE_LEASES_MAX: usize = 500;

pub(super) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::query(
            api::LEASES_GET,
            "Says whether a name is held. A caller can poll this without writing anything.",
            GrantTemplate::new(SYS, leases::HOLD).at("name"),
            |input: &GetInput| Ok(leases::need(&input.name)),
            with(realm, get),
        )
        .example(json!({"name": "backup"})),
        Operation::needing(
            api::LEASES_LIST,
            "Lists leases in the order of their names, a page at a time.",
            need_sys(leases::READ),
            with(realm, list),
        )
        .example(json!({"limit": 10})),
    ]
}

/// The lease to look up.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct GetInput {
    /// The name.
    pub name: String,
}

/// Options for listing leases.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Only names that start with this.
    #[serde(default)]
    pub prefix: String,
    /// Only names after this one. For the next page, give the last name of this page.
    pub after: Option<String>,
    /// Maximum number of leases to return, up to 500. Default: 100.
    pub limit: Option<u64>,
}

/// The result of a lease lookup.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Found {
    /// The lease, or null if nobody holds it.
    pub lease: Option<ShownLease>,
}

/// A page of leases.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Page {
    /// The leases, sorted by name.
    pub leases: Vec<ShownLease>,
    /// Whether there are more leases after this page.
    pub more: bool,
    /// The log's clock, in microseconds since the Unix epoch.
    pub now_us: u64,
}

/// Looks up a lease without checking expiry. Only a log entry ends a lease, and the local clock may be ahead of the
/// leader's.
async fn get(realm: Arc<Realm>, context: Context, input: GetInput) -> Result<Found> {
    let view = realm.view(context.read).await?;
    let read = move || althing_machine::leases::get(&view, &input.name).map_err(internal);
    Ok(Found { lease: blocking(read).await?.map(ShownLease::from) })
}

async fn list(realm: Arc<Realm>, context: Context, input: ListInput) -> Result<Page> {
    let limit = page_limit(input.limit, PAGE_LEASES_MAX)?;
    let view = realm.view(context.read).await?;
    let after = input.after.unwrap_or_default();
    let read = move || {
        althing_machine::leases::list(&view, &input.prefix, &after, limit + 1).map_err(internal)
    };
    let rows = blocking(read).await?;
    let more = rows.len() > limit;
    let leases = rows.into_iter().take(limit).map(ShownLease::from).collect();
    Ok(Page { leases, more, now_us: realm.log_now_us() })
}
