//! Alarms that people set on readings and on the needs of the house, and `automations`, which act on the same things.
//!
//! ```text
//!   action:alarm.set ──── rule ────> actor .althing/alarms/NAME <── due ── a timer of the realm
//!                                      ^        │          ^
//!   on the leader:       trouble, back │        │ notices  │ tried
//!   /readings/... ──> watch ──> evaluator       └──> sender ──> webhook, MQTT
//! ```
//!
//! The actor (`packages/guests/alarm`) holds all that must outlive a node: the rule, the wait, and the notices. Only nodes may
//! send to it. So the operations check the caller's grants, and the node signs.
//!
//! `evaluator` decides which changes the actor hears of, and knows no realm. `actors` reads and tells the actors.
//! `needs` has the alarms on needs, which share the operations and the senders.

mod access;
mod actors;
pub mod api;
mod automations;
#[path = "../../../../packages/guests/alarm/src/data.rs"]
#[allow(unreachable_pub, dead_code, reason = "the guest exports and uses all of it")]
mod data;
mod evaluator;
mod house;
mod input;
mod needs;
mod notify;
mod operations;
mod receivers;
mod sender;
mod shown;
mod store;
#[cfg(test)]
mod tests;
mod watch;
mod words;

pub use access::{grants, missing_grants};
pub use actors::INSTALL;
pub use shown::{
    AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmState, AlarmTrial,
    DeliveryShown, DeliveryState, Hindrance,
};

use actors::Actors;
use althing_capsules::Capsules;
use althing_context::{Duty, Feature, Need, NeedKinds, Needs, NodeContext, RunningNode, Urgency};
use althing_mqtt::Mqtt;
use althing_operations::{Operation, text::on_one_line};
use althing_outbound::Outbound;
use althing_protocol::{Error, PublicKey, Result};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use receivers::{Receivers, WebhooksAndBroker};
use std::sync::{Arc, OnceLock, Weak};

/// The alarms of a realm, on one node. The node watches them while it leads.
pub struct Alarms {
    node: NodeContext,
    actors: Actors,
    needs: store::Store<needs::record::Record>,
    automations: store::Store<automations::record::Record>,
    /// The needs of the members at the leader's last look.
    reports: parking_lot::Mutex<needs::record::Reports>,
    capsules: Arc<Capsules>,
    running_node: OnceLock<Weak<dyn RunningNode>>,
    receivers: Arc<dyn Receivers>,
    /// Setting and removing take several entries each, so this node does one at a time.
    changing: tokio::sync::Mutex<()>,
}

impl Alarms {
    /// Starts nothing yet.
    pub fn new(
        node: NodeContext,
        capsules: &Arc<Capsules>,
        outbound: &Arc<Outbound>,
        mqtt: &Arc<Mqtt>,
    ) -> Arc<Self> {
        let receivers = WebhooksAndBroker(Arc::clone(outbound), Arc::clone(mqtt));
        Self::sending_to(node, Arc::clone(capsules), Arc::new(receivers))
    }

    fn sending_to(
        node: NodeContext,
        capsules: Arc<Capsules>,
        receivers: Arc<dyn Receivers>,
    ) -> Arc<Self> {
        Arc::new(Self {
            needs: store::Store::new(Arc::clone(&capsules)),
            automations: store::Store::new(Arc::clone(&capsules)),
            reports: Default::default(),
            capsules,
            actors: Actors::new(Arc::clone(&node.realm), node.key.clone()),
            node,
            running_node: OnceLock::new(),
            receivers,
            changing: tokio::sync::Mutex::default(),
        })
    }

    fn running_node(&self) -> Result<Arc<dyn RunningNode>> {
        let node = self.running_node.get().and_then(Weak::upgrade);
        node.ok_or_else(|| Error::unavailable("node: stops; ask another"))
    }

    /// All alarms, whoever asks.
    ///
    /// # Errors
    /// `unavailable` when the realm cannot be read as fresh as `read`.
    pub async fn list(&self, read: Freshness) -> Result<AlarmList> {
        let roster = self.actors.roster(read).await?;
        let mut list = AlarmList::of(&roster, self.actors.hindrance(&roster));
        list.alarms.extend(self.needs.all(read).await?.values().map(|record| record.shown()));
        list.alarms.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(list)
    }

    async fn unreadable_records(&self) -> Result<Vec<Need>> {
        let need = |id_prefix: &str, noun: &str, name: String| {
            // Whoever has written the key by hand has chosen the name too.
            let name = on_one_line(&name, input::NAME_BYTES_MAX);
            Need::unreadable(format!("{id_prefix}{name}"), &format!("The {noun} {name}"))
        };
        let alarms = self.needs.unreadable(Freshness::Local).await?.into_iter();
        let automations = self.automations.unreadable(Freshness::Local).await?.into_iter();
        let alarms = alarms.map(|name| need("alarms-unreadable-", "alarm", name));
        Ok(alarms.chain(automations.map(|name| need("automation-", "automation", name))).collect())
    }

    /// The keys with which automations sign, each with the name of its automation.
    pub async fn automation_keys(&self) -> Result<Vec<(PublicKey, String)>> {
        let mut all = Vec::new();
        for name in self.automations.all(Freshness::Local).await?.into_keys() {
            let keys = automations::acting::keys(self, &name).await?;
            all.extend(keys.iter().map(|key| (key.public(), name.clone())));
        }
        Ok(all)
    }
}

impl Feature for Alarms {
    fn name(&self) -> &'static str {
        "alarms"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let all = operations::operations(&self).into_iter().chain([notify::operation(&self)]);
        all.chain(automations::operations::all(&self)).collect()
    }

    fn start(self: Arc<Self>, node: Weak<dyn RunningNode>) {
        self.running_node.get_or_init(|| node);
        self.node.realm.offer_service(needs::watch::TOPIC, Arc::<Self>::downgrade(&self));
        self.node.spawn("watching the series", watch::run(Arc::clone(&self)));
        self.node.spawn("watching the needs", needs::watch::run(Arc::clone(&self)));
        self.node.spawn("judging the automations", automations::watch::run(Arc::clone(&self)));
    }

    fn need_kinds(&self) -> NeedKinds {
        let ids = &["alarm*", "automation-*"];
        NeedKinds { ids, urgency: Urgency::Requested, are_found_late: false }
    }

    fn needs(&self, now_us: u64) -> BoxFuture<'_, Result<Needs>> {
        Box::pin(async move {
            let mut list = self.list(Freshness::Local).await?;
            house::hide_private(&mut list, &self.node.realm)?;
            let mut present = house::needs(&list, now_us);
            let automations = self.automations.all(Freshness::Local).await?;
            present.extend(automations.values().filter_map(|record| record.need()));
            present.extend(self.unreadable_records().await?);
            Ok(Needs { present, pending: Vec::new() })
        })
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        Box::pin(async move {
            let mut automations = self.automations.all(Freshness::Local).await?;
            if automations.is_empty() {
                return Ok(Vec::new());
            }
            let (realm, key) = (&self.node.realm, self.node.key.public());
            let node = althing_readings::node_name(realm, &key, "").await?;
            automations.retain(|_, record| record.reads_from(&node));
            // No other machine can stand in for a sensor, so the id names this one.
            let duty = |name: String| {
                let loss = format!("the automation {name} gets no readings");
                Duty::new(format!("automation/{name}/{node}"), loss)
            };
            Ok(automations.into_keys().map(duty).collect())
        })
    }
}
