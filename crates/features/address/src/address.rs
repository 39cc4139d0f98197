//! Watches the address directory and keeps this member's records up to date.

use crate::{
    Directory, HTTPS_LABEL, Silence, Standing,
    authority::Stored,
    certificates, mdns, operations,
    presence::{PRESENCES, Presence},
    probe::{self, Probed, Reachability, alone::Confirmation},
    standing::AppConflict,
};
use althing_context::{
    Duty, Feature, NodeContext, Problem, ProblemKinds, Problems, RunningNode, Transaction,
    note_error, records,
};
use althing_keys::Keyring;
use althing_operations::Operation;
use althing_protocol::{Kind, Result};
use althing_realm::{Freshness, blocking};
use futures::future::{BoxFuture, ok};
use std::{
    collections::BTreeSet,
    net::SocketAddr,
    path::Path,
    sync::{Arc, Weak},
    time::Duration,
};
use tokio::{
    sync::{Mutex, watch},
    time::{sleep, timeout},
};

/// Limits how often a busy realm's directory is read.
const READ_PAUSE: Duration = Duration::from_millis(500);
/// Delay before a failed write is retried.
const WRITE_PAUSE: Duration = Duration::from_secs(3);
/// How long a query waits for the address to settle after startup or a rename.
const SETTLE_WAIT: Duration = Duration::from_secs(5);

const TAKEN: &str = "address-taken";
const UNREACHABLE: &str = "address-unreachable";
/// Matches that problem on any member.
const ANY_UNREACHABLE: &str = "address-unreachable@*";
const UNREADABLE: &str = "address-unreadable";

/// Called with each new directory before it is published. May block.
pub type OnChange = Arc<dyn Fn(&Directory) + Send + Sync>;

/// The expiry of the certificates that this node serves. Times are in seconds since the Unix epoch.
pub trait Expiry: Send + Sync {
    /// Whether any of them has expired at `now_s`.
    fn has_expired(&self, now_s: u64) -> bool;

    /// Renews them now that another member has confirmed the time. Blocks.
    ///
    /// # Errors
    /// If they cannot be read or written.
    fn renew_at(&self, confirmed_s: u64) -> Result<()>;
}

/// Where clients find this node at one moment.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Location {
    /// The `HOST:PORT` to publish.
    pub address: String,
    /// This node's host names and IP addresses.
    pub hosts: Vec<String>,
}

/// This node's network listener settings.
pub struct Listener {
    /// Bind address for clients. May be `0.0.0.0`.
    pub address: SocketAddr,
    /// The port that clients use, if the node is behind published ports.
    pub outer_port: Option<u16>,
    /// Signalled when the network changes, and when the clock is set.
    pub location: watch::Receiver<Location>,
    /// The externally reachable S3 port.
    pub s3_port: Option<u16>,
    /// `HOST:PORT`, if the owner has given the node a public name or an outer address. Links prefer it to the mDNS name.
    pub given_address: Option<String>,
    /// Whether this node may respond to mDNS queries.
    pub may_announce: bool,
    /// Callback that renews the node's certificates. `None` if the owner supplied a certificate.
    pub certify: Option<OnChange>,
    /// Covers the owner's certificate too.
    pub expiry: Arc<dyn Expiry>,
}

/// Manages the realm's shared address on this node.
pub struct Address {
    pub(crate) node: NodeContext,
    pub(crate) keyring: Arc<Keyring>,
    /// `None` if the node only listens on loopback.
    pub(crate) listener: Option<Listener>,
    pub(crate) directory: watch::Sender<Arc<Directory>>,
    pub(crate) standing: watch::Sender<Standing>,
    /// The mDNS name that `standing` applies to.
    pub(crate) standing_for: watch::Sender<String>,
    pub(crate) probed: watch::Sender<Probed>,
    pub(crate) confirmation: Arc<Confirmation>,
    pub(crate) app_conflict: watch::Sender<Option<AppConflict>>,
    /// These enter the directory with the next refresh.
    apps: watch::Sender<BTreeSet<String>>,
    /// Serialises refreshes, so a stale directory cannot overwrite a newer one.
    reading: Mutex<()>,
}

impl Address {
    /// Creates the feature. It uses the default name until [`Self::refresh`] has run.
    pub fn new(
        node: NodeContext,
        keyring: &Arc<Keyring>,
        listener: Option<Listener>,
        data_dir: &Path,
    ) -> Arc<Self> {
        let standing =
            listener.as_ref().map_or(Standing::Silent(Silence::Loopback), |_| Standing::Listening);
        Arc::new(Self {
            node,
            keyring: Arc::clone(keyring),
            listener,
            directory: watch::Sender::default(),
            standing: watch::Sender::new(standing),
            standing_for: watch::Sender::default(),
            probed: watch::Sender::default(),
            confirmation: Confirmation::new(data_dir),
            app_conflict: watch::Sender::default(),
            apps: watch::Sender::default(),
            reading: Mutex::default(),
        })
    }

