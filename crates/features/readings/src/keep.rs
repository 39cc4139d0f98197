//! History retention: the owner's setting, and deletion of expired keys.

use crate::api;
use crate::series::{DAY_US, HISTORY, Level, Series, is_name};
use crate::store::{self, Write};
use althing_context::{Concluded, Transaction, access::write_need};
use althing_operations::edit::{Edit, revision};
use althing_operations::{Context, GrantTemplate, Nothing, Operation, RequiredGrant, with};
use althing_protocol::{Error, Result, SYS};
use althing_realm::{Freshness, Realm, blocking, kv};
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

/// How long the history is kept, in days. Null keeps it forever. A new realm has 7, 90 and null.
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

/// A change of the retention.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[schemars(deny_unknown_fields)]
pub struct KeepInput {
    /// The periods to change.
    #[serde(flatten)]
    pub edit: Edit<Keep>,
    /// Return the transaction for the client to sign.
    #[serde(default)]
    pub sign: bool,
}

/// The retention.
#[derive(Debug, Serialize, Deserialize, JsonSchema)]
pub struct KeepOutput {
    /// Days to keep raw values. Null keeps them forever.
    pub raw_days: Option<u32>,
    /// Days to keep the per-minute mean, minimum and maximum.
    pub minute_days: Option<u32>,
    /// Days to keep the hourly mean, minimum and maximum.
    pub hour_days: Option<u32>,
    /// Identifies these periods, for a later change.
    #[serde(default)]
    pub revision: String,
}

pub(crate) fn operations(realm: &Arc<Realm>) -> Vec<Operation> {
    vec![
        Operation::local_action(
            api::READINGS_KEEP,
            "Changes how many days the history of readings is kept. Omitted periods stay as they are.",
            GrantTemplate::new(SYS, "put"),
            |input: &KeepInput| Ok(write_need(KEY, input.sign)),
            with(realm, change),
        )
        .example(json!({"raw_days": 7, "minute_days": 90, "hour_days": null})),
        Operation::query(
            api::READINGS_KEEP_QUERY,
            "Returns how many days the history of readings is kept.",
            GrantTemplate::new(SYS, "get"),
            |_: &Nothing| Ok(RequiredGrant::new(SYS, "get").at(KEY)),
            with(realm, |realm, context, _| async move {
                let keep = Keep::read(&realm.view(context.read).await?)?;
                let Keep { raw_days, minute_days, hour_days } = keep;
                Ok(KeepOutput { raw_days, minute_days, hour_days, revision: revision(&keep) })
            }),
        )
        .example(json!({})),
    ]
}

async fn change(realm: Arc<Realm>, context: Context, input: KeepInput) -> Result<Concluded> {
    let view = realm.view(Freshness::Linearizable).await?;
    let read = move || Ok((Keep::read(&view), kv::revision(&view, KEY)?));
    let (stored, written_at) = blocking(read).await?;
    let stored = if input.edit.replace { stored.ok() } else { Some(stored?) };
    let keep = input.edit.apply("retention", stored.as_ref())?;
    let Keep { raw_days, minute_days, hour_days } = keep;
    let all = [("raw_days", raw_days), ("minute_days", minute_days), ("hour_days", hour_days)];
    for (name, days) in all {
        if let Some(days) = days.filter(|days| !(1..=DAYS_MAX).contains(days)) {
            return Err(Error::invalid(format!(
                "{name} {days}: expected 1 to {DAYS_MAX}, or null to keep it forever"
            )));
        }
    }
    let change = Transaction::default().put(KEY, json!(keep).to_string().into());
    change.expect(KEY, Some(written_at)).conclude(&realm, &context, input.sign).await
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
