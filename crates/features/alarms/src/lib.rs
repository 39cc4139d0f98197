//! Alarms on readings, and on the problems that `althing status` shows.
//!
//! ```text
//!   action:alarm.set ──── rule ────> actor .althing/alarms/NAME <── due ── a timer of the realm
//!                                      ^        │          ^
//!   on the leader:       trouble, back │        │ notices  │ tried
//!   /readings/... ──> watch ──> evaluator       └──> sender ──> webhook, MQTT
//! ```
//!
//! The actor (`packages/guests/alarm`) holds everything that must outlive a node: the rule, the wait, and the notices. Only
//! nodes may send to it. So the operations check the caller's grants, and the node signs.
//!
//! `evaluator` decides which changes to send to the actor, independently of the realm. `actors` reads and messages the
//! actors. `problems` implements problem alarms, which share the operations and senders.
//!
//! Other features build on these parts:
//!
//! | to | use |
//! |---|---|
//! | follow a series, and check who may read it | [`series`] |
//! | learn the problems of all members | [`Alarms::subscribe_to_problems`] |
//! | send a notice | [`api::ALARM_NOTIFY`], [`Alarms::check_webhook`], [`check_name`] |

mod access;
mod actors;
pub mod api;
#[path = "../../../../packages/guests/alarm/src/data.rs"]
#[allow(unreachable_pub, dead_code, reason = "the guest exports and uses all of it")]
mod data;
mod evaluator;
mod house;
mod input;
mod notify;
mod operations;
mod problems;
mod receivers;
mod sender;
pub mod series;
mod shown;
#[cfg(test)]
mod tests;
mod watch;
mod words;

pub use access::{grants, missing_grants};
pub use actors::{DESCRIPTION, INSTALL, PROGRAM};
pub use input::check_name;
pub use problems::feed::ProblemSubscription;
pub use receivers::Receivers;
pub use shown::{
    AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmState, AlarmTrial,
    Blocker, DeliveryShown, DeliveryState,
};

use actors::Actors;
use althing_context::records::{NAME_BYTES_MAX, Records};
use althing_context::{
    Feature, NodeContext, Problem, ProblemKinds, Problems, RunningNode, Urgency,
};
use althing_mqtt::Mqtt;
use althing_operations::{Operation, text::on_one_line};
use althing_outbound::Outbound;
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use problems::{feed::ProblemFeed, record::ProblemAlarm};
use receivers::WebhooksAndBroker;
use std::sync::{Arc, OnceLock, Weak};

/// A node's alarm service. Only the leader evaluates alarms.
pub struct Alarms {
    node: NodeContext,
    actors: Actors,
    problem_alarms: Records<ProblemAlarm>,
    problem_feed: ProblemFeed,
    running_node: OnceLock<Weak<dyn RunningNode>>,
    receivers: Arc<dyn Receivers>,
    /// Serialises set and remove operations, which each span several log entries.
    changing: tokio::sync::Mutex<()>,
}

impl Alarms {
    /// Creates the service without starting it.
    pub fn new(node: NodeContext, outbound: &Arc<Outbound>, mqtt: &Arc<Mqtt>) -> Arc<Self> {
        let receivers =
            WebhooksAndBroker { outbound: Arc::clone(outbound), mqtt: Arc::clone(mqtt) };
        Self::sending_to(node, Arc::new(receivers))
    }

    /// Like [`Self::new`], but sends all notices to `receivers`.
    pub fn sending_to(node: NodeContext, receivers: Arc<dyn Receivers>) -> Arc<Self> {
        Arc::new(Self {
            problem_alarms: node.records(problems::record::PREFIX),
            problem_feed: ProblemFeed::default(),
            actors: Actors::new(Arc::clone(&node.realm), node.key.clone()),
            node,
            running_node: OnceLock::new(),
            receivers,
            changing: tokio::sync::Mutex::default(),
        })
    }

    fn running_node(&self) -> Result<Arc<dyn RunningNode>> {
        let node = self.running_node.get().and_then(Weak::upgrade);
        node.ok_or_else(|| Error::unavailable("this node is shutting down; try another node"))
    }

    /// Lists all alarms without checking grants.
    ///
    /// # Errors
    /// `unavailable` if the freshness `read` cannot be met.
    pub async fn list(&self, read: Freshness) -> Result<AlarmList> {
        let roster = self.actors.roster(read).await?;
        let mut list = AlarmList::of(&roster, self.actors.blocker(&roster));
        list.alarms.extend(self.problem_alarms.all(read).await?.values().map(ProblemAlarm::shown));
        list.alarms.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(list)
    }

    async fn unreadable_records(&self) -> Result<Vec<Problem>> {
        let mut problems = Vec::new();
        for name in self.problem_alarms.unreadable(Freshness::Local).await? {
            // Sanitise the name, since a manually written key can contain anything.
            let name = on_one_line(&name, NAME_BYTES_MAX);
            let subject = format!("The alarm {name}");
            problems.push(Problem::unreadable(format!("alarms-unreadable-{name}"), &subject));
        }
        Ok(problems)
    }

    /// Checks that the credential exists and holds the address of a webhook. Sends nothing.
    pub async fn check_webhook(&self, credential: &str) -> Result<()> {
        self.receivers.check(&receivers::webhook(credential)).await
    }

    /// Makes this node collect the problems of all members whenever it leads, until the subscription is dropped.
    pub fn subscribe_to_problems(&self) -> ProblemSubscription {
        self.problem_feed.subscribe()
    }
}

impl Feature for Alarms {
    fn name(&self) -> &'static str {
        "alarms"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let mut all = operations::operations(&self);
        all.push(notify::operation(&self));
        all
    }

    fn start(self: Arc<Self>, node: Weak<dyn RunningNode>) {
        self.running_node.get_or_init(|| node);
        self.node.realm.offer_service(problems::watch::TOPIC, Arc::<Self>::downgrade(&self));
        self.node.spawn("watching the series", watch::run(Arc::clone(&self)));
        self.node.spawn("watching for problems", problems::watch::run(Arc::clone(&self)));
    }

    fn problem_kinds(&self) -> ProblemKinds {
        let ids = &["alarm*"];
        ProblemKinds { ids, urgency: Urgency::Requested, are_found_late: false }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move {
            let mut list = self.list(Freshness::Local).await?;
            house::hide_private(&mut list, &self.node.realm)?;
            let mut present = house::problems(&list, now_us);
            present.extend(self.unreadable_records().await?);
            Ok(Problems { present, pending: Vec::new() })
        })
    }
}
