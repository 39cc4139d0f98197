//! The state shared by all API surfaces: the realm, its operations, the callers, and admission control.
//!
//! `requests` runs operations and transfers, `authority` checks grants, and `instructions` guards what enters the log.

mod authority;
mod idempotency;
mod instructions;
mod requests;

pub(crate) use idempotency::KeyHeaders;
pub(crate) use instructions::{head, memory_for_envelope};

use crate::admission::Admission;
use crate::callers::Callers;
use crate::catalog;
use crate::catching_up::CatchingUp;
use crate::config::Settings;
use crate::doctor;
use crate::features::NodeFeatures;
use crate::house;
use crate::live_queries::Runs;
use crate::membership;
use crate::metrics::Metrics;
use crate::names;
use crate::observer::Observer;
use crate::ping;
use crate::reach::Reach;
use crate::server::board::{self, Tickets};
use crate::visitors::Visitors;
use crate::watch;
use althing_operations::{Caller, Operation, Registry};
use althing_protocol::{AccessToken, Error, PublicKey, Result};
use althing_realm::Realm;
use std::sync::Arc;
use tokio_util::sync::CancellationToken;

/// State shared by all requests.
pub(crate) struct Host {
    pub(crate) realm: Arc<Realm>,
    pub(crate) registry: Registry,
    pub(crate) callers: Arc<Callers>,
    pub(crate) visitors: Visitors,
    pub(crate) catching_up: CatchingUp,
    /// The node's own key.
    pub(crate) node: PublicKey,
    pub(crate) reach: Reach,
    pub(crate) admission: Admission,
    pub(crate) metrics: Metrics,
    pub(crate) house: Arc<house::Reader>,
    pub(crate) watches: Arc<watch::Hub>,
    pub(crate) live_queries: Runs,
    pub(crate) features: NodeFeatures,
    pub(crate) tickets: Arc<Tickets>,
    releases: idempotency::Releases,
    pub(crate) settings: Settings,
    /// Cancelled when the node stops, which ends all long-running work.
    pub(crate) stopping: CancellationToken,
}

althing_realm::prove_send_sync! { Host {
    realm, registry, callers, visitors, node, reach, admission, metrics, house, watches, features, tickets,
    settings, stopping, catching_up, releases, live_queries,
} }

impl Host {
    pub(crate) fn new(
        realm: Arc<Realm>,
        callers: Arc<Callers>,
        settings: Settings,
        features: NodeFeatures,
        (node, reach): (PublicKey, Reach),
        observer: Option<Arc<Observer>>,
        more: Vec<Operation>,
    ) -> Result<Arc<Self>> {
        let mut operations = althing_realm_api::operations(&realm);
        operations.extend(more);
        operations.extend(membership::operations(&features.capsules));
        operations.push(names::query(realm.clone(), callers.clone(), features.all.clone()));
        let doctor = doctor::Doctor::new(&realm, &features, &settings, &reach);
        let house =
            house::Reader::new(Arc::clone(&realm), features.clone(), Arc::clone(&doctor), observer);
        operations.extend(house::operations(&house));
        operations.extend(doctor::operations(&doctor, &house));
        operations.extend(features.all.operations());
        operations.push(ping::operation(&realm));
        let tickets = Arc::default();
        operations.extend(board::operations(&tickets, features.drivers.as_ref()));
        let listed = Arc::default();
        operations.extend(althing_mcp::operations(&realm, &listed));
        let registry = catalog::registry(operations)?;
        listed.get_or_init(|| althing_mcp::Listed::from(&registry));
        let stopping = CancellationToken::new();
        Ok(Arc::new(Self {
            metrics: Metrics::new(),
            catching_up: CatchingUp::start(Arc::clone(&realm), stopping.clone()),
            watches: watch::Hub::new(Arc::clone(&realm)),
            live_queries: Runs::new(Arc::clone(&realm)),
            house,
            features,
            tickets,
            releases: idempotency::Releases::default(),
            admission: Admission::new(&settings.limits),
            stopping,
            realm,
            registry,
            callers,
            visitors: Visitors::default(),
            node,
            reach,
            settings,
        }))
    }

    /// Finds the caller for a token. Clients may send the whole token, or just its secret.
    pub(crate) fn authenticate(&self, token: &str) -> Option<Caller> {
        let secret = AccessToken::secret_in(token);
        let own = self.callers.authenticate(secret);
        own.or_else(|| self.visitors.authenticate(&self.realm, secret))
    }

    /// Fails if the realm has halted itself.
    pub(crate) fn check_runs(&self) -> Result<()> {
        let refuse = |reason| Err(Error::unavailable(format!("realm: stopped: {reason}")));
        self.realm.stopped().map_or(Ok(()), refuse)
    }

    /// Fails with the reason if the node is not ready.
    pub(crate) fn check_ready(&self) -> Result<()> {
        if self.stopping.is_cancelled() {
            return Err(stopping());
        }
        self.check_runs()?;
        let wait = |reason| Err(Error::unavailable(reason).retry_after_ms(100));
        if let unprepared @ 1.. = self.realm.images_unprepared() {
            return wait(format!(
                "programs: images of {unprepared} are being prepared; try again in a moment"
            ));
        }
        let status = self.realm.status()?;
        if status.leader.is_some() || self.realm.observes() {
            return Ok(());
        }
        wait(format!("realm: waiting for {}", status.waits_for.as_deref().unwrap_or("a leader")))
    }
}

pub(crate) fn stopping() -> Error {
    Error::unavailable("this node is shutting down; try again once it is back")
}
