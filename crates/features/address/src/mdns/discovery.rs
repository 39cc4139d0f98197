//! Finds members whose addresses have changed, as after a new router.
//!
//! Each member answers for a name derived from its key, and asks for the members that it misses. This needs no leader,
//! and is independent of the realm's name. Anybody can answer, so the realm verifies each address before using it.

use super::link::{self, Link, PORT};
use super::packet::{Heard, Subject};
use super::socket::{Received, Sockets};
use super::turns::{Reply, Turns};
use super::{POLL_INTERVAL, RETRY_PAUSE};
use althing_context::{Feature, NodeContext, RunningNode, note_error};
use althing_operations::Operation;
use althing_protocol::{Error, PublicKey};
use althing_realm::Realm;
use futures::{FutureExt, StreamExt, future::BoxFuture, stream::FuturesUnordered};
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Weak};
use std::{io, time::Duration};
use tokio::time::{Instant, sleep, sleep_until};

/// The pause between queries doubles up to this limit, since a member may be off for weeks.
const QUERY_PAUSE_MAX: Duration = Duration::from_secs(60);
/// Limits on the addresses being verified at once. One host must not crowd out the others.
const CHECKS_MAX: usize = 32;
const CHECKS_PER_SENDER_MAX: usize = 4;

/// Lets the members of a realm find each other on the local network.
pub struct Discovery {
    node: NodeContext,
}

impl Discovery {
    /// Creates the feature.
    pub fn new(node: NodeContext) -> Arc<Self> {
        Arc::new(Self { node })
    }
}

impl Feature for Discovery {
    fn name(&self) -> &'static str {
        "member discovery"
    }

    fn operations(self: Arc<Self>) -> Vec<Operation> {
        Vec::new()
    }

    fn start(self: Arc<Self>, _: Weak<dyn RunningNode>) {
        self.node.spawn("mDNS", &self, |this| run(this.node.clone()));
    }
}

/// Where this node listens for other nodes.
#[derive(PartialEq)]
struct Plan {
    port: u16,
    links: Vec<Link>,
}

impl Plan {
    fn of(realm: &Realm) -> Option<Self> {
        let bound = realm.peer_listener()?;
        let mut links = link::links(bound.ip()).ok()?;
        links.retain(Link::is_native);
        Some(Self { port: bound.port(), links })
    }
}

async fn run(node: NodeContext) {
    loop {
        let Some(plan) = Plan::of(&node.realm) else {
            node.realm.pause(POLL_INTERVAL).await;
            continue;
        };
        let search = async { Search::new(&node, &plan)?.run().await };
        if let Err(error) = search.await {
            note_error(&Error::unavailable(format!(
                "UDP port {PORT}: {error}; if most voters move at once, use `althing up --meet`"
            )));
            sleep(RETRY_PAUSE).await;
        }
    }
}

struct Search<'a> {
    realm: &'a Realm,
    plan: &'a Plan,
    own: Subject,
    sockets: Sockets<'a>,
    turns: Turns,
    missing: Vec<PublicKey>,
    next_query: Instant,
    query_pause: Duration,
    checks: Checks<'a>,
}

impl<'a> Search<'a> {
    fn new(node: &'a NodeContext, plan: &'a Plan) -> io::Result<Self> {
        Ok(Self {
            realm: &node.realm,
            plan,
            own: Subject::of_member(&node.key.public(), &node.realm.id()),
            sockets: Sockets::open(&plan.links)?,
            turns: Turns::new(plan.links.len()),
            missing: Vec::new(),
            next_query: Instant::now(),
            query_pause: POLL_INTERVAL,
            checks: Checks::default(),
        })
    }

    /// Asks and answers until the plan is outdated.
    async fn run(mut self) -> io::Result<()> {
        while Plan::of(self.realm).as_ref() == Some(self.plan) {
            self.ask().await?;
            let next_poll = Instant::now() + POLL_INTERVAL;
            while Instant::now() < next_poll {
                tokio::select! {
                    () = sleep_until(self.turns.next().unwrap_or(next_poll)) => {}
                    Some(()) = self.checks.finish_one() => {}
                    received = self.sockets.receive() => self.handle_packet(received?),
                }
                self.answer().await?;
            }
        }
        Ok(())
    }

    async fn ask(&mut self) -> io::Result<()> {
        let missing = self.realm.missing_members();
        if missing != self.missing {
            self.missing = missing;
            self.query_pause = POLL_INTERVAL;
        } else if Instant::now() < self.next_query {
            return Ok(());
        }
        self.next_query = Instant::now() + self.query_pause;
        self.query_pause = QUERY_PAUSE_MAX.min(2 * self.query_pause);
        for key in &self.missing {
            let question = Subject::of_member(key, &self.realm.id()).question()?;
            for link in &self.plan.links {
                self.sockets.send(link, &question, link.group).await;
            }
        }
        Ok(())
    }

    async fn answer(&mut self) -> io::Result<()> {
        while let Some((link, _)) = self.turns.take_due(Instant::now()) {
            let link = &self.plan.links[link];
            let answer = self.own.member_answer(SocketAddr::new(link.address(), self.plan.port))?;
            self.sockets.send(link, &answer, link.group).await;
        }
        Ok(())
    }

    fn handle_packet(&mut self, Received { link, sender, bytes }: Received) {
        if let Some(Heard::Question(_)) = self.own.read(&bytes) {
            self.turns.plan(link, Reply::ToAll, 0, Instant::now());
        }
        for key in &self.missing {
            let heard = Subject::of_member(key, &self.realm.id()).read(&bytes);
            // An answer must not make this node connect to loopback or to another network.
            if let Some(Heard::Answer { address, port: Some(port), .. }) = heard
                && self.plan.links[link].has(address)
            {
                let address = SocketAddr::new(address, port).to_string();
                self.checks.start(sender.ip(), self.realm.try_member_at(*key, address).boxed());
            }
        }
    }
}

/// The answers that are being verified.
#[derive(Default)]
struct Checks<'a> {
    /// Each check yields the sender of its answer.
    running: FuturesUnordered<BoxFuture<'a, IpAddr>>,
    senders: Vec<IpAddr>,
}

impl<'a> Checks<'a> {
    /// Starts `check`, unless a limit is reached.
    fn start(&mut self, sender: IpAddr, check: BoxFuture<'a, bool>) {
        let of_sender = self.senders.iter().filter(|other| **other == sender).count();
        if self.senders.len() < CHECKS_MAX && of_sender < CHECKS_PER_SENDER_MAX {
            self.senders.push(sender);
            self.running.push(check.map(move |_| sender).boxed());
        }
    }

    /// Drives the checks until one ends. Returns `None` if there are none. Cancel safe.
    async fn finish_one(&mut self) -> Option<()> {
        let sender = self.running.next().await?;
        let place = self.senders.iter().position(|other| *other == sender)?;
        self.senders.swap_remove(place);
        Some(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::{pending, ready};

    #[test]
    fn checks_are_limited_per_sender_and_in_total() {
        let host = |last: u8| IpAddr::from([10, 0, 0, last]);
        let mut checks = Checks::default();
        (0..100).for_each(|_| checks.start(host(1), pending().boxed()));
        checks.start(host(2), ready(true).boxed());
        assert_eq!(checks.finish_one().now_or_never(), Some(Some(())));
        assert_eq!(checks.senders, [host(1); CHECKS_PER_SENDER_MAX]);
        (0..100).for_each(|last| checks.start(host(last), pending().boxed()));
        assert_eq!(checks.running.len(), CHECKS_MAX);
    }
}
