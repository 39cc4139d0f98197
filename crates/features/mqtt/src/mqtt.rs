//! The per-node MQTT service.

use crate::{
    State, Status, connection::Message, discovery::Topics, holder, operations, parse_broker,
    problems, settings::Settings, topic::check_topic,
};
use althing_context::{Duty, Feature, NodeContext, ProblemKinds, Problems, RunningNode};
use althing_operations::{Caller, Operation};
use althing_outbound::Outbound;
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

/// Timeout for resolving the broker's host name.
const LOOKUP_WAIT: Duration = Duration::from_millis(500);

/// Returns whether a feature needs fast failover in the given view. May block.
pub type ShortLeaseTest = fn(&View) -> Result<bool>;

/// A hook that can reject messages published by clients, since they may be device commands.
pub trait CommandGuard: Send + Sync {
    /// Returns an error if the message must not be published.
    fn admit<'a>(
        &'a self,
        caller: &'a Caller,
        topic: &'a str,
        payload: &'a str,
    ) -> BoxFuture<'a, Result<()>>;

    /// Called after the broker has acknowledged the message.
    fn note_sent<'a>(
        &'a self,
        caller: &'a Caller,
        topic: &'a str,
        payload: &'a str,
    ) -> BoxFuture<'a, ()>;
}

/// The MQTT service. While a broker is configured, members compete for a lease to connect. Methods do not check grants.
pub struct Mqtt {
    pub(crate) node: NodeContext,
    pub(crate) outbound: Arc<Outbound>,
    short_lease_tests: Mutex<Vec<ShortLeaseTest>>,
    guard: Mutex<Option<Weak<dyn CommandGuard>>>,
}

impl Mqtt {
    /// Creates the service without starting it.
    pub fn new(node: NodeContext, outbound: &Arc<Outbound>) -> Arc<Self> {
        Arc::new(Self {
            node,
            outbound: Arc::clone(outbound),
            short_lease_tests: Mutex::default(),
            guard: Mutex::default(),
        })
    }

    /// Installs `guard` to check every call to `action:mqtt.publish.v1`.
    pub fn guard_commands(&self, guard: Weak<dyn CommandGuard>) {
        *self.guard.lock() = Some(guard);
    }

    pub(crate) fn guard(&self) -> Option<Arc<dyn CommandGuard>> {
        self.guard.lock().as_ref()?.upgrade()
    }

    /// Publishes a message, bypassing the guard, and waits for the broker's acknowledgement.
    pub async fn send(&self, topic: &str, payload: &str, retain: bool) -> Result<()> {
        let Settings { broker, .. } = Settings::now(self).await?;
        Message { topic: topic.into(), payload: payload.into() }
            .publish(self, &broker, retain)
            .await
    }

    /// Sends `marker` through the broker as a barrier. Once [`Reception::marker`](crate::Reception::marker) returns it,
    /// all messages that the broker received earlier are committed.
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

    /// Requests fast failover whenever `is_needed` returns true, for features that react to inputs. The predicate reads
    /// replicated state, so all members choose the same lease duration.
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

    /// Publishes `body` to `topic` under the realm's base topic, and waits for the broker's acknowledgement. Uses a
    /// separate connection, so no lease is required.
    ///
    /// # Errors
    /// Returns `not-found` if no broker is set, `invalid` for a bad topic, or `unavailable` if the broker does not
    /// accept the message.
    pub async fn publish(&self, topic: &str, body: &Value) -> Result<()> {
        check_topic(topic)?;
        let Settings { broker, .. } = Settings::now(self).await?;
        let topic = format!("{}/{topic}", broker.topic);
        let payload = body.to_string();
        Message { topic, payload }.publish(self, &broker, false).await
    }

    /// Checks that a broker is configured for [`publish`](Self::publish), without sending anything.
    ///
    /// # Errors
    /// `not-found`, with the command that sets a broker.
    pub async fn check_broker(&self) -> Result<()> {
        Settings::now(self).await.map(drop)
    }

    /// Returns whether the broker runs on this machine. An unresolvable host name is treated as remote.
    async fn has_broker(&self) -> Result<bool> {
        let Status { broker, state, member, .. } = self.status(Freshness::Local).await?;
        let Some(broker) = broker else { return Ok(false) };
        let address = parse_broker(&broker.address)?;
        let found = timeout(LOOKUP_WAIT, lookup_host((address.host, 0))).await;
        let is_connected_here = state == State::Connected && member == Some(self.node.realm.me());
        let mut found = found.ok().and_then(Result::ok).into_iter().flatten();
        // A successful bind proves that an address is local, except for loopback, which every machine has.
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
            self.node.spawn_graceful("talking to the broker", &self, holder::run);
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
