//! Alarms on readings, and on the problems that `althing status` shows.
//!
//! ```text
//!   on the leader:                          action:alarm.set
//!                                                  │ rule
//!   /readings/... ───> series::watch ────┐         v
//!                                        ├─────> record <──> sender ──> webhook, MQTT
//!   each member ─────> problems::watch ──┘
//! ```
//!
//! An alarm's record holds everything that must outlive a node: the rule, the wait, and the notices. Only nodes write it.
//! So the operations check the caller's grants, and the node signs.
//!
//! `series` and `problems` each have their record and their loop. They share the rule, the notices, the senders and the
//! operations.
//!
//! Other features build on these parts:
//!
//! | to | use |
//! |---|---|
//! | follow a series, and check who may read it | [`series`] |
//! | learn the problems of all members | [`Alarms::subscribe_to_problems`] |
//! | send a notice | [`api::ALARM_NOTIFY`], [`Alarms::check_webhook`], [`check_name`] |

pub mod api;
mod evaluator;
mod house;
mod input;
mod notice;
mod notify;
mod operations;
mod problems;
mod receivers;
mod rule;
mod sender;
pub mod series;
mod shown;
#[cfg(test)]
mod tests;
mod words;

pub use input::check_name;
pub use problems::feed::ProblemSubscription;
pub use receivers::Receivers;
pub use shown::{
    AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmState, AlarmTrial,
    DeliveryShown, DeliveryState,
};

use althing_context::records::{NAME_BYTES_MAX, Records};
use althing_context::{
    Feature, NodeContext, Problem, ProblemKinds, Problems, RunningNode, Runs, Urgency,
};
use althing_mqtt::Mqtt;
use althing_operations::{Operation, text::on_one_line};
use althing_outbound::Outbound;
use althing_protocol::{Error, Result};
use althing_realm::Freshness;
use futures::future::BoxFuture;
use problems::{feed::ProblemFeed, record::ProblemAlarm};
use receivers::WebhooksAndBroker;
use series::{record::SeriesAlarm, store::SeriesAlarms};
use std::sync::{Arc, OnceLock, Weak};

/// A node's alarm service. Only the leader evaluates alarms.
pub struct Alarms {
    node: NodeContext,
    series_alarms: SeriesAlarms,
    problem_alarms: Records<ProblemAlarm>,
    problem_feed: ProblemFeed,
    running_node: OnceLock<Weak<dyn RunningNode>>,
    receivers: Arc<dyn Receivers>,
    /// Serialises set and remove operations, which check names and limits before they write.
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
            series_alarms: SeriesAlarms::new(&node),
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
        let on_series = self.series_alarms.all(read).await?;
        let mut alarms: Vec<_> = on_series.values().map(SeriesAlarm::shown).collect();
        alarms.extend(self.problem_alarms.all(read).await?.values().map(ProblemAlarm::shown));
        alarms.sort_by(|a, b| a.name.cmp(&b.name));
        Ok(AlarmList { alarms, stalled: self.unreadable_names().await?.len() as u64 })
    }

    async fn unreadable_names(&self) -> Result<Vec<String>> {
        let mut names = self.series_alarms.records.unreadable(Freshness::Local).await?;
        names.extend(self.problem_alarms.unreadable(Freshness::Local).await?);
        Ok(names)
    }

    async fn unreadable_records(&self) -> Result<Vec<Problem>> {
        let mut problems = Vec::new();
        for name in self.unreadable_names().await? {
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
        self.node.work("watching the series", Runs::OnLeader, &self, series::watch::Watch::new);
        self.node.work("watching for problems", Runs::OnLeader, &self, problems::watch::Watch::new);
        self.node.repeat("migrating alarms", Runs::OnLeader, &self, async |alarms| {
            alarms.series_alarms.migrate().await
        });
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
