//! A node's entry point for credentials and outbound HTTP.

use crate::{credentials, http};
use althing_capsules::Capsules;
use althing_context::{Feature, NodeContext, ProblemKinds, Problems, RunningNode, Runs};
use althing_operations::Operation;
use althing_protocol::Result;
use althing_realm::Freshness;
use futures::future::BoxFuture;
use serde_json::Value;
use std::sync::{Arc, Weak};

/// Refreshes credentials and posts to webhooks. Of its methods, only [`Self::stream`] checks grants.
pub struct Outbound {
    pub(crate) node: NodeContext,
    /// Provides the realm keys, which seal the credentials.
    pub(crate) capsules: Arc<Capsules>,
    pub(crate) refreshes: credentials::Refreshes,
    pub(crate) quota: http::Quota,
}

impl Outbound {
    /// Creates the service without starting its background tasks.
    pub fn new(node: NodeContext, capsules: &Arc<Capsules>) -> Arc<Self> {
        let refreshes = credentials::Refreshes::default();
        Arc::new(Self {
            node,
            capsules: Arc::clone(capsules),
            refreshes,
            quota: http::Quota::default(),
        })
    }

    /// Checks that the node may contact other systems.
    ///
    /// # Errors
    /// `conflict` while the realm is closed.
    pub fn check_is_open(&self) -> Result<()> {
        self.node.closure.check_is_open()
    }

    /// Posts `body` to the webhook stored as `credential`, with `id` as the `Idempotency-Key`. Service-specific formats
    /// use only `body`'s `text` field.
    ///
    /// # Errors
    /// `unavailable` for transient failures; other errors need manual intervention. Errors never include the URL.
    pub async fn post(&self, credential: &str, id: &str, body: &Value) -> Result<()> {
        self.check_is_open()?;
        let (address, format) = credentials::webhook(&self.capsules, credential).await?;
        http::post(address, format, id, body)
            .await
            .map_err(|e| e.at(format!("webhook {credential}")))
    }

    /// Checks that `credential` is a webhook usable by [`post`](Self::post), without sending anything.
    ///
    /// # Errors
    /// `not-found` or `invalid`, with the command that stores a webhook.
    pub async fn check_webhook(&self, credential: &str) -> Result<()> {
        credentials::webhook(&self.capsules, credential).await.map(drop)
    }
}

impl Feature for Outbound {
    fn name(&self) -> &'static str {
        "credentials"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        let mut all = credentials::operations::all(&self);
        all.extend(http::operations(&self, http::Guard::default()));
        all
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.repeat("refreshing tokens", Runs::OnLeader, &self, credentials::keep);
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds { ids: &["credential-*"], ..ProblemKinds::default() }
    }

    fn problems(&self, now_us: u64) -> BoxFuture<'_, Result<Problems>> {
        Box::pin(async move {
            Ok(credentials::problems(&credentials::list(self, Freshness::Local).await?, now_us))
        })
    }

    fn stop(&self) -> BoxFuture<'_, Result<()>> {
        Box::pin(async {
            self.refreshes.finish().await;
            Ok(())
        })
    }
}
