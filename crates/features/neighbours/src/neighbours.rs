//! The handle of the neighbours on one node.

use crate::{
    credentials, http,
    mqtt::{self, Status},
};
use althing_capsules::Capsules;
use althing_protocol::{Error, Result, SecretKey};
use althing_realm::{Freshness, Realm};
use serde_json::Value;
use std::sync::Arc;
use tokio_util::{sync::CancellationToken, task::TaskTracker};

/// The things of this node that all parts need.
pub struct Site {
    /// The realm.
    pub realm: Arc<Realm>,
    /// Its capsules, and the realm keys.
    pub capsules: Arc<Capsules>,
    /// The node's own key.
    pub node: SecretKey,
    pub(crate) refreshes: credentials::Refreshes,
}

/// Talks to webhooks and to the broker. No method checks a grant.
pub struct Neighbours {
    pub(crate) site: Arc<Site>,
    task: TaskTracker,
    stopping: CancellationToken,
}

impl Neighbours {
    /// While a broker is set, a member competes for the lease on the broker. `node` is this node's own key.
    pub fn start(realm: &Arc<Realm>, capsules: &Arc<Capsules>, node: SecretKey) -> Arc<Self> {
        let refreshes = credentials::Refreshes::default();
        let site =
            Arc::new(Site { realm: realm.clone(), capsules: capsules.clone(), node, refreshes });
        let (task, stopping) = (TaskTracker::new(), CancellationToken::new());
        if !realm.observes() {
            task.spawn(mqtt::run(site.clone(), stopping.clone()));
            task.spawn(credentials::run(site.clone(), stopping.clone()));
        }
        task.close();
        Arc::new(Self { site, task, stopping })
    }

    /// The things of this node that leases and credentials need.
    pub fn site(&self) -> &Arc<Site> {
        &self.site
    }

    /// Tells the work to end, at once. The future waits until the node has given up the lease.
    pub fn stop(&self) -> impl Future<Output = ()> {
        self.stopping.cancel();
        self.task.wait()
    }

    /// Posts `body` to the address in the credential of this name. `id` becomes the header `Idempotency-Key`.
    ///
    /// # Errors
    /// `unavailable` when another try may succeed. Any other error needs a person. No error has the address.
    pub async fn post(&self, credential: &str, id: &str, body: &Value) -> Result<()> {
        let address = credentials::webhook(&self.site.capsules, credential).await?;
        let posted = http::post(address, id, body).await;
        posted.map_err(|e| Error::new(e.kind, format!("webhook {credential}: {}", e.message)))
    }

    /// Checks that [`post`](Self::post) can use the credential of this name. Sends nothing.
    ///
    /// # Errors
    /// `not-found` or `invalid`, with the command that stores a webhook.
    pub async fn check_webhook(&self, credential: &str) -> Result<()> {
        credentials::webhook(&self.site.capsules, credential).await.map(drop)
    }

    /// Publishes `body` at `topic` below the realm's base topic, and waits for the broker's acknowledgement. The
    /// message has a connection of its own, so this node needs no lease.
    ///
    /// # Errors
    /// `not-found` when no broker is set, `invalid` for the topic, `unavailable` when the broker does not take it.
    pub async fn publish(&self, topic: &str, body: &Value) -> Result<()> {
        mqtt::publish(&self.site, topic, body).await
    }

    /// Checks that [`publish`](Self::publish) has a broker. Sends nothing.
    ///
    /// # Errors
    /// `not-found`, with the command that sets a broker.
    pub async fn check_broker(&self) -> Result<()> {
        mqtt::Settings::now(&self.site).await.map(drop)
    }

    /// The broker and the state of the connection, whichever node has the lease.
    ///
    /// # Errors
    /// `unavailable` when the state cannot be as fresh as `read`.
    pub async fn mqtt(&self, read: Freshness) -> Result<Status> {
        mqtt::status::read(&self.site, read).await
    }
}
