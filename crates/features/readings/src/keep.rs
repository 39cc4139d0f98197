//! History retention: the owner's setting, and deletion of expired keys.

use crate::api;
use crate::series::{DAY_US, HISTORY, Level, Series, is_name};
use crate::store::{self, Write};
use althing_operations::{GrantTemplate, Nothing, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS, sys, v1};
use althing_realm::Realm;
use althing_state::View;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::json;
use std::sync::Arc;

/// Where the setting is stored, as JSON.
const KEY: &str = "/readings-history/.keep";
/// Maximum number of keys deleted per batch.
const DELETED_MAX: usize = 2_000;
/// A hundred years.
const DAYS_MAX: u32 = 36_500;

/// How long the history is kept, in days. Null keeps it forever. Omitted fields get their defaults: 7, 90 and null.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, default)]
pub struct Keep {
    /// Days to keep raw values.
    pub raw_days: Option<u32>,
    /// Days to keep the per-minute mean, minimum and maximum.
    pub minute_days: Option<u32>,
    /// Days to keep the hourly mean, minimum and maximum.
    pub hour_days: Option<u32>,
}

impl Default for Keep {
    fn default() -> Self {
        Self { raw_days: Some(7), minute_days: Some(90), hour_days: None }
    }
}

/// The result of changing the retention setting.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeepOutput {
    /// Index of the log entry.
    pub index: u64,
}

pub(crate) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::action(
            api::READINGS_KEEP,
            "Sets how many days the history of readings is kept.",
            GrantTemplate::new(SYS, "put"),
            plan,
            |outcomes: &[v1::Outcome]| {
                Ok(KeepOutput { index: outcomes.first().map_or(0, |outcome| outcome.index) })
            },
        )
        .example(json!({"raw_days": 7, "minute_days": 90, "hour_days": null})),
        Operation::query(
            api::READINGS_KEEP_QUERY,
            "Returns how many days the history of readings is kept.",
            GrantTemplate::new(SYS, "get"),
            |_: &Nothing| Ok(RequiredGrant::new(SYS, "get").at(KEY)),
            with(
                realm,
                |realm, context, _| async move { Keep::read(&realm.view(context.read).await?) },
            ),
        )
        .example(json!({})),
    ]
}

fn plan(keep: Keep) -> Result<Vec<v1::Instruction>> {
    let Keep { raw_days, minute_days, hour_days } = keep;
    let all = [("raw_days", raw_days), ("minute_days", minute_days), ("hour_days", hour_days)];
    for (name, days) in all {
        if let Some(days) = days.filter(|days| !(1..=DAYS_MAX).contains(days)) {
            return Err(Error::invalid(format!(
                "{name} {days}: expected 1 to {DAYS_MAX}, or null to keep it forever"
            )));
        }
    }
    Ok(vec![sys::put(KEY, json!(keep).to_string())])
}

impl Keep {
    /// The owner's setting. An unreadable value is an error, because the defaults could delete history that the owner
    /// wants to keep.
    pub(crate) fn read(view: &View) -> Result<Self> {
        let Some(stored) = store::get(view, KEY)? else { return Ok(Self::default()) };
        serde_json::from_slice(&stored.value).map_err(|error| {
            Error::conflict(format!(
                "{KEY}: cannot be read ({error}), so no history is deleted; upgrade this machine if another one \
                 runs a newer version, or delete that key and set the periods again with `althing readings keep`"
            ))
        })
    }

    /// Returns deletions for the node's keys whose values have all expired at `now_us`.
    pub(crate) fn expired(self, view: &View, node: &str, now_us: u64) -> Result<Vec<Write>> {
        let mut writes = Vec::new();
        let days = [self.raw_days, self.minute_days, self.hour_days];
        for series in series_of(view, node)? {
            for (level, days) in Level::ALL.into_iter().zip(days) {
                let Some(days) = days else { continue };
                let oldest_us = now_us.saturating_sub(u64::from(days) * DAY_US);
                let prefix = level.prefix(&series);
                let mut start = prefix.clone();
                while let Some(key) = store::first(view, &prefix, start.as_bytes())? {
                    let begin_us = Level::begin_us(&key).unwrap_or(u64::MAX);
                    let is_over = begin_us.saturating_add(level.key_us()) <= oldest_us;
                    if !is_over || writes.len() == DELETED_MAX {
                        break;
                    }
                    let key = String::from_utf8_lossy(&key).into_owned();
                    start = format!("{key}\0");
                    writes.push(Write::delete(key));
                }
            }
        }
        Ok(writes)
    }
}

/// The series of `node` that have a history. Reads one key per series.
pub(crate) fn series_of(view: &View, node: &str) -> Result<Vec<Series>> {
    let mut found = Vec::new();
    let plugins = store::folders(view, &format!("{HISTORY}{node}/"))?;
    for plugin in plugins.iter().filter(|plugin| is_name(plugin)) {
        let names = store::folders(view, &format!("{HISTORY}{node}/{plugin}/"))?;
        let series = names.iter().map(|name| format!("{node}/{plugin}/{name}").parse::<Series>());
        found.extend(series.flatten());
    }
    Ok(found)
}
