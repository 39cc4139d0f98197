//! Alarms that people set on readings, and on the needs of the house.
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
#[path = "../../../../packages/guests/alarm/src/data.rs"]
#[allow(unreachable_pub, dead_code, reason = "the guest exports and uses all of it")]
mod data;
mod evaluator;
mod input;
mod needs;
mod operations;
mod receivers;
mod sender;
mod shown;
#[cfg(test)]
mod tests;
mod watch;
mod words;

pub use access::{grants, missing_grants};
pub use actors::INSTALL;
pub use needs::{NeedReport, NeedSource, ReportedNeed};
pub use operations::operations;
pub use receivers::Receivers;
pub use shown::{
    AlarmDetails, AlarmList, AlarmNotice, AlarmRemoved, AlarmShown, AlarmState, AlarmTrial,
    DeliveryShown, DeliveryState, Hindrance,
};

use actors::Actors;
use althing_operations::task::spawn;
use althing_protocol::{Result, SecretKey};
use althing_realm::{Freshness, Realm};
use futures::{FutureExt as _, future::join};
use parking_lot::Mutex;
use std::sync::{Arc, OnceLock, Weak};
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

/// The alarms of a realm, on one node. The node watches them while it leads.
pub struct Alarms {
    actors: Actors,
    needs: needs::store::Store,
    source: OnceLock<Weak<dyn NeedSource>>,
    receivers: Arc<dyn Receivers>,
    /// Setting and removing take several entries each, so this node does one at a time.
    changing: tokio::sync::Mutex<()>,
    stopping: CancellationToken,
    watch: Mutex<Option<JoinHandle<()>>>,
}

impl Alarms {
    /// From now on, watches the alarms whenever this node leads. `secret` is the node's key.
    pub fn start(realm: Arc<Realm>, secret: SecretKey, receivers: Arc<dyn Receivers>) -> Arc<Self> {
        let alarms = Arc::new(Self {
            needs: needs::store::Store::new(Arc::clone(&realm), secret.clone()),
            source: OnceLock::new(),
            actors: Actors::new(realm, secret),
            receivers,
            changing: tokio::sync::Mutex::default(),
            stopping: CancellationToken::new(),
            watch: Mutex::default(),
        });
        let both = join(watch::run(Arc::clone(&alarms)), needs::watch::run(Arc::clone(&alarms)));
        let watch = spawn(both.map(drop));
        *alarms.watch.lock() = Some(watch);
        alarms
    }

    /// From now on, tells the leader the needs of `source`. The reference is weak, because the source lists the alarms.
    pub fn report_needs(self: &Arc<Self>, source: Weak<dyn NeedSource>) {
        self.source.get_or_init(|| source);
        self.actors.realm.offer_service(needs::watch::TOPIC, Arc::<Self>::downgrade(self));
    }

    /// Stops at once. The future ends when no task holds the realm any more.
    pub fn stop(&self) -> impl Future<Output = ()> + use<> {
        self.stopping.cancel();
        let watch = self.watch.lock().take();
        async move {
            if let Some(watch) = watch {
                // A panic was logged when it happened.
                let _ = watch.await;
            }
        }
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
}
