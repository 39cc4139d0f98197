//! Multicast DNS (RFC 6762) responder for the names of the realm and its apps.
//!
//! Members respond with staggered delays, and each suppresses its response if another has already sent one. This gives
//! failover without failure detection. It also resolves the name to one member at a time, which matters because a
//! partial upload exists on only one node.
//!
//! ```text
//!   link.rs       the networks of this machine
//!   socket.rs     the shared port, over IPv4 and IPv6
//!   packet.rs     questions and answers about one name
//!   entries.rs    the names to answer for
//!   claim.rs      whether the name is ours
//!   turns.rs      when to answer
//!   discovery.rs  finds members that have moved
//! ```

mod claim;
mod discovery;
mod entries;
mod link;
mod packet;
mod socket;
mod turns;

pub use discovery::Discovery;

use crate::{Address, Directory, Listener, Silence, Standing};
use althing_realm::blocking_with;
use claim::Query;
use entries::{Entries, Entry};
use link::{Link, PORT};
use packet::{Heard, Mark};
use socket::{Received, Sockets};
use std::net::{IpAddr, SocketAddr};
use std::{convert::Infallible, io, time::Duration};
use tokio::time::{Instant, sleep, sleep_until};
use turns::Reply;

/// Interval for polling this machine's networks.
const POLL_INTERVAL: Duration = Duration::from_secs(3);
/// Delay before the sockets are reopened after a failure.
const RETRY_PAUSE: Duration = Duration::from_secs(10);
/// How long the realm's health is cached.
const HEALTH_TTL: Duration = Duration::from_secs(1);

/// The name to advertise and the interfaces to use.
#[derive(PartialEq)]
struct Plan {
    name: String,
    links: Result<Vec<Link>, Silence>,
}

impl Plan {
    fn of(address: &Address, listener: &Listener) -> Self {
        let directory = address.directory();
        let links = match obstacle(address.node.realm.me(), listener, &directory) {
            Some(silence) => Err(silence),
            None => link::links(listener.address.ip()).map_err(Silence::NoMulticast),
        };
        Self { name: directory.names.local.clone(), links }
    }
}

fn obstacle(me: u64, listener: &Listener, directory: &Directory) -> Option<Silence> {
    if listener.outer_port.is_some() {
        Some(Silence::Forwarded)
    } else if !listener.may_announce {
        Some(Silence::SwitchedOff)
    } else if listener.certify.is_none() {
        Some(Silence::OwnCertificate)
    } else if directory.members.iter().all(|member| member.id != me) {
        Some(Silence::NoMember)
    } else {
        let realm = directory.port().filter(|port| *port != listener.address.port())?;
        Some(Silence::OtherPort { realm })
    }
}

/// Runs the responder until cancelled, restarting it whenever the name or interfaces change.
pub(crate) async fn run(address: &Address) {
    let Some(listener) = &address.listener else { return };
    let mut directory = address.directory.subscribe();
    loop {
        let plan = Plan::of(address, listener);
        let outdated = async {
            while Plan::of(address, listener) == plan {
                let _ = tokio::time::timeout(POLL_INTERVAL, directory.changed()).await;
            }
        };
        tokio::select! {
            () = outdated => {}
            () = run_responder(address, &plan) => {}
        }
    }
}

/// Runs the responder for one plan. On failure, returns after the retry delay.
async fn run_responder(address: &Address, Plan { name, links }: &Plan) {
    address.standing.send_replace(Standing::Listening);
    address.standing_for.send_replace(name.clone());
    address.app_conflict.send_replace(None);
    let links = match links {
        Ok(links) => links,
        Err(silence) => {
            address.standing.send_replace(Standing::Silent(silence.clone()));
            return std::future::pending().await;
        }
    };
    let Err(error) = async { Responder::new(address, links)?.run(name).await }.await;
    let why = format!("UDP port {PORT} cannot be used: {error}");
    address.standing.send_replace(Standing::Silent(Silence::NoMulticast(why)));
    sleep(RETRY_PAUSE).await;
}

/// Whether this member could serve a client that resolves the name to it.
#[derive(Clone, Copy)]
enum Health {
    Ready,
    /// No leader. The web page can still report that, which is better than an unresolvable name.
    Waiting,
    Stopped,
}

struct Responder<'a> {
    address: &'a Address,
    links: &'a [Link],
    sockets: Sockets<'a>,
    health: Option<(Health, Instant)>,
}

impl<'a> Responder<'a> {
    fn new(address: &'a Address, links: &'a [Link]) -> io::Result<Self> {
        Ok(Self { address, links, sockets: Sockets::open(links)?, health: None })
    }

    async fn run(mut self, name: &str) -> io::Result<Infallible> {
        let mut entries = Entries::new(name, self.address.node.realm.id(), self.links.len());
        let mut directory = self.address.directory.subscribe();
        loop {
            for entry in entries.all() {
                self.do_due_work(entry).await?;
            }
            let standing = entries.realm.claim.standing();
            if standing != self.address.standing() {
                tracing::info!(name, ?standing, "the realm's name");
                self.address.standing.send_replace(standing);
                entries.follow(&self.address.directory());
            }
            self.address.app_conflict.send_replace(entries.app_conflict());
            tokio::select! {
                () = sleep_until(entries.next_due()) => {}
                Ok(()) = directory.changed() => entries.follow(&self.address.directory()),
                received = self.sockets.receive() => self.handle_packet(&mut entries, received?).await,
            }
        }
    }

