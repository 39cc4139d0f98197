//! The handle of MQTT on one node.

use crate::{
    State, Status, connection::Message, discovery::Topics, holder, operations, parse_broker,
    problems, settings::Settings, topic::check_topic,
};
use althing_capsules::Capsules;
use althing_context::{Duty, Feature, NodeContext, ProblemKinds, Problems, RunningNode};
use althing_operations::{Caller, Operation};
use althing_protocol::Result;
use althing_realm::{Freshness, View};
use futures::future::BoxFuture;
use parking_lot::Mutex;
use serde_json::Value;
use std::{
    net::UdpSocket,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::{net::lookup_host, time::timeout};

/// For the addresses of the broker's name.
const LOOKUP_WAIT: Duration = Duration::from_millis(500);

/// Tests whether a feature needs the short lease in this state. It may block.
pub type ShortLeaseTest = fn(&View) -> Result<bool>;

/// Has a say in each message that a client publishes, because it may be a command to a device.
pub trait CommandGuard: Send + Sync {
    /// Fails if the message must not go out.
    fn admit<'a>(&'a self, topic: &'a str, payload: &'a str) -> BoxFuture<'a, Result<()>>;

    /// Called once the broker has the message.
    fn note_sent<'a>(
        &'a self,
        caller: &'a Caller,
        topic: &'a str,
        payload: &'a str,
    ) -> BoxFuture<'a, ()>;
}

/// Talks to the broker. While a broker is set, each member competes for the lease on it. No method checks a grant.
pub struct Mqtt {
    pub(crate) node: NodeContext,
    pub(crate) capsules: Arc<Capsules>,
    short_lease_tests: Mutex<Vec<ShortLeaseTest>>,
    guard: Mutex<Option<Weak<dyn CommandGuard>>>,
}

impl Mqtt {
    /// Starts nothing yet.
    pub fn new(node: NodeContext, capsules: &Arc<Capsules>) -> Arc<Self> {
        Arc::new(Self {
            node,
            capsules: Arc::clone(capsules),
            short_lease_tests: Mutex::default(),
            guard: Mutex::default(),
        })
    }

    /// From now on, `guard` sees each call of `action:mqtt.publish.v1`.
    pub fn guard_commands(&self, guard: Weak<dyn CommandGuard>) {
        *self.guard.lock() = Some(guard);
    }

    pub(crate) fn guard(&self) -> Option<Arc<dyn CommandGuard>> {
        self.guard.lock().as_ref()?.upgrade()
    }

    /// Publishes one message without asking the guard, and waits for the broker's acknowledgement.
    pub async fn send(&self, topic: &str, payload: &str, retain: bool) -> Result<()> {
        let Settings { broker, .. } = Settings::now(self).await?;
        Message { topic: topic.into(), payload: payload.into() }
            .publish(self, &broker, retain)
            .await
    }

    /// Sends `marker` through the broker. Once [`Reception::marker`](crate::Reception::marker) shows it, all that the
    /// broker had received before is in the log.
    pub async fn send_marker(&self, marker: u64) -> Result<()> {
        let Settings { broker, .. } = Settings::now(self).await?;
        let topic = Topics::new(&self.node.realm.id(), &broker).probe();
        Message { topic, payload: marker.to_string() }.publish(self, &broker, false).await
    }

    /// Whether no broker is set, or the connection has been failing for long enough to be a problem.
    pub async fn is_cut_off(&self, now_us: u64) -> Result<bool> {
        let status = self.status(Freshness::Local).await?;
        Ok(match status.state {
            State::Off => true,
            State::Failing => !problems::all(&status, now_us).present.is_empty(),
            State::Connecting | State::Connected => false,
        })
    }

    /// Asks for a quick takeover when the connected node dies, whenever `is_needed` holds. This is for features that
    /// react to the inputs. The test reads the replicated state, so all members choose the same lease.
    pub fn prefer_short_lease(&self, is_needed: ShortLeaseTest) {
        self.short_lease_tests.lock().push(is_needed);
    }

    pub(crate) async fn is_short_lease_preferred(&self) -> Result<bool> {
        let tests = self.short_lease_tests.lock().clone();
        let any_holds = move |view: &View| {
            for is_needed in tests {
                if is_needed(view)? {
                    return Ok(true);
                }
            }
            Ok(false)
        };
        self.node.read(Freshness::Local, any_holds).await
    }

    /// Publishes `body` at `topic` below the realm's base topic, and waits for the broker's acknowledgement. The
    /// message has a connection of its own, so this node needs no lease.
    ///
    /// # Errors
    /// `not-found` when no broker is set, `invalid` for the topic, `unavailable` when the broker does not take it.
    pub async fn publish(&self, topic: &str, body: &Value) -> Result<()> {
        check_topic(topic)?;
        let Settings { broker, .. } = Settings::now(self).await?;
        let topic = format!("{}/{topic}", broker.topic);
        let payload = body.to_string();
        Message { topic, payload }.publish(self, &broker, false).await
    }

    /// Checks that [`publish`](Self::publish) has a broker. Sends nothing.
    ///
    /// # Errors
    /// `not-found`, with the command that sets a broker.
    pub async fn check_broker(&self) -> Result<()> {
        Settings::now(self).await.map(drop)
    }

    /// Whether the broker runs on this machine. A name that has no address now counts as another machine's.
    async fn has_broker(&self) -> Result<bool> {
        let Status { broker, state, member, .. } = self.status(Freshness::Local).await?;
        let Some(broker) = broker else { return Ok(false) };
        let address = parse_broker(&broker.address)?;
        let found = timeout(LOOKUP_WAIT, lookup_host((address.host, 0))).await;
        let is_connected_here = state == State::Connected && member == Some(self.node.realm.me());
        let mut found = found.ok().and_then(Result::ok).into_iter().flatten();
        // Each machine has a loopback address. Any other address can be bound only by its machine.
        Ok(found.any(|at| match at.ip().is_loopback() {
            true => is_connected_here,
            false => UdpSocket::bind(at).is_ok(),
        }))
    }
}

impl Feature for Mqtt {
    fn name(&self) -> &'static str {
        "MQTT connections"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        if !self.node.realm.observes() {
            self.node.spawn_graceful("talking to the broker", holder::run(Arc::clone(&self)));
        }
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &[problems::ID], are_found_late: true, ..ProblemKinds::default() }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move { Ok(problems::all(&self.status(Freshness::Local).await?, now_us)) })
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        let duty = || Duty::new("broker", "the MQTT broker is gone, and its devices with it");
        Box::pin(async move { Ok(Vec::from_iter(self.has_broker().await?.then(duty))) })
    }
}