    /// Returns the cached directory. It only updates automatically on nodes that listen on the network.
    pub fn directory(&self) -> Arc<Directory> {
        Arc::clone(&self.directory.borrow())
    }

    /// Sets the apps that this node serves. It certifies their hosts first, and then answers for them by mDNS.
    pub fn set_apps(&self, apps: BTreeSet<String>) {
        self.apps.send_replace(apps);
    }

    /// Returns this node's mDNS responder status.
    pub fn standing(&self) -> Standing {
        self.standing.borrow().clone()
    }

    /// Returns whether other members reach this one at its current address for clients.
    pub fn reachability(&self) -> Reachability {
        let Probed { address, reachability } = self.probed.borrow().clone();
        match reachability {
            _ if self.own_address().as_ref() != Some(&address) => Reachability::Unknown,
            Reachability::Reachable if !self.is_certified() => Reachability::Unknown,
            verdict => verdict,
        }
    }

    /// Records that a client on another machine has signed in at `host`, the value of its `Host` header.
    pub fn note_arrival(&self, host: &str) {
        let Some(own) = self.own_address() else { return };
        let in_url = own.strip_suffix(":443").unwrap_or(&own);
        if host.eq_ignore_ascii_case(&own) || host.eq_ignore_ascii_case(in_url) {
            self.confirmation.note_arrival();
        }
    }

    /// Whether browsers have a name for this member that its certificate covers. The probe verifies only its key.
    fn is_certified(&self) -> bool {
        self.listener.as_ref().is_some_and(|listener| listener.certify.is_none())
            || self.directory().vouches_for(self.node.realm.me())
    }

    /// Returns this member's address for clients if browsers that trust the realm's CA would reject it.
    pub fn uncertified_address(&self) -> Option<String> {
        let directory = self.directory();
        let me = directory.members.iter().find(|member| member.id == self.node.realm.me())?;
        (!self.is_certified()).then(|| me.address.clone())
    }

    /// Also goes by the log's clock, because a board without a battery wakes up at the time it was switched off.
    pub(crate) fn has_expired_certificate(&self) -> bool {
        let lead = self.node.realm.clock_lead().ok().filter(|lead| lead.is_unexplained());
        let now_s = certificates::now_s() + lead.map_or(0, |lead| lead.us / 1_000_000);
        self.listener.as_ref().is_some_and(|listener| listener.expiry.has_expired(now_s))
    }

    /// After a long time off, the right time looks like a jump, which the node does not trust on its own.
    pub(crate) async fn renew_if_expired(&self) -> Result<()> {
        if let Some(listener) = &self.listener
            && listener.certify.is_some()
            && listener.expiry.has_expired(certificates::now_s())
            && let Some(now_us) = self.node.realm.confirmed_now_us().await
        {
            let expiry = Arc::clone(&listener.expiry);
            blocking(move || expiry.renew_at(now_us / 1_000_000)).await?;
        }
        Ok(())
    }

    pub(crate) fn is_unreachable(&self) -> bool {
        self.reachability() == Reachability::Unreachable
    }

    pub(crate) fn own_address(&self) -> Option<String> {
        Some(self.listener.as_ref()?.location.borrow().address.clone())
    }

    /// `https://HOST:PORT` for links and QR codes. None if no member listens on the network.
    pub fn url(&self) -> Option<String> {
        let own = self.listener.as_ref().and_then(|it| it.given_address.as_deref());
        Some(format!("https://{}", self.directory().address(own)?))
    }

