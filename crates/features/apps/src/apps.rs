//! The feature's handle and its background tasks.

use crate::{
    AppHost, Site, hook::store::Hooks, limits::CHECKS_MAX, operations, visit::sessions::Sessions,
};
use althing_address::Address;
use althing_context::{
    Feature, NodeContext, RunningNode, Runs, Wake, records::check_name, words::quoted,
};
use althing_extensions::{App, Extensions};
use althing_keys::Keyring;
use althing_operations::Operation;
use althing_protocol::{Error, Result};
use althing_realm::{Freshness, View};
use axum::http::uri::Authority;
use std::{
    collections::BTreeMap,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::sync::{Semaphore, watch};

const SWEEP_INTERVAL: Duration = Duration::from_secs(3_600);

/// A node's entrance to the realm's apps.
pub struct Apps {
    pub(crate) node: NodeContext,
    pub(crate) address: Arc<Address>,
    pub(crate) extensions: Arc<Extensions>,
    pub(crate) keyring: Arc<Keyring>,
    pub(crate) site: Site,
    pub(crate) sessions: Sessions,
    pub(crate) hooks: Hooks,
    installed: watch::Receiver<Arc<BTreeMap<String, App>>>,
    checks: Semaphore,
}

impl Apps {
    /// Creates the feature.
    pub fn new(
        node: NodeContext,
        keyring: &Arc<Keyring>,
        address: &Arc<Address>,
        extensions: &Arc<Extensions>,
        site: Site,
    ) -> Arc<Self> {
        Arc::new(Self {
            sessions: Sessions::new(&node, keyring),
            hooks: Hooks::new(&node.realm),
            installed: extensions.apps(),
            checks: Semaphore::new(CHECKS_MAX),
            address: Arc::clone(address),
            extensions: Arc::clone(extensions),
            keyring: Arc::clone(keyring),
            node,
            site,
        })
    }

    /// Recognises the host of an app, whether or not that app is installed.
    pub fn host(&self, authority: &Authority) -> Option<AppHost> {
        let installed = Arc::clone(&self.installed.borrow());
        let names = installed.keys().map(String::as_str);
        self.site.recognise(&self.address.directory(), names, authority)
    }

    /// Finds an app in the state that this node has applied.
    pub(crate) async fn find(&self, name: &str) -> Result<App> {
        check_name("app", name).map_err(|_| not_installed(name))?;
        self.extensions.applied_app(name).await?.ok_or_else(|| not_installed(name))
    }

    /// Lists the apps as of `read`. The watched list may lag behind.
    pub(crate) async fn all(&self, read: Freshness) -> Result<Vec<App>> {
        self.node.realm.view(read).await?;
        Ok(self.extensions.applied_apps().await?.values().cloned().collect())
    }

    /// Checks that the app that a sender was admitted to is still the one that runs under its name.
    pub(crate) fn check_runs(&self, name: &str, installation: u64) -> Result<()> {
        match self.installed.borrow().get(name).filter(|app| app.installation == installation) {
            Some(app) if app.is_disabled => Err(Error::unavailable(format!(
                "the app {name} is disabled; an owner can start it with `althing extension enable {name}`"
            ))),
            Some(_) => Ok(()),
            None => Err(not_installed(name)),
        }
    }

    /// Returns a state with every acknowledged revocation, so a member that is cut off admits nobody. Strangers can
    /// cause this read, hence the limit.
    pub(crate) async fn confirmed_view(&self) -> Result<View> {
        let _permit = self.checks.try_acquire().map_err(|_| {
            Error::unavailable("too many requests to apps are waiting at this node; try again")
        })?;
        // The cause lists members and their addresses, which visitors need not learn.
        self.node.realm.view(Freshness::Linearizable).await.map_err(|_| {
            Error::unavailable(
                "this machine has lost contact with the others, so it cannot check access; try again in a moment",
            )
        })
    }

    pub(crate) fn announce(&self) {
        self.address.set_apps(self.installed.borrow().keys().cloned().collect());
    }

    async fn keep_announcing(self: Arc<Self>) {
        let mut installed = self.installed.clone();
        self.announce();
        while installed.changed().await.is_ok() {
            self.announce();
        }
    }
}

fn not_installed(name: &str) -> Error {
    Error::not_found(format!(
        "there is no app called {}, or it still awaits an owner's approval; the page and `althing app list` show \
         those that run",
        quoted(name)
    ))
}

impl Feature for Apps {
    fn name(&self) -> &'static str {
        "apps"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.spawn("publishing the names of apps", &self, Self::keep_announcing);
        self.node.repeat("deleting expired sign-ins", Runs::OnLeader, &self, async |apps| {
            apps.sessions.sweep().await.map(|_| Wake::After(SWEEP_INTERVAL))
        });
    }
}
