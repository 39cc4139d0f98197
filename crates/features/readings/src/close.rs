//! Moves the points of hours that are over from the keys of cycles to the keys of their series.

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

/// Cycles that are moved at once, in bytes. An hour of 100 series has three million.
const CYCLES_BYTES_MAX: usize = 8 << 20;

impl Read for View {
    fn read(&self, key: &str) -> Result<Option<Stored>> {
        store::get(self, key)
    }
}

/// Moves the cycles of `node` before the number `until`, and deletes what is too old at `now_us`.
///
/// First the points are written where they belong, then the cycles are deleted. If it ends between the two,
/// the next time does both again, with the same result.
pub(crate) async fn run(
    realm: Arc<Realm>,
    secret: SecretKey,
    node: String,
    until: u64,
    now_us: u64,
) -> Result<()> {
    loop {
        // Not a view of now: what this node wrote an hour ago must be in it.
        let view = realm.view(Freshness::Linearizable).await?;
        let (of, before) = (node.clone(), cycle::key(&node, until));
        let Moved { points, cycles, more } =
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

/// What moving some cycles takes.
struct Moved {
    /// Writes the points where they belong.
    points: Vec<Write>,
    /// Deletes the cycles.
    cycles: Vec<Write>,
    /// Whether cycles are left.
    more: bool,
}

fn plan(view: &View, node: &str, before: &str) -> Result<Moved> {
    let mut series: BTreeMap<Series, Vec<Run<Point>>> = BTreeMap::new();
    let (mut cycles, mut bytes, mut more) = (Vec::new(), 0, false);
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
    Ok(Moved { points: draft.writes(), cycles, more })
}