    /// Reads the directory from this node's state.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub async fn refresh(&self) -> Result<Arc<Directory>> {
        let _reading = self.reading.lock().await;
        let apps = self.apps.borrow().clone();
        let keyring = Arc::clone(&self.keyring);
        let read = move |view: &_| Directory::read(&keyring, view, apps);
        let directory = Arc::new(self.node.read(Freshness::Local, read).await?);
        if directory != self.directory() {
            if let Some(certify) = self.listener.as_ref().and_then(|it| it.certify.clone()) {
                let directory = Arc::clone(&directory);
                let work = move || {
                    certify(&directory);
                    Ok(())
                };
                blocking(work).await?;
            }
            self.directory.send_replace(Arc::clone(&directory));
        }
        Ok(directory)
    }

    /// Like [`Self::refresh`], but first waits briefly for the node to claim its mDNS name and create the CA, so that
    /// links generated right after startup include both.
    ///
    /// # Errors
    /// If the state cannot be read.
    pub async fn settled(&self) -> Result<Arc<Directory>> {
        self.refresh().await?;
        let mut directory = self.directory.subscribe();
        let mut standing = self.standing.subscribe();
        let settle = async {
            while !self.is_settled() {
                tokio::select! {
                    _ = directory.changed() => {}
                    _ = standing.changed() => {}
                }
            }
        };
        let _ = timeout(SETTLE_WAIT, settle).await;
        Ok(self.directory())
    }

    fn is_settled(&self) -> bool {
        if self.listener.is_none() || self.node.realm.observes() {
            return true;
        }
        let directory = self.directory();
        // A member publishes its address only after it has started.
        !matches!(self.standing(), Standing::Listening | Standing::Silent(Silence::NoMember))
            && directory.members.iter().any(|member| member.id == self.node.realm.me())
            && *self.standing_for.borrow() == directory.names.local
            && self.unwritten_presence(&directory).is_none()
            && !self.lacks_authority(&directory)
    }

    async fn follow(&self) {
        let mut applied = self.node.realm.applied();
        let mut apps = self.apps.subscribe();
        loop {
            if let Err(error) = self.refresh().await {
                note_error(&error);
            }
            sleep(READ_PAUSE).await;
            let changed = tokio::select! {
                changed = applied.changed() => changed,
                changed = apps.changed() => changed,
            };
            if changed.is_err() {
                return;
            }
        }
    }

    /// Writes this member's address, its presence record and the realm CA whenever they are missing from the directory.
    async fn keep_records(&self, mut location: watch::Receiver<Location>) {
        let mut directory = self.directory.subscribe();
        let mut standing = self.standing.subscribe();
        loop {
            self.node.realm.set_label(HTTPS_LABEL, self.own_address());
            match self.write_records().await {
                Ok(()) => tokio::select! {
                    Ok(()) = location.changed() => {}
                    _ = directory.changed() => {}
                    _ = standing.changed() => {}
                },
                // Another member created the CA first.
                Err(error) if error.kind == Kind::Conflict => sleep(READ_PAUSE).await,
                Err(error) => {
                    note_error(&error);
                    sleep(WRITE_PAUSE).await;
                }
            }
        }
    }

    async fn write_records(&self) -> Result<()> {
        let directory = self.refresh().await?;
        let presence = self.unwritten_presence(&directory);
        let me = self.node.realm.me();
        if let Some(presence) = &presence {
            let change =
                Transaction::default().put(&format!("{PRESENCES}{me}"), records::encode(presence)?);
            self.node.commit(change).await?;
        } else if !self.lacks_authority(&directory) {
            return Ok(());
        }
        // Catch up first, or a lagging node would create a CA for outdated names.
        self.node.realm.view(Freshness::Linearizable).await?;
        let directory = self.refresh().await?;
        if self.lacks_authority(&directory) {
            let names = directory.names.clone();
            let keyring = Arc::clone(&self.keyring);
            let read = move |view: &_| Stored::read(&keyring, view, &names);
            let stored = self.node.read(Freshness::Local, read).await?;
            if let Some(change) = stored.completion(&self.keyring, &directory.names).await? {
                self.node.commit(change).await?;
                self.node.realm.view(Freshness::Linearizable).await?;
                self.refresh().await?;
            }
        }
        Ok(())
    }

    /// Returns this member's presence record if the stored one is out of date.
    fn unwritten_presence(&self, directory: &Directory) -> Option<Presence> {
        let Listener { address, outer_port, location, s3_port, .. } = self.listener.as_ref()?;
        let me = directory.members.iter().find(|member| member.id == self.node.realm.me())?;
        let answers = match self.standing() {
            Standing::Listening => me.answers(),
            Standing::Answers { .. } => true,
            Standing::Silent(_) => false,
        };
        let presence = Presence {
            hosts: location.borrow().hosts.clone(),
            port: outer_port.unwrap_or(address.port()),
            s3_port: *s3_port,
            answers,
        };
        Some(presence).filter(|presence| me.presence.as_ref() != Some(presence))
    }

    /// Whether this node should create or renew the realm CA.
    fn lacks_authority(&self, directory: &Directory) -> bool {
        let Directory { names, authority, has_unreadable_names, .. } = directory;
        self.listener.as_ref().is_some_and(|listener| listener.certify.is_some())
            && certificates::is_clock_set()
            && !has_unreadable_names
            && !authority.as_ref().is_some_and(|authority| authority.fits(names))
            && (authority.is_none() || !self.is_clock_far_behind())
    }

    /// Whether this machine's clock is so far behind the log's that a good CA may look not yet valid.
    fn is_clock_far_behind(&self) -> bool {
        let Ok(lead) = self.node.realm.clock_lead() else { return true };
        lead.is_unexplained() && lead.us / 1_000_000 > certificates::BACKDATED_S
    }
}