    async fn do_due_work(&self, entry: &mut Entry) -> io::Result<()> {
        let now = Instant::now();
        if let Some(query) = entry.claim.advance(now) {
            for link in self.links {
                let bytes = match query {
                    Query::Probe => entry.subject.probe(link.address())?,
                    Query::Question => entry.subject.question()?,
                };
                self.sockets.send(link, &bytes, link.group).await;
            }
        }
        while let Some((link, reply)) = entry.turns.take_due(now) {
            let link = &self.links[link];
            let (answer, to) = match reply {
                Reply::ToAll => (entry.subject.answer(link.address())?, link.group),
                Reply::ToOne(asker, question) => {
                    (entry.subject.direct_answer(link.address(), &question)?, asker)
                }
            };
            self.sockets.send(link, &answer, to).await;
        }
        Ok(())
    }

    async fn handle_packet(&mut self, entries: &mut Entries, received: Received) {
        let Received { link, sender, bytes } = received;
        if !entries.all().any(|entry| entry.subject.is_mentioned_in(&bytes)) {
            return;
        }
        let Some(packet) = packet::parse(&bytes) else { return };
        for entry in entries.all() {
            let Some(heard) = entry.subject.find_in(&packet) else { continue };
            self.handle(entry, heard, link, sender).await;
            // A legacy resolver reads one response, and more would amplify a query with a forged sender.
            if sender.port() != PORT {
                break;
            }
        }
    }

    async fn handle(&mut self, entry: &mut Entry, heard: Heard, link: usize, sender: SocketAddr) {
        let now = Instant::now();
        let is_from_responder = sender.port() == PORT;
        // A firewall may block IPv4 alone, and many resolvers use nothing else.
        if self.links[link].is_native() {
            entry.claim.note_packet();
        }
        match heard {
            // Any member's address counts, or the next in turn would take the first one's silence for a failure.
            Heard::Question(asked) if asked.known.is_some_and(|it| self.is_member(it)) => {}
            Heard::Question(asked) => {
                let Some(turn) = self.turn(entry, now).await else { return };
                let reply =
                    if is_from_responder { Reply::ToAll } else { Reply::ToOne(sender, asked) };
                entry.turns.plan(link, reply, turn, now);
            }
            _ if !is_from_responder => {}
            Heard::Probe(proposed) => match self.turn(entry, now).await {
                Some(turn) => entry.turns.defend(link, turn, now),
                None if proposed > self.links[link].address() => entry.claim.defer(now),
                None => {}
            },
            Heard::Answer { mark, address, .. } => {
                self.handle_answer(entry, link, mark, address, now)
            }
        }
    }

    fn handle_answer(
        &self,
        entry: &mut Entry,
        link: usize,
        mark: Mark,
        address: IpAddr,
        now: Instant,
    ) {
        let is_own = self.links.iter().any(|link| link.address() == address);
        let is_from_realm = match mark {
            // If another host responds for a single-member realm, it is a clone: an old disk image or a second restore.
            Mark::Ours => is_own || !self.is_sole_member(),
            // An mDNS reflector may strip the TXT record that identifies the realm.
            Mark::Missing => self.is_member(address),
            Mark::OtherRealm => false,
        };
        if !is_from_realm {
            entry.claim.note_rival(address, now);
            return;
        }
        entry.claim.note_member();
        // The other member may lack IPv6. A resolver that asks in both groups must still get only one address.
        for (index, other) in self.links.iter().enumerate() {
            if index == link || (!is_own && other.has(address)) {
                entry.turns.note_answer(index, now);
            }
        }
    }

    fn is_member(&self, address: IpAddr) -> bool {
        let directory = self.address.directory();
        let address = address.to_string();
        directory.members.iter().flat_map(|member| member.hosts()).any(|host| *host == address)
    }

    fn is_sole_member(&self) -> bool {
        self.address.node.realm.standing().is_ok_and(|it| it.leads && it.members.all().len() == 1)
    }

    /// Returns the number of members that may respond before this one, or `None` if it must not respond.
    async fn turn(&mut self, entry: &Entry, now: Instant) -> Option<usize> {
        let directory = entry.claim.is_held().then(|| self.address.directory())?;
        let rank = directory.rank(self.address.node.realm.me());
        match self.health(now).await {
            Health::Ready | Health::Waiting if self.address.is_unreachable() => {
                Some(2 * directory.members.len() + rank)
            }
            Health::Ready => Some(rank),
            Health::Waiting => Some(directory.members.len() + rank),
            Health::Stopped => None,
        }
    }

    async fn health(&mut self, now: Instant) -> Health {
        if let Some((health, _)) = self.health.filter(|(_, at)| now < *at + HEALTH_TTL) {
            return health;
        }
        let health = blocking_with(&self.address.node.realm, |realm| {
            Ok(match realm.stopped().or_else(|| realm.refusal()) {
                Some(_) => Health::Stopped,
                None if realm.status()?.leader.is_some() => Health::Ready,
                None => Health::Waiting,
            })
        });
        self.health.insert((health.await.unwrap_or(Health::Stopped), now)).0
    }
}
