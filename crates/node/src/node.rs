//! Starts and stops a node.

use crate::callers::Callers;
use crate::closed;
use crate::config::{self, Config, Observe};
use crate::data_dir::{self, Lock};
use crate::doctor::last_run;
use crate::features::{NodeFeatures, Parts};
use crate::host::Host;
use crate::labels;
use crate::listen::bind;
use crate::observer::Observer;
use crate::reach::Reach;
use crate::server::{
    self,
    waiting::{self, StartupService},
};
use crate::worker::{self, Working};
use althing_apps::{ConfiguredName, Site};
use althing_capsules::{Outside, Supplier};
use althing_client::Keystore;
use althing_context::{ClosedBy, Closure, RunningNode};
use althing_installer::Catalog;
use althing_operations::{Operation, task::spawn};
use althing_protocol::{Error, PublicKey, Result, prefix};
use althing_realm::{Identity, Opening, Options, Realm, Reservation, blocking};
use futures::future::{BoxFuture, OptionFuture};
use parking_lot::Mutex;
use std::convert::Infallible;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::{JoinHandle, JoinSet};
use tokio_util::task::AbortOnDropHandle;

/// How often a node checks that its realm is still running.
const STOPPED_CHECK: Duration = Duration::from_millis(500);

/// A running node. It runs until [`shutdown`](Self::shutdown).
pub struct Node {
    address: SocketAddr,
    s3_address: Option<SocketAddr>,
    dir: PathBuf,
    host: Arc<Host>,
    running: Mutex<Option<Running>>,
}

struct Running {
    server: JoinHandle<()>,
    /// Background tasks, if this node is an observer.
    observing: Option<JoinSet<()>>,
    working: Option<Working>,
    _last_run: AbortOnDropHandle<()>,
    /// Dropped last, so that the data directory stays locked until the end.
    _lock: Lock,
}