impl Feature for Address {
    fn name(&self) -> &'static str {
        "address"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        operations::all(&self)
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.realm.offer_service(probe::TOPIC, Arc::<Self>::downgrade(&self));
        let Some(listener) = &self.listener else { return };
        let location = listener.location.clone();
        self.node.spawn("directory", &self, async |this| this.follow().await);
        self.node.spawn("mDNS", &self, async |this| mdns::run(&this).await);
        if !self.node.realm.observes() {
            self.node.spawn("authority", &self, move |this| {
                let location = location.clone();
                async move { this.keep_records(location).await }
            });
            self.node.spawn("reachability", &self, async |this| probe::run(&this).await);
            if listener.outer_port.is_some() {
                self.node.spawn("outer address", &self, probe::alone::run);
            }
        }
    }

    fn problem_kinds(&self) -> ProblemKinds {
        ProblemKinds {
            ids: &[TAKEN, ANY_UNREACHABLE, UNREADABLE],
            are_found_late: true,
            ..ProblemKinds::default()
        }
    }

    fn problems(&self, _: u64) -> BoxFuture<'_, Result<Problems>> {
        let directory = self.directory();
        let taken = self.standing().rival().map(|rival| {
            Problem::new(
                TAKEN,
                format!("Another machine is also called {}", directory.names.local),
                format!("{rival} answers for that name, and is not in this realm. Phones may end up there."),
                "If one of the two started without its disk or from an old image, stop that node and put its data back. \
                 Otherwise give one of them another name. Links and bookmarks with the old name then stop working.",
            )
            .command("althing address set NAME")
        });
        let taken = taken.or_else(|| self.app_conflict.borrow().as_ref().map(app_name_taken));
        let unreadable = (directory.has_unreadable_names)
            .then(|| Problem::unreadable(UNREADABLE, "The address of the realm"));
        let mut problems = Problems {
            present: taken.into_iter().chain(unreadable).collect(),
            pending: Vec::new(),
        };
        if let Some(address) = self.own_address() {
            match (self.reachability(), self.confirmation.verdict()) {
                (Reachability::Unreachable, _) => problems.present.push(unreachable(&address)),
                (Reachability::Reachable, _) | (_, Reachability::Reachable) => {}
                (_, Reachability::Unreachable) => problems.present.push(unconfirmed(&address)),
                _ => problems.pending.push(format!("{UNREACHABLE}@{}", self.node.realm.me())),
            }
        }
        Box::pin(ok(problems))
    }

    fn duties(&self) -> BoxFuture<'_, Result<Vec<Duty>>> {
        let loss = format!("nothing answers for the name {}", self.directory().names.local);
        let answers = matches!(self.standing(), Standing::Answers { .. });
        let name = (answers && !self.is_unreachable()).then(|| Duty::new("name", loss));
        let s3_port = self.listener.as_ref().and_then(|listener| listener.s3_port);
        let s3 = s3_port.map(|_| Duty::new("s3", "other machines cannot use S3"));
        Box::pin(ok(name.into_iter().chain(s3).collect()))
    }
}

fn app_name_taken(AppConflict { host, rival }: &AppConflict) -> Problem {
    Problem::new(
        TAKEN,
        format!("Another machine is also called {host}"),
        format!(
            "{rival} answers for that name, and is not in this realm. The app's visitors may end up there."
        ),
        "Rename that machine. Or give the realm another name, which changes the addresses of the page and of all apps.",
    )
}

fn unreachable(address: &str) -> Problem {
    Problem::new(
        UNREACHABLE,
        "The address for phones does not work",
        format!("The other members tried https://{address}, and did not reach that machine's node."),
        "Open the port in its firewall. If the address is wrong, correct node.address (ALTHING_NODE_ADDRESS) there if \
         the node is behind published ports, or else the first entry of http.names. If it need not serve phones, set \
         http.listen to 127.0.0.1:3000.",
    )
    .command("althing address")
}

fn unconfirmed(address: &str) -> Problem {
    Problem::new(
        UNREACHABLE,
        "The address for phones could not be confirmed",
        format!("This node does not reach itself at https://{address}, and nobody has signed in there."),
        "If the address is right, sign in there from another device, which ends this notice. Otherwise correct \
         node.address (ALTHING_NODE_ADDRESS), and check that the port is published.",
    )
    .command("althing address")
}
