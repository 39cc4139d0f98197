//! Turns series alarms that earlier releases stored as actors into records.
//!
//! Such an alarm is the actor `.althing/alarms/NAME` of the program `alarm`. Its state is a [`SeriesAlarm`], and its
//! messages are [`Change`]s.
//!
//! Until the realm is upgraded, the previous release may lead, and it knows only actors. So the actor remains the only
//! copy of its alarm, and gets the changes as messages. Every leader then sees the same firings and deliveries.
//!
//! Afterwards, the leader stops the actor, writes its record, and removes the actor. It can resume after each of these
//! steps. The program and its grant stay, because nodes may not remove them.

use super::record::{Change, PREFIX, SeriesAlarm};
use althing_context::records::{Record as _, Records};
use althing_context::{NodeContext, Retries, Wake, access::need};
use althing_protocol::{ACTOR, Error, RequiredGrant, Result, actor, json::canonical_value, v1};
use althing_realm::{Freshness, Realm, View};
use serde_json::json;
use std::{collections::BTreeMap, sync::Arc, time::Duration};
use v1::actor_info::Status;

pub(crate) const PROGRAM: &str = "alarm";
/// Tells the shipped program from a user's own. The image hash cannot, because it varies between build machines.
pub(crate) const DESCRIPTION: &str = "Keeps the alarms that people set on readings";
/// Prefix of the actors' ids, followed by `/NAME`.
pub(crate) const ACTORS: &str = ".althing/alarms";
/// Twice the limit of alarms, which concurrent creation on two nodes could exceed.
const ACTORS_MAX: usize = 512;
const POLL_INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct Actors {
    node: NodeContext,
}

/// How far the actor of an alarm is from being gone.
enum Stage {
    Running(SeriesAlarm),
    /// Its state can no longer change.
    Stopped(SeriesAlarm),
    /// Only a part of its history is left.
    Removing,
}

impl Stage {
    fn into_alarm(self) -> Option<SeriesAlarm> {
        match self {
            Self::Running(alarm) | Self::Stopped(alarm) => Some(alarm),
            Self::Removing => None,
        }
    }
}

impl Actors {
    pub(super) fn new(node: NodeContext) -> Self {
        Self { node }
    }

    /// The alarms that are still actors, by name.
    pub(super) async fn alarms(&self, read: Freshness) -> Result<BTreeMap<String, SeriesAlarm>> {
        let stages = self.stages("", ACTORS_MAX, read).await?.into_iter();
        let alarms = stages.filter_map(|(name, stage)| Some((name, stage.into_alarm()?)));
        Ok(alarms.filter(|(_, alarm)| !alarm.is_finished()).collect())
    }

    /// The alarm `name`, if it is still an actor.
    pub(super) async fn alarm(&self, name: &str, read: Freshness) -> Result<Option<SeriesAlarm>> {
        Ok(self.state(name, read).await?.filter(|alarm| !alarm.is_finished()))
    }

    /// Sends `change` to the actor of the alarm `name`. Returns false if the change is for a record instead.
    pub(super) async fn forward(&self, name: &str, change: &Change) -> Result<bool> {
        let mut retries = Retries::default();
        while let Some(alarm) = self.state(name, Freshness::Linearizable).await? {
            let Err(obstacle) = self.check_may_migrate(name) else {
                // The record must not change while the actor exists, or a resumed migration could bring back an alarm
                // that was removed.
                retries.wait_or_give_up(format!("alarm {name}")).await?;
                continue;
            };
            if alarm.removed && matches!(change, Change::Remove { .. }) {
                self.submit(actor::stop(id(name))).await?;
                self.submit(actor::remove(id(name))).await?;
            } else if self.is_program_shipped().await? {
                let message = canonical_value("change of an alarm", &json!(change))?;
                self.submit(actor::request(id(name), message)).await?;
            } else {
                return Err(obstacle);
            }
            return Ok(true);
        }
        Ok(false)
    }

    /// One round of the migration, which is over once the realm is upgraded and no actor is left.
    pub(super) async fn migrate(&self, records: &Records<SeriesAlarm>) -> Result<Wake> {
        Ok(if self.advance_all(records).await? { Wake::Never } else { Wake::Poll(POLL_INTERVAL) })
    }

