//! A connection to the realm that fails over between nodes.

use althing_client::{Client, Endpoint, Options, RetryPolicy};
use althing_operations::{Freshness, Op};
use althing_protocol::{Backoff, Error, Kind, Result, SecretKey};
use serde::{Serialize, de::DeserializeOwned};
use serde_json::json;
use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};
use tokio::{
    sync::Mutex,
    time::{Instant, sleep, timeout},
};

const WAIT_FIRST: Duration = Duration::from_millis(20);
const WAIT_MAX: Duration = Duration::from_secs(1);
/// Shorter outages are not reported to the owner.
const REPORT_OUTAGE_AFTER: Duration = Duration::from_secs(2);

pub(crate) struct Link {
    pub(crate) key: SecretKey,
    /// Response timeout. Short enough to fail over before leases expire.
    pub(crate) patience: Duration,
    endpoints: Vec<Endpoint>,
    current: Mutex<Current>,
    is_outage_told: AtomicBool,
}

#[derive(Default)]
struct Current {
    client: Option<Arc<Client>>,
    /// Number of connection attempts, used to pick the next endpoint.
    tries: usize,
}

impl Link {
    pub(crate) fn new(endpoints: Vec<Endpoint>, key: SecretKey, lease: Duration) -> Result<Self> {
        if endpoints.is_empty() {
            return Err(Error::invalid(
                "worker: has no node to connect to; give the address of a node",
            ));
        }
        let patience = (lease / 6).clamp(Duration::from_secs(2), Duration::from_secs(10));
        let (current, is_outage_told) = Default::default();
        Ok(Self { key, patience, endpoints, current, is_outage_told })
    }

    /// Retries `request` until a node returns a definite result, or `outage_max` has passed since the first failure.
    pub(crate) async fn persist<T, F: Future<Output = Result<T>>>(
        &self,
        outage_max: Duration,
        mut request: impl FnMut(Arc<Client>) -> F,
    ) -> Result<T> {
        let mut backoff = Backoff::new(WAIT_FIRST, WAIT_MAX);
        let mut failed = None;
        loop {
            let error = match self.once(&mut request).await {
                Err(error) if is_of_node(&error) || error.retry_after_ms.is_some() => error,
                decided => {
                    if self.is_outage_told.swap(false, Relaxed) {
                        tracing::info!("the worker can reach the realm again");
                    }
                    return decided;
                }
            };
            let outage = failed.get_or_insert_with(Instant::now).elapsed();
            if outage >= outage_max {
                return Err(error);
            }
            if outage >= REPORT_OUTAGE_AFTER && !self.is_outage_told.swap(true, Relaxed) {
                tracing::warn!("the worker is waiting for the realm: {}", error.message);
            }
            let asked = Duration::from_millis(error.retry_after_ms.unwrap_or(0));
            sleep(backoff.pause().max(asked)).await;
        }
    }

    async fn once<T, F: Future<Output = Result<T>>>(
        &self,
        request: impl FnOnce(Arc<Client>) -> F,
    ) -> Result<T> {
        let client = self.client().await?;
        let answer = request(Arc::clone(&client)).await;
        if answer.as_ref().is_err_and(is_of_node) {
            // Only drop this same client, so concurrent failures cause a single failover.
            self.current.lock().await.client.take_if(|now| Arc::ptr_eq(now, &client));
        }
        answer
    }

    /// Makes the next request go to the next node.
    pub(crate) async fn move_on(&self) {
        self.current.lock().await.client = None;
    }

    async fn client(&self) -> Result<Arc<Client>> {
        let mut current = self.current.lock().await;
        if let Some(client) = &current.client {
            return Ok(Arc::clone(client));
        }
        let endpoint = &self.endpoints[current.tries % self.endpoints.len()];
        current.tries += 1;
        let options = Options {
            // A node may flush a large upload before it answers.
            answer_timeout: Duration::from_secs(90),
            retry: RetryPolicy { total: Duration::ZERO, ..RetryPolicy::default() },
            ..Options::default()
        };
        let connect = Client::connect_with(endpoint, Some(self.key.clone()), options);
        // Make every connection error retryable, since other addresses may work even if this is the wrong server.
        let client = within(self.patience, connect).await;
        let client = client.map_err(|error| Error::unavailable(error.message))?;
        Ok(Arc::clone(current.client.insert(Arc::new(client))))
    }
}

/// Whether the error is node-specific, so another node may succeed.
pub(crate) fn is_of_node(error: &Error) -> bool {
    matches!(error.kind, Kind::Unavailable | Kind::Internal)
}

pub(crate) async fn within<T>(
    time: Duration,
    answer: impl Future<Output = Result<T>>,
) -> Result<T> {
    let silent = |_| Error::unavailable(format!("node: no answer within {} s", time.as_secs()));
    timeout(time, answer).await.map_err(silent)?
}

pub(crate) async fn ask<I: Serialize, O: DeserializeOwned>(
    client: Arc<Client>,
    op: Op<I, O>,
    input: &I,
    read: Freshness,
) -> Result<O> {
    serde_json::from_value(client.call(op.name(), json!(input), read).await?)
        .map_err(|error| Error::internal(format!("answer to {op}: {error}")))
}