impl Node {
    /// Opens the data directory, replays unapplied log entries, and starts listening.
    ///
    /// # Errors
    /// `unavailable` if another process holds the directory or the address, or any error from opening the realm.
    pub fn start(config: Config) -> BoxFuture<'static, Result<Self>> {
        Self::start_with(config, Vec::new())
    }

    /// Like [`start`](Self::start), but also registers the operations in `more`.
    pub fn start_with(config: Config, more: Vec<Operation>) -> BoxFuture<'static, Result<Self>> {
        // As an `async fn`, the whole server would be compiled in the caller's crate, which is hardly optimised.
        Box::pin(Self::open(config, more, None))
    }

    /// Like [`start`](Self::start), but lets clients request packages from `catalog`. The caller installs them with
    /// [`install_with`](Self::install_with).
    pub fn start_with_catalog(
        config: Config,
        catalog: Catalog,
    ) -> BoxFuture<'static, Result<Self>> {
        Box::pin(Self::open(config, Vec::new(), Some(catalog)))
    }

    /// Calls `install` for each package that a client asks for, one at a time.
    pub async fn install_with(&self, install: impl AsyncFn(&str) -> Result<()>) -> Infallible {
        match &self.host.features.installer {
            Some(installer) => installer.work(install).await,
            None => std::future::pending().await,
        }
    }

    async fn open(config: Config, more: Vec<Operation>, catalog: Option<Catalog>) -> Result<Self> {
        let Config { dir, settings, meet, .. } = config.clone();
        settings.check()?;
        allow_many_files();
        althing_realm::background::set_niceness(settings.node.background_niceness);
        let to_lock = dir.clone();
        let lock = blocking(move || Lock::take(&to_lock)).await?;
        data_dir::require_realm_id(&dir)?;
        let _last_run = last_run::begin(&dir)?;
        let secret = data_dir::node_key(&dir)?;
        let key = secret.public();
        let callers = Callers::open(data_dir::callers(&dir))?;
        callers.renew_local()?;
        // Bind before opening the realm, so that a port conflict fails without waiting for log replay.
        let (listener, address) = bind(settings.http.listen, "http.listen").await?;
        let s3 = OptionFuture::from(settings.s3.listen.0.map(|listen| bind(listen, "s3.listen")));
        let (s3, s3_address) = s3.await.transpose()?.unzip();
        let reach = Reach::open(&dir, &settings, address, secret.clone())?;
        let worker = worker::prepare(&dir, &settings, &url_here(address))?;
        let mut options =
            Options { meet, ..realm_options(&dir, &settings, reach.address().as_deref())? };
        let observer = Observer::load(&dir)?;
        if observer.is_some() {
            // An observer is not a member, and has no peers.
            options.identity = None;
            let Observe { light, prefixes } = &settings.observer;
            let prefixes = prefixes.iter().map(|it| prefix::read(it).map(String::into_bytes));
            options.light = light.then(|| prefixes.collect::<Result<Vec<_>>>()).transpose()?;
        }
        let closed_by = closed::reason(&data_dir::realm(&dir))?;
        if let Some(identity) =
            options.identity.as_mut().filter(|_| closed_by == Some(ClosedBy::Drill))
        {
            // The real members must never hear of a drill, or they would take it for another history.
            identity.listen = None;
            options.probes_former_members = false;
        }
        let callers = Arc::new(callers);
        let opening = Opening::begin(options).await?;
        if let Some(observer) = &observer {
            observer.guide(&opening);
        }
        let outside = observer.clone().map(|observer| observer as Arc<dyn Outside>);
        let supplier =
            Supplier::open(&opening, secret.clone(), &settings.for_capsules(&dir)?, outside);
        let realm = open_realm(opening, &listener, &callers, &dir).await?;
        let on_network = reach.listener(&settings, address, s3_address);
        let site = site(&settings, &reach, address);
        let closure = Closure::new(closed_by);
        let parts = Parts {
            secret,
            supplier,
            callers: Arc::clone(&callers),
            closure,
            listener: on_network,
            site,
            catalog,
        };
        let features = NodeFeatures::new(&config, &realm, parts).await?;
        let observing = observer.as_ref().map(|observer| observer.start(&realm));
        let host = Host::new(realm, callers, settings, features, (key, reach), observer, more)?;
        host.features.passwords.attach(Arc::<Host>::downgrade(&host));
        write_address(&dir, address)?;
        host.features.all.start(&(Arc::downgrade(&host) as Weak<dyn RunningNode>));
        tracing::info!(%address, realm = %host.realm.id(), "listening");
        let server = spawn(server::run(listener, s3, Arc::clone(&host)));
        let working = worker.map(|worker| Working::start(worker, &host.features.workers.0));
        let running =
            Mutex::new(Some(Running { server, observing, working, _last_run, _lock: lock }));
        Ok(Self { address, s3_address, dir, host, running })
    }

    /// Returns the listen address.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the `https://HOST:PORT` URL for remote clients, or `None` when listening on loopback.
    pub fn url(&self) -> Option<String> {
        self.host.reach.address().map(|address| format!("https://{address}"))
    }

    /// Returns the port on which remote clients reach the realm's members, if any is reachable.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub async fn realm_port(&self) -> Result<Option<u16>> {
        Ok(self.host.features.address.refresh().await?.port())
    }

    /// Returns whether the node serves the dashboard.
    pub fn has_page(&self) -> bool {
        self.host.settings.has_page()
    }

    /// Returns the `cluster.hub_url` that spokes should use, if this node is a hub.
    pub fn push_url(&self) -> Option<String> {
        let elsewhere = self.host.reach.address().map(|address| format!("http://{address}"));
        let url = elsewhere.unwrap_or_else(|| url_here(self.address));
        self.host.features.spokes.hub().map(|_| format!("{url}{}", althing_spokes::PUSH))
    }

    /// Returns the S3 endpoint for local clients, or `None` if `s3.listen` is unset.
    pub fn s3_url(&self) -> Option<String> {
        self.s3_address.map(url_here)
    }

    /// The node's own key.
    pub fn key(&self) -> PublicKey {
        self.host.node
    }

    /// Returns the node's realm.
    pub fn realm(&self) -> &Arc<Realm> {
        &self.host.realm
    }

    /// Starts this node's worker, unless it is running. Returns the worker's key, which needs its own grants.
    ///
    /// # Errors
    /// `invalid` on an observer, or a file system error.
    pub fn start_worker(&self) -> Result<PublicKey> {
        if let Some(Running { working: working @ None, .. }) = &mut *self.running.lock() {
            let mut settings = self.host.settings.clone();
            settings.worker.get_or_insert_default();
            let worker = worker::prepare(&self.dir, &settings, &url_here(self.address))?;
            *working = worker.map(|worker| Working::start(worker, &self.host.features.workers.0));
        }
        Ok(worker::key(&self.dir)?.public())
    }

    /// Returns the reason if other members reject this node because it was removed, possibly while offline. Waits
    /// briefly for a rejection or a leader.
    pub async fn refusal(&self) -> Option<String> {
        const WAIT: Duration = Duration::from_secs(3);
        const POLL_INTERVAL: Duration = Duration::from_millis(100);
        let until = tokio::time::Instant::now() + WAIT;
        loop {
            let refusal = self.host.realm.refusal();
            let waits = self.host.realm.status().is_ok_and(|status| status.leader.is_none());
            if refusal.is_some() || !waits || tokio::time::Instant::now() >= until {
                return refusal;
            }
            tokio::time::sleep(POLL_INTERVAL).await;
        }
    }

    /// Waits until the realm stops by itself, and returns the reason. It then accepts no writes until the cause is
    /// fixed and the node is restarted.
    pub async fn failed(&self) -> Error {
        loop {
            if let Some(reason) = self.host.realm.stopped() {
                return Error::unavailable(format!(
                    "realm: stopped: {reason}; fix the cause, then start the node again"
                ));
            }
            self.host.realm.pause(STOPPED_CHECK).await;
        }
    }

    /// Stops accepting requests, lets running ones finish within the timeout, flushes everything and stops. A second
    /// call does nothing. The state file stays open until the node is dropped, so drop it before reopening the
    /// directory in this process.
    ///
    /// # Errors
    /// If the final flush fails. Acknowledged writes are still safe in the log.
    pub async fn shutdown(&self) -> Result<()> {
        let Some(mut running) = self.running.lock().take() else { return Ok(()) };
        OptionFuture::from(running.working.map(Working::stop)).await;
        self.host.stopping.cancel();
        let served = running.server.await;
        if let Some(observing) = &mut running.observing {
            observing.shutdown().await;
        }
        let stopped = self.host.features.all.stop().await;
        data_dir::remove(&data_dir::address(&self.dir))?;
        self.host.realm.shutdown().await?;
        stopped?;
        served.map_err(|error| Error::internal(format!("server of {}: {error}", self.address)))
    }
}

