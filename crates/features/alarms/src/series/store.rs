//! Reads and changes the series alarms of the realm.

use super::migration::Actors;
use super::record::{Change, PREFIX, SeriesAlarm};
use crate::rule::Rule;
use althing_context::{NodeContext, Transaction, Wake, records::Records};
use althing_protocol::Result;
use althing_realm::{Freshness, Realm};
use std::{collections::BTreeMap, sync::Arc};

/// The records, and the alarms that have not become records yet.
///
/// A migration writes the record before it deletes the actor. So reads look at the actors first, and miss no alarm.
pub(crate) struct SeriesAlarms {
    realm: Arc<Realm>,
    pub(crate) records: Records<SeriesAlarm>,
    actors: Actors,
}

impl SeriesAlarms {
    pub(crate) fn new(node: &NodeContext) -> Self {
        let realm = Arc::clone(&node.realm);
        Self { realm, records: node.records(PREFIX), actors: Actors::new(node.clone()) }
    }

    /// Returns all readable alarms by name.
    pub(crate) async fn all(&self, read: Freshness) -> Result<BTreeMap<String, SeriesAlarm>> {
        let mut all = self.actors.alarms(read).await?;
        all.extend(self.records.all(Freshness::Local).await?);
        Ok(all)
    }

    /// Returns the alarm `name`, if it exists.
    pub(crate) async fn get(&self, name: &str, read: Freshness) -> Result<Option<SeriesAlarm>> {
        let unmigrated = self.actors.alarm(name, read).await?;
        Ok(self.records.get(name, Freshness::Local).await?.or(unmigrated))
    }

    /// Stores `rule`, if `check` accepts the rule that it replaces.
    pub(crate) async fn set(
        &self,
        rule: Rule,
        at_ms: u64,
        check: impl Fn(Option<&Rule>) -> Result<()> + Send + Sync,
    ) -> Result<()> {
        let name = rule.name.clone();
        let change = Change::Set { rule, at_ms };
        if self.actors.forward(&name, &change).await? {
            return Ok(());
        }
        self.realm.check_upgraded(&format!("new alarm {name}"))?;
        let mut plan = |old: Option<SeriesAlarm>| {
            check(old.as_ref().filter(|old| !old.removed).map(|old| &old.rule))?;
            Ok(SeriesAlarm::after(old, change.clone()))
        };
        self.records.try_replace(&name, &mut plan, &Transaction::default()).await.map(drop)
    }

    /// Applies `change` to the alarm `name`, if that exists.
    pub(crate) async fn apply(&self, name: &str, change: Change) -> Result<()> {
        if self.actors.forward(name, &change).await? {
            return Ok(());
        }
        let mut plan = |old| SeriesAlarm::after(old, change.clone());
        self.records.replace(name, &mut plan).await.map(drop)
    }

    /// Turns the actors into records as soon as that is safe. Runs on the leader.
    pub(crate) async fn migrate(&self) -> Result<Wake> {
        self.actors.migrate(&self.records).await
    }
}
