//! The lease holder's send and receive loops for one connection.

use crate::{
    Trouble,
    connection::{self, Link, Login, Message, Receiver, Sender},
    devices::{self, Announcements, follow::Follower},
    discovery::{OFFLINE, ONLINE, Topics},
    holder::Holder,
    outbox::{Outbox, SERIES_MAX},
    probe::Probe,
    settings::Settings,
    subscriptions::{Subscriptions, Wanted},
};
use parking_lot::Mutex;
use rumqttc::{Publish, QoS};
use std::{
    collections::BTreeSet,
    convert::Infallible,
    mem,
    sync::atomic::Ordering,
    time::{Duration, Instant},
};
use tokio::time::sleep;

/// Interval between publishing rounds.
const ROUND: Duration = Duration::from_millis(500);
/// Maximum number of leftover subscriptions removed per round.
const STRAYS_MAX: usize = 64;

/// State passed from the receive loop to the send loop.
#[derive(Default)]
struct Heard {
    /// Whether to republish everything, because Home Assistant started or a previous holder's last will arrived late.
    wants_all: bool,
    /// Series whose configs the broker had already retained.
    announced: BTreeSet<String>,
    /// Topics that are still subscribed although their inputs were removed.
    strays: BTreeSet<String>,
}

struct Session<'a> {
    holder: &'a Holder<'a>,
    topics: Topics,
    heard: Mutex<Heard>,
    probe: Mutex<Probe>,
    announcements: Mutex<Announcements>,
}

/// Connects and runs until the connection fails. Calls `well` after each round with any remaining problem.
pub(crate) async fn run(
    holder: &Holder<'_>,
    well: impl Fn(Option<Trouble>),
) -> Result<Infallible, Trouble> {
    let Holder { mqtt, settings, inbox, .. } = holder;
    let Settings { broker, session: id, .. } = settings.borrow().clone();
    let topics = Topics::new(&mqtt.node.realm.id(), &broker);
    // All lease holders share one client id, so the broker disconnects a hung predecessor.
    let open = || {
        let will = Message { topic: topics.status(), payload: OFFLINE.into() };
        connection::open(mqtt, &broker, &topics.id, Login::Lasting { will })
    };
    let mut link = open().await?;
    if link.is_resumed && !inbox.continues(&id) {
        drop(link);
        connection::end_session(mqtt, &broker, &topics.id).await?;
        link = open().await?;
    }
    let Link { sender, mut receiver, is_resumed } = link;
    let _connected = inbox.connect(id.clone(), is_resumed);

    let session = Session {
        holder,
        topics,
        heard: Mutex::default(),
        probe: Mutex::new(Probe::new(is_resumed)),
        announcements: Mutex::default(),
    };
    let sending = async {
        // Commit the session before subscribing, or the next holder would discard it along with its queued messages.
        inbox.until_session_recorded(&id).await;
        session.send(&sender, well).await
    };
    let ended = tokio::select! {
        // Poll the receiver first, because its error has the cause of a connection failure.
        biased;
        ended = session.receive(&mut receiver) => ended,
        ended = session.acknowledge(&sender) => ended,
        ended = sending => ended,
        ended = session.follow_devices(&sender) => ended,
    };
    if receiver.is_stuck() {
        inbox.abandon_session();
    }
    ended
}