impl Drop for Node {
    /// Stops serving even if `shutdown` was not called. All acknowledged writes are already in the log.
    fn drop(&mut self) {
        self.host.stopping.cancel();
        self.host.features.all.abandon();
    }
}

impl std::fmt::Debug for Node {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Node {} at {}", self.host.node, self.address)
    }
}

/// Opens the realm. If a required image is missing on every node, accepts image uploads while waiting.
async fn open_realm(
    opening: Opening,
    listener: &TcpListener,
    callers: &Arc<Callers>,
    dir: &Path,
) -> Result<Arc<Realm>> {
    let uploads = opening.uploads();
    let mut opened = pin!(opening.finish());
    let image = tokio::select! {
        realm = &mut opened => return realm,
        image = uploads.are_needed() => image,
    };
    tracing::error!(%image, "the realm is waiting for an image that no node has: deploy its program again");
    let address = listener.local_addr().map_err(|error| Error::internal(error.to_string()))?;
    write_address(dir, address)?;
    let room = StartupService { callers: Arc::clone(callers), uploads, image };
    tokio::select! {
        realm = opened => realm,
        never = waiting::serve(listener, room) => match never {},
    }
}

/// Writes the address file that local clients use to find the node.
fn write_address(dir: &Path, address: SocketAddr) -> Result<()> {
    data_dir::write_private(&data_dir::address(dir), format!("{}\n", url_here(address)).as_bytes())
}

