//! Records each member's duties in the realm, so that other members can report what stops while it is offline.

use althing_capsules::{Capsules, Change};
use althing_context::{Duty, Feature, Features, NodeContext, RunningNode, Runs, Wake, Worker};
use althing_operations::Operation;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View, kv};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};

/// Key prefix for duty records, followed by the member id.
const PREFIX: &str = "/.althing/nodes/duties/";
const VERSION: u32 = 1;
/// Interval between updates. It also gives features time to discover their duties after startup.
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// Limits how often a busy sole member looks for a second one.
const ALONE_INTERVAL: Duration = Duration::from_millis(200);

#[derive(Serialize, Deserialize)]
struct Record {
    version: u32,
    duties: Vec<Duty>,
}

/// Reads the recorded duties, keyed by member id. Blocks.
pub(super) fn recorded(view: &View) -> Result<BTreeMap<u64, Vec<Duty>>> {
    let read = |(member, stored): (String, kv::Stored)| {
        let record: Record = serde_json::from_slice(&stored.value).ok()?;
        (record.version == VERSION).then_some((member.parse().ok()?, record.duties))
    };
    Ok(kv::below(view, PREFIX)?.into_iter().filter_map(read).collect())
}

pub(super) async fn of(features: &Features) -> Result<Vec<Duty>> {
    let mut duties = Vec::new();
    for feature in features.iter() {
        duties.extend(feature.duties().await?);
    }
    duties.sort_by(|one, other| one.id.cmp(&other.id));
    Ok(duties)
}

/// Keeps this member's record up to date.
pub(crate) struct DutyRecorder {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
    /// All the other features.
    pub(crate) features: Features,
}

impl DutyRecorder {
    async fn record(&self) -> Result<()> {
        let realm = &self.node.realm;
        let duties = of(&self.features).await?;
        let mut known = self.capsules.inspect(Freshness::Local, |_, view| recorded(view)).await?;
        if known.remove(&realm.me()).unwrap_or_default() == duties {
            return Ok(());
        }
        let record = serde_json::to_vec(&Record { version: VERSION, duties });
        let record = record.map_err(|error| Error::internal(format!("duties: {error}")))?;
        self.capsules
            .commit_as_node(Change::default().put(&format!("{PREFIX}{}", realm.me()), record))
            .await
    }
}

struct Rounds {
    recorder: Arc<DutyRecorder>,
    is_first: bool,
}

impl Worker for Rounds {
    async fn round(&mut self) -> Result<Wake> {
        let is_first = std::mem::take(&mut self.is_first);
        // A sole member keeps no record, so its first one is due as soon as another machine joins.
        if self.recorder.node.realm.members()?.len() < 2 {
            return Ok(Wake::OnChange(ALONE_INTERVAL));
        }
        if !is_first {
            self.recorder.record().await?;
        }
        Ok(Wake::After(POLL_INTERVAL))
    }
}

impl Feature for DutyRecorder {
    fn name(&self) -> &'static str {
        "house"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.work("recording this machine's duties", Runs::OnMembers, &self, |recorder| {
            Rounds { recorder, is_first: true }
        });
    }
}