impl Session<'_> {
    async fn receive(&self, receiver: &mut Receiver) -> Result<Infallible, Trouble> {
        let birth = self.topics.birth();
        let status = self.topics.status();
        loop {
            let message = receiver.next().await?;
            let topic = String::from_utf8_lossy(&message.topic);
            let is_input = self.is_input(&topic);
            if is_input {
                self.holder.inbox.put(&message);
            } else {
                self.holder.inbox.discard(&message);
            }

            self.check_delivery(&topic, &message);
            if devices::is_announcement(&self.holder.settings.borrow().broker, &topic)
                && !self.topics.is_config(&topic)
            {
                self.announcements.lock().hear(&message);
                continue;
            }
            let mut heard = self.heard.lock();
            let says = |at: &str, word: &str| topic == at && message.payload == word;
            // The broker sets this flag only on a message from before the subscription.
            if message.retain {
                if heard.announced.len() < SERIES_MAX {
                    heard.announced.extend(self.topics.announced(&topic, &message.payload));
                }
            } else if says(&birth, ONLINE) {
                self.holder.inbox.note_birth();
                heard.wants_all = true;
            } else if says(&status, OFFLINE) {
                heard.wants_all = true;
            } else if !is_input && !self.topics.is_config(&topic) && heard.strays.len() < STRAYS_MAX
            {
                heard.strays.insert(topic.into_owned());
            }
        }
    }

    fn check_delivery(&self, topic: &str, message: &Publish) {
        let Holder { inbox, has_redialled, .. } = self.holder;
        let mut probe = self.probe.lock();
        if message.qos == QoS::AtLeastOnce && !message.retain && probe.count_queued(Instant::now())
        {
            inbox.note_overflow();
        }
        if topic != self.topics.probe() {
            return;
        }
        if probe.hear(&message.payload) {
            has_redialled.store(false, Ordering::Relaxed);
            inbox.mark_drained(false);
        } else if let Ok(marker) = String::from_utf8_lossy(&message.payload).parse() {
            inbox.note_marker(marker);
        }
    }

    /// Sends a probe if one is due, and returns any delivery problem detected.
    async fn send_probe(&self, sender: &Sender) -> Result<Option<Trouble>, Trouble> {
        let now = Instant::now();
        let payload = self.probe.lock().next(now);
        if let Some(payload) = payload {
            sender.send(&[Message { topic: self.topics.probe(), payload }], false).await?;
        }
        let probe = self.probe.lock();
        let trouble = probe.trouble(&self.topics.probe(), now);
        if let Some(trouble) = trouble.clone().filter(|_| probe.is_overdue(now)) {
            // Reconnect once, which can clear a stuck broker queue.
            if !self.holder.has_redialled.swap(true, Ordering::Relaxed) {
                return Err(trouble);
            }
            self.holder.inbox.mark_drained(true);
        }
        Ok(trouble)
    }

    async fn follow_devices(&self, sender: &Sender) -> Result<Infallible, Trouble> {
        let Holder { mqtt, settings, .. } = self.holder;
        // There may be thousands of announcements, so the inputs get a head start.
        sleep(ROUND).await;
        while settings.borrow().inputs.is_empty() {
            sleep(ROUND).await;
        }
        let filters = devices::filters(&settings.borrow().broker);
        for filter in filters {
            sender.subscribe(&filter, QoS::AtMostOnce).await?;
        }
        let mut follower = Follower::default();
        loop {
            sleep(ROUND).await;
            if let Err(error) = follower.update(mqtt, settings, &self.announcements).await {
                althing_context::note_error(&error);
            }
        }
    }

    fn is_input(&self, topic: &str) -> bool {
        let settings = self.holder.settings.borrow();
        settings.inputs.values().any(|input| input.topics().any(|it| it == topic))
    }

    async fn acknowledge(&self, sender: &Sender) -> Result<Infallible, Trouble> {
        loop {
            let packets = self.holder.inbox.due_acknowledgements().await;
            sender.acknowledge(&packets).await?;
            // PUBACK has no response, but the broker processes packets in order, so any later round trip confirms it.
            sender.unsubscribe(&self.topics.unused()).await?;
            self.holder.inbox.mark_acknowledged(&packets);
        }
    }

    async fn send(
        &self,
        sender: &Sender,
        well: impl Fn(Option<Trouble>),
    ) -> Result<Infallible, Trouble> {
        let Holder { mqtt, settings, inbox, .. } = self.holder;
        let mut outbox = Outbox::new(&mqtt.node.realm);
        let mut subscriptions = Subscriptions::default();
        self.heard.lock().wants_all = true;
        loop {
            let has_inputs = !settings.borrow().inputs.is_empty();
            let wanted =
                Wanted::new(&self.topics, &settings.borrow().inputs, &inbox.flooded_topics());
            let strays = mem::take(&mut self.heard.lock().strays);
            let refused = subscriptions.update(sender, wanted, strays).await?;
            inbox.note_refused(&subscriptions.refused);
            let undelivered = if has_inputs {
                self.send_probe(sender).await?
            } else {
                *self.probe.lock() = Probe::new(false);
                inbox.mark_drained(false);
                None
            };
            let Heard { wants_all, announced, .. } = mem::take(&mut *self.heard.lock());
            announced.into_iter().for_each(|series| outbox.inherit(series));
            if wants_all {
                outbox.repeat();
            }
            let mut messages = outbox.round(&self.topics).await?;
            // Publish `online` last, or stale retained values would briefly appear available.
            let online = Message { topic: self.topics.status(), payload: ONLINE.into() };
            messages.extend(wants_all.then_some(online));
            sender.send(&messages, true).await?;
            well(refused.or(undelivered).or_else(|| inbox.flood(&settings.borrow().inputs)));
            sleep(ROUND).await;
        }
    }
}