/// Returns a listener's URL for local clients, which may use plain HTTP on any of its addresses.
fn url_here(address: SocketAddr) -> String {
    format!("http://{}", address_here(address))
}

fn address_here(address: SocketAddr) -> SocketAddr {
    let here = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(here, address.port())
}

/// Describes the node that listens at `address`, for the addresses of apps.
fn site(settings: &config::Settings, reach: &Reach, address: SocketAddr) -> Site {
    let names = settings.http.names.0.iter().filter(|name| name.host.parse::<IpAddr>().is_err());
    let outer_port = settings.node.address.0.as_ref().and_then(|outer| outer.port);
    Site {
        local: address_here(address),
        outer_port: outer_port.unwrap_or(address.port()),
        is_on_network: reach.is_on_network(),
        has_own_certificate: !settings.http.certificate.as_os_str().is_empty(),
        names: reach.names.clone(),
        configured: names
            .map(|name| ConfiguredName { host: name.host.clone(), port: name.port })
            .collect(),
    }
}

/// Builds the realm options for the node in `dir`. `https` is its address for remote clients.
///
/// # Errors
/// If the node key cannot be read, or `invalid` if the settings would make the node unreachable.
pub(crate) fn realm_options(
    dir: &Path,
    settings: &config::Settings,
    https: Option<&str>,
) -> Result<Options> {
    let sandbox = &settings.sandbox;
    // If the `local` caller is missing, the node creates it during startup and publishes its key on the next start.
    let callers = Keystore::open(data_dir::callers(dir));
    let local = callers.and_then(|keys| keys.show(crate::callers::LOCAL)).ok();
    let worker = settings.worker.as_ref().map(|_| worker::key(dir)).transpose()?;
    let keys = [(labels::LOCAL, local), (labels::WORKER_KEY, worker.map(|key| key.public()))];
    let labels =
        labels::all(&settings.node.configured_labels(), &keys, https, settings.capsules.keep);
    let identity = Identity {
        key: data_dir::node_key(dir)?,
        listen: settings.peers.listen.0,
        address: settings.peer_address()?,
        labels: labels::with_disk_size(labels, settings.for_capsules(dir)?.size_bytes()),
    };
    Ok(Options {
        identity: Some(identity),
        queue_envelopes_max: settings.limits.queue_max,
        disk_low_water_bytes: settings.data.disk_low_water_bytes,
        log_flush_wait_us: settings.log.flush_wait_us,
        log_entries_keep: settings.log.keep_entries,
        log_bytes_keep: settings.log.keep_bytes,
        state_cache_bytes: settings.data.cache_bytes,
        state_flush_idle_ms: settings.data.flush_idle_ms,
        election_timeout: settings.timings.election(),
        handover_after: settings.timings.handover(),
        guest_instances_max: sandbox.instances_max,
        guest_backend: match sandbox.backend {
            config::Backend::Native => althing_realm::Backend::Native,
            config::Backend::Portable => althing_realm::Backend::Portable,
        },
        guest_pooling: sandbox.reservation != config::Reservation::OnDemand,
        guest_reservation: match sandbox.reservation {
            config::Reservation::Auto => Reservation::Auto,
            config::Reservation::Full => Reservation::Full,
            config::Reservation::Small | config::Reservation::OnDemand => Reservation::Small,
        },
        query_deadline_ms: sandbox.query_deadline_ms,
        explanation_json: Some(althing_realm_api::explanation_json),
        ..Options::new(data_dir::realm(dir))
    })
}

/// Raises the open file limit. Connections alone can exhaust the usual default of 1,024, and the log stops permanently
/// if it cannot open a segment.
pub fn allow_many_files() {
    use rustix::process::{Resource::Nofile, Rlimit, getrlimit, setrlimit};
    let Rlimit { maximum, .. } = getrlimit(Nofile);
    if let Err(error) = setrlimit(Nofile, Rlimit { current: maximum, maximum }) {
        tracing::warn!(%error, "cannot raise the limit of open files; raise it with `ulimit -n`");
    }
}
