//! A member's report that it cannot load an app. It is stored in the realm, so every member shows it.

use crate::{Extensions, record::encode};
use althing_capsules::{Change, path::NODES};
use althing_protocol::Result;
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};

/// Kept apart from the progress of events: a member that cannot serve must not void the app's demands on devices.
#[derive(Serialize, Deserialize)]
pub(crate) struct Outage {
    pub(crate) member: u64,
    pub(crate) run: u64,
    pub(crate) reason: String,
}

fn folder(app: &str) -> String {
    format!("{NODES}/app-outages/{app}/")
}

impl Outage {
    pub(crate) fn key(app: &str, member: u64) -> String {
        format!("{}{member}", folder(app))
    }

    /// The readable reports about `app`, including those of earlier runs and former members. Blocks.
    pub(crate) fn all(view: &View, app: &str) -> Result<Vec<Self>> {
        let stored = kv::below(view, &folder(app))?;
        Ok(stored.iter().filter_map(|(_, it)| serde_json::from_slice(&it.value).ok()).collect())
    }

    /// Stores this member's report, or withdraws it if there is no `reason`. The first reason of a run stays, so that
    /// retries add nothing to the log.
    pub(super) async fn report(
        extensions: &Extensions,
        app: &str,
        run: u64,
        reason: Option<String>,
    ) -> Result<()> {
        let member = extensions.realm().me();
        let all =
            extensions.inspect(Freshness::Linearizable, app, |_, view, app| Self::all(view, app));
        let reported_run = all.await?.iter().find(|it| it.member == member).map(|it| it.run);
        let key = Self::key(app, member);
        let change = match reason {
            Some(reason) if reported_run != Some(run) => {
                Change::default().put(&key, encode(&Self { member, run, reason }))
            }
            None if reported_run.is_some() => Change::default().delete(&key),
            _ => return Ok(()),
        };
        extensions.capsules.commit_as_node(change).await
    }
}
