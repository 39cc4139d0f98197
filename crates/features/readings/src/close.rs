//! Compacts completed hours by moving points from per-cycle keys to per-series keys.

use crate::cycle;
use crate::draft::{Draft, Read};
use crate::keep::Keep;
use crate::run::{Point, Run};
use crate::series::Series;
use crate::store::{self, Stored, Write};
use crate::submit::submit;
use althing_operations::Freshness;
use althing_protocol::{Result, SecretKey};
use althing_realm::Realm;
use althing_state::View;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::sync::Arc;

/// Maximum bytes of cycle data moved per batch. An hour of 100 series is 3 MB.
const CYCLES_BYTES_MAX: usize = 8 << 20;

impl Read for View {
    fn read(&self, key: &str) -> Result<Option<Stored>> {
        store::get(self, key)
    }
}

/// Compacts the node's cycles numbered below `until`, and deletes data that has expired at `now_us`.
///
/// The points are written first, and then the cycles are deleted. If this is interrupted in between, the next run
/// repeats both steps with the same result.
pub(crate) async fn run(
    realm: Arc<Realm>,
    secret: SecretKey,
    node: String,
    until: u64,
    now_us: u64,
) -> Result<()> {
    loop {
        // The view must include everything that this node has written.
        let view = realm.view(Freshness::Linearizable).await?;
        let of = node.clone();
        let before = cycle::key(&node, until);
        let MovePlan { points, cycles, more } =
            store::blocking(move || plan(&view, &of, &before)).await?;
        submit(&realm, &secret, points).await?;
        submit(&realm, &secret, cycles).await?;
        if !more {
            break;
        }
    }
    let view = realm.view(Freshness::Linearizable).await?;
    let expired = store::blocking(move || Keep::read(&view)?.expired(&view, &node, now_us)).await?;
    submit(&realm, &secret, expired).await
}

/// The writes that compact one batch of cycles.
struct MovePlan {
    /// Writes that store the points under their series.
    points: Vec<Write>,
    /// Deletes the cycles.
    cycles: Vec<Write>,
    /// Whether more cycles remain after this batch.
    more: bool,
}

fn plan(view: &View, node: &str, before: &str) -> Result<MovePlan> {
    let mut series: BTreeMap<Series, Vec<Run<Point>>> = BTreeMap::new();
    let mut cycles = Vec::new();
    let mut bytes = 0;
    let mut more = false;
    store::each(view, &cycle::prefix(node), None, |key, stored| {
        let key = String::from_utf8_lossy(&key).into_owned();
        let is_over = key.as_str() < before;
        if !is_over || bytes > CYCLES_BYTES_MAX {
            more = is_over;
            return Ok(ControlFlow::Break(()));
        }
        bytes += stored.value.len();
        let read = cycle::decode(&stored.value, None, |name, run| {
            if let Ok(found) = format!("{node}/{name}").parse() {
                series.entry(found).or_default().push(run);
            }
        });
        if read.is_err() {
            tracing::warn!(key, "history: a damaged cycle is dropped");
        }
        cycles.push(Write::delete(key));
        Ok(ControlFlow::Continue(()))
    })?;
    let mut draft = Draft::new(view.clone());
    for (series, points) in series {
        draft.add(&series, points)?;
    }
    Ok(MovePlan { points: draft.writes(), cycles, more })
}
