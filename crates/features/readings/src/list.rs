//! Lists the latest readings.

use crate::api;
use crate::newest::{Newest, Reading};
use crate::series::{READINGS, Series, is_name, shown};
use crate::store;
use althing_operations::{Freshness, GrantTemplate, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{
    Realm,
    access::{ReadCheck, Visible},
};
use althing_state::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::ops::ControlFlow;
use std::sync::Arc;

/// Maximum readings per response.
const READINGS_MAX: usize = 10_000;

/// Selects readings.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ListInput {
    /// Only readings of this node, plugin (`NODE/PLUGIN`) or series. Default: all.
    pub prefix: Option<String>,
}

/// A snapshot of the newest readings.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
pub struct Readings {
    /// The time on the responding machine, in microseconds since the Unix epoch.
    pub now_us: u64,
    /// The readings, by series.
    pub readings: Visible<Reading>,
}

/// The grant required to see a reading: `sys/list` at its key.
pub fn need(series: &str) -> RequiredGrant {
    RequiredGrant::new(SYS, "list").at(format!("{READINGS}{series}").trim_end_matches('/'))
}

pub(crate) fn operation(realm: &Arc<Realm>) -> Operation {
    Operation::query(
        api::READINGS_LIST,
        "Lists the newest reading of each series.",
        GrantTemplate::new(SYS, "list").at("prefix"),
        |input: &ListInput| input.prefix().map(need),
        with(realm, |realm, context, input: ListInput| async move {
            let view = realm.view(context.read).await?;
            let check = ReadCheck::of(&realm, &context, need(input.prefix()?))?;
            store::blocking(move || all(&view, &check, input.prefix()?)).await
        }),
    )
    .example(json!({"prefix": "kitchen"}))
}

impl ListInput {
    fn prefix(&self) -> Result<&str> {
        let prefix = self.prefix.as_deref().unwrap_or_default().trim_end_matches('/');
        let parts = prefix.split('/');
        if prefix.is_empty() || (parts.clone().count() <= 3 && parts.clone().all(is_name)) {
            return Ok(prefix);
        }
        Err(Error::invalid(format!(
            "prefix {}: expected NODE, NODE/PLUGIN or NODE/PLUGIN/NAME",
            shown(prefix)
        )))
    }
}

/// Returns the readings that have a value and are not stale, from this node's local state.
///
/// # Errors
/// `unavailable` when the realm has stopped.
pub async fn current(realm: &Realm, check: ReadCheck) -> Result<Visible<Reading>> {
    let view = realm.view(Freshness::Local).await?;
    store::blocking(move || {
        let now_us = store::now_us();
        let mut readings = Visible::default();
        each(&view, "", |series, newest, _| {
            let Some(clearance) = check.present(series.newest_key()) else { return Ok(()) };
            let reading = Reading::new(series, newest, now_us);
            if reading.value.is_some() && !reading.stale && readings.len() < READINGS_MAX {
                readings.push(clearance, reading);
            }
            Ok(())
        })?;
        Ok(readings)
    })
    .await
}

/// Returns the readings under `prefix`, matching whole path components only.
fn all(view: &View, check: &ReadCheck, prefix: &str) -> Result<Readings> {
    let now_us = store::now_us();
    let mut readings = Visible::default();
    each(view, prefix, |series, newest, _| {
        let Some(clearance) = check.present(series.newest_key()) else { return Ok(()) };
        if readings.len() == READINGS_MAX {
            return Err(Error::exhausted(format!(
                "readings: there are more than {READINGS_MAX}; request them one node at a time"
            )));
        }
        readings.push(clearance, Reading::new(series, newest, now_us));
        Ok(())
    })?;
    Ok(Readings { now_us, readings })
}

/// Calls `take` with each reading under `prefix` and its revision.
pub(crate) fn each(
    view: &View,
    prefix: &str,
    mut take: impl FnMut(Series, Newest, u64) -> Result<()>,
) -> Result<()> {
    let whole = format!("{READINGS}{prefix}");
    store::each(view, &whole, None, |key, stored| {
        // The prefix `kitchen` must not match `kitchen-2`.
        let rest = key.get(whole.len()..).unwrap_or_default();
        let is_below = prefix.is_empty() || rest.is_empty() || rest.starts_with(b"/");
        if let (true, Some(series)) = (is_below, Series::of_newest(&key))
            && let Some(newest) = Newest::parse(&stored.value)
        {
            take(series, newest, stored.modify)?;
        }
        Ok(ControlFlow::Continue(()))
    })
}
