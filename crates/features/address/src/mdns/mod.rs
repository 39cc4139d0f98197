//! IPv4 multicast DNS (RFC 6762) responder for the realm's name.
//!
//! Members respond with staggered delays, and each suppresses its response if another has already sent one. This gives
//! failover without failure detection. It also resolves the name to one member at a time, which matters because a
//! partial upload exists on only one node.
//!
//! ```text
//!   socket.rs   the shared port, and the networks of this machine
//!   packet.rs   questions and answers about one name
//!   claim.rs    whether the name is ours
//!   turns.rs    when to answer
//! ```

mod claim;
mod packet;
mod socket;
mod turns;

use crate::{Address, Directory, Listener, Silence, Standing};
use althing_realm::blocking_with;
use claim::Claim;
use packet::{Heard, Mark, Subject};
use socket::{Link, Socket};
use std::{convert::Infallible, io, net::SocketAddrV4, time::Duration};
use tokio::time::{Instant, sleep, sleep_until};
use turns::{Reply, Turns};

/// Interval for polling this machine's networks, and for retrying after a failure.
const POLL_INTERVAL: Duration = Duration::from_secs(10);
/// Maximum mDNS packet size.
const PACKET_BYTES_MAX: usize = 9_000;
/// The responder sleeps for [`REST`] after this many packets. During a flood, the kernel drops the rest.
const BURST: u32 = 100;
const REST: Duration = Duration::from_millis(100);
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
            None => socket::links(listener.address.ip()).map_err(Silence::NoMulticast),
        };
        Self { name: directory.names.local.clone(), links }
    }
}

fn obstacle(me: u64, listener: &Listener, directory: &Directory) -> Option<Silence> {
    if !listener.may_announce {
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
    let links = match links {
        Ok(links) => links,
        Err(silence) => {
            address.standing.send_replace(Standing::Silent(silence.clone()));
            return std::future::pending().await;
        }
    };
    let Err(error) = async { Responder::new(address, name, links)?.run().await }.await;
    let why = format!("UDP port {} cannot be used: {error}", socket::GROUP.port());
    address.standing.send_replace(Standing::Silent(Silence::NoMulticast(why)));
    sleep(POLL_INTERVAL).await;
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
    subject: Subject,
    links: &'a [Link],
    socket: Socket,
    claim: Claim,
    turns: Turns,
    health: Option<(Health, Instant)>,
}

impl<'a> Responder<'a> {
    fn new(address: &'a Address, name: &str, links: &'a [Link]) -> io::Result<Self> {
        Ok(Self {
            address,
            subject: Subject::new(name, &address.node.realm.id()),
            links,
            socket: Socket::open(links)?,
            claim: Claim::new(Instant::now()),
            turns: Turns::new(links.len()),
            health: None,
        })
    }

    async fn run(mut self) -> io::Result<Infallible> {
        let mut bytes = vec![0; PACKET_BYTES_MAX];
        loop {
            let rest_ends = Instant::now() + REST;
            for _ in 0..BURST {
                self.do_due_work().await?;
                let next = self.claim.next().min(self.turns.next().unwrap_or(self.claim.next()));
                tokio::select! {
                    () = sleep_until(next) => {}
                    received = self.socket.receive(&mut bytes) => {
                        let (count, sender) = received?;
                        self.handle_packet(&bytes[..count], sender).await;
                    }
                }
            }
            sleep_until(rest_ends).await;
        }
    }

    async fn do_due_work(&mut self) -> io::Result<()> {
        let now = Instant::now();
        if self.claim.advance(now) {
            for link in self.links {
                self.send(link, &self.subject.question()?, socket::GROUP).await;
            }
        }
        let standing = self.claim.standing();
        if standing != self.address.standing() {
            tracing::info!(name = self.subject.name(), ?standing, "the realm's name");
            self.address.standing.send_replace(standing);
        }
        while let Some((link, reply)) = self.turns.take_due(now) {
            let link = &self.links[link];
            let (answer, to) = match reply {
                Reply::ToAll => (self.subject.answer(link.address)?, socket::GROUP),
                Reply::ToOne(asker, question) => {
                    (self.subject.direct_answer(link.address, question)?, asker)
                }
            };
            self.send(link, &answer, to).await;
        }
        Ok(())
    }

    /// Sends a packet. Errors are only logged, so one failed interface does not affect the others.
    async fn send(&self, link: &Link, bytes: &[u8], to: SocketAddrV4) {
        if let Err(error) = self.socket.send(link, bytes, to).await {
            tracing::debug!(%error, from = %link.address, "cannot send by mDNS");
        }
    }

    async fn handle_packet(&mut self, bytes: &[u8], sender: SocketAddrV4) {
        let Some(link) = self.links.iter().position(|link| link.has(*sender.ip())) else { return };
        let Some(heard) = self.subject.read(bytes) else { return };
        let now = Instant::now();
        let is_from_responder = sender.port() == socket::GROUP.port();
        self.claim.note_packet();
        match heard {
            Heard::Question(question) => {
                let Some(turn) = self.turn(now).await else { return };
                let reply =
                    if is_from_responder { Reply::ToAll } else { Reply::ToOne(sender, question) };
                self.turns.plan(link, reply, turn, now);
            }
            Heard::Answer { .. } if !is_from_responder => {}
            Heard::Answer { mark, address } => {
                // An mDNS reflector may strip the TXT record that identifies the realm.
                let directory = self.address.directory();
                let hosts = || directory.members.iter().flat_map(|member| member.hosts());
                let is_member =
                    address.is_some_and(|it| hosts().any(|host| *host == it.to_string()));
                // If another host responds for a single-member realm, it is a clone: an old disk image or a second
                // restore.
                let is_twin = self.links.iter().all(|link| Some(link.address) != address)
                    && self
                        .address
                        .node
                        .realm
                        .standing()
                        .is_ok_and(|it| it.leads && it.members.all().len() == 1);
                if (mark == Mark::Ours && !is_twin) || (mark == Mark::Missing && is_member) {
                    self.claim.note_member();
                    self.turns.note_answer(link, now);
                } else {
                    self.claim.note_rival(address.unwrap_or(*sender.ip()), now);
                }
            }
        }
    }

    /// Returns the number of members that may respond before this one, or `None` if it must not respond.
    async fn turn(&mut self, now: Instant) -> Option<usize> {
        let directory = self.claim.is_held().then(|| self.address.directory())?;
        let rank = directory.rank(self.address.node.realm.me());
        match self.health(now).await {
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