    /// Takes the next step for each actor. Returns whether the migration is over.
    async fn advance_all(&self, records: &Records<SeriesAlarm>) -> Result<bool> {
        if !self.node.realm.is_upgraded()? {
            return Ok(false);
        }
        let stages = self.stages("", ACTORS_MAX, Freshness::Linearizable).await?;
        // A step that fails for one alarm must not hold up the others.
        let mut result = Ok(stages.is_empty());
        for (name, stage) in stages {
            if let Err(error) = self.advance(&name, stage, records).await {
                result = Err(error);
            }
        }
        result
    }

    async fn advance(
        &self,
        name: &str,
        stage: Stage,
        records: &Records<SeriesAlarm>,
    ) -> Result<()> {
        self.check_may_migrate(name)?;
        match stage {
            Stage::Running(_) => self.submit(actor::stop(id(name))).await,
            Stage::Stopped(alarm) => {
                records.replace(name, &mut |old| old.or_else(|| Some(alarm.clone()))).await?;
                self.submit(actor::remove(id(name))).await
            }
            Stage::Removing => self.submit(actor::remove(id(name))).await,
        }
    }

    /// In a realm whose nodes may not write records yet, the actors go on until an owner adds the grant.
    fn check_may_migrate(&self, name: &str) -> Result<()> {
        let NodeContext { realm, key, .. } = &self.node;
        realm.check_upgraded(&format!("alarm {name}"))?;
        for method in ["get", "put", "delete"] {
            realm.allow(&key.public(), &need(method, &format!("{PREFIX}{name}")))?;
        }
        Ok(())
    }

    async fn is_program_shipped(&self) -> Result<bool> {
        let realm = Arc::clone(&self.node.realm);
        let read = move |view: &View| realm.program(view, PROGRAM);
        let program = self.node.read(Freshness::Local, read).await?;
        let manifest = program.and_then(|program| program.active?.manifest);
        Ok(manifest.is_some_and(|manifest| manifest.description == DESCRIPTION))
    }

    async fn state(&self, name: &str, read: Freshness) -> Result<Option<SeriesAlarm>> {
        // A name sorts before all longer names that start with it.
        let mut first = self.stages(name, 1, read).await?;
        Ok(first.remove(name).and_then(Stage::into_alarm))
    }

    /// Reads the first `count_max` actors whose names start with `prefix`.
    async fn stages(
        &self,
        prefix: &str,
        count_max: usize,
        read: Freshness,
    ) -> Result<BTreeMap<String, Stage>> {
        let realm = Arc::clone(&self.node.realm);
        let prefix = id(prefix);
        self.node.read(read, move |view| stages(&realm, view, &prefix, count_max)).await
    }

    async fn submit(&self, instruction: v1::Instruction) -> Result<()> {
        let mut outcomes = self.node.realm.submit_as(&self.node.key, vec![instruction]).await?;
        outcomes.pop().unwrap_or_default().into_output().map(drop)
    }
}

/// Blocks.
fn stages(
    realm: &Realm,
    view: &View,
    id_prefix: &str,
    count_max: usize,
) -> Result<BTreeMap<String, Stage>> {
    let mut stages = BTreeMap::new();
    // Every realm that had such alarms reserves their ids for its nodes. Elsewhere, any user may have spawned them.
    let privacy = realm.privacy()?;
    if !privacy.is_reserved(&RequiredGrant::new(ACTOR, "spawn").at(ACTORS)) {
        return Ok(stages);
    }
    let failed = |fault| Error::internal(format!("actors of alarms: cannot be read: {fault}"));
    let machine = realm.machine();
    let page =
        machine.actor_list(view, Some(PROGRAM), id_prefix, None, count_max).map_err(failed)?;
    for info in page.items {
        let Some(name) = info.actor.strip_prefix(&id("")) else { continue };
        let stage = match info.status() {
            Status::Running => Stage::Running,
            Status::Stopped => Stage::Stopped,
            Status::Removing => {
                stages.insert(name.to_owned(), Stage::Removing);
                continue;
            }
        };
        let state = machine.actor_state(view, &info.actor, None).map_err(failed)?.state;
        // Any other state was written by a user's own program, so that actor is left alone.
        if let Some(alarm) = state.ok().and_then(|json| serde_json::from_slice(&json).ok()) {
            stages.insert(name.to_owned(), stage(alarm));
        }
    }
    Ok(stages)
}

pub(crate) fn id(name: &str) -> String {
    format!("{ACTORS}/{name}")
}
