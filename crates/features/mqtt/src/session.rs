//! The work of the holder on one connection.

use crate::{
    Trouble,
    connection::{self, Message, Receiver, Sender},
    discovery::{OFFLINE, ONLINE, Topics},
    holder::Holder,
    outbox::{Outbox, SERIES_MAX},
};
use parking_lot::Mutex;
use rumqttc::Publish;
use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    mem,
    time::Duration,
};
use tokio::time::sleep;

/// Between two rounds of messages.
const ROUND: Duration = Duration::from_millis(500);

/// The news that the receiving half has for the sending half.
#[derive(Default)]
struct Heard {
    /// Home Assistant has started, or the last will of an earlier holder came late.
    wants_all: bool,
    /// The series whose configs the broker had already.
    announced: BTreeSet<String>,
}

struct Session<'a> {
    holder: &'a Holder<'a>,
    topics: Topics,
    heard: Mutex<Heard>,
}

/// Connects, and works until the connection fails. After each round, `well` gets the trouble that remains.
pub(crate) async fn run(
    holder: &Holder<'_>,
    well: impl Fn(Option<Trouble>),
) -> Result<Infallible, Trouble> {
    let (mqtt, broker) = (holder.mqtt, holder.settings.borrow().broker.clone());
    let topics = Topics::new(&mqtt.node.realm.id(), &broker);
    let will = Message { topic: topics.status(), payload: OFFLINE.into() };
    // All holders have one id, so the broker itself ends the connection of a holder that hangs.
    let (sender, receiver) = connection::open(mqtt, &broker, &topics.id, Some(will)).await?;
    let session = Session { holder, topics, heard: Mutex::default() };
    tokio::select! {
        // If the connection fails, the receiving half knows why.
        biased;
        ended = session.receive(receiver) => ended,
        ended = session.send(&sender, well) => ended,
    }
}

impl Session<'_> {
    async fn receive(&self, mut receiver: Receiver) -> Result<Infallible, Trouble> {
        let (birth, status) = (self.topics.birth(), self.topics.status());
        loop {
            let Publish { topic, payload, retain, .. } = receiver.next().await?;
            let topic = String::from_utf8_lossy(&topic);
            let says = |at: &str, word: &str| topic == at && payload == word;
            // The broker sets this flag only on a message from before the subscription. Its age is unknown.
            if retain {
                let mut heard = self.heard.lock();
                if heard.announced.len() < SERIES_MAX {
                    heard.announced.extend(self.topics.announced(&topic, &payload));
                }
            } else if says(&birth, ONLINE) || says(&status, OFFLINE) {
                self.heard.lock().wants_all = true;
            } else if !payload.is_empty() && self.is_input(&topic) {
                self.holder.inbox.put(&topic, &payload);
            }
        }
    }

    fn is_input(&self, topic: &str) -> bool {
        self.holder.settings.borrow().inputs.values().any(|input| input.topic == topic)
    }

    async fn send(
        &self,
        sender: &Sender,
        well: impl Fn(Option<Trouble>),
    ) -> Result<Infallible, Trouble> {
        let Holder { mqtt, settings, inbox } = self.holder;
        let (mut outbox, mut subscribed) = (Outbox::new(&mqtt.node.realm), BTreeMap::new());
        self.heard.lock().wants_all = true;
        loop {
            let refused = self.subscribe(sender, &mut subscribed).await?;
            let Heard { wants_all, announced } = mem::take(&mut *self.heard.lock());
            announced.into_iter().for_each(|series| outbox.inherit(series));
            if wants_all {
                outbox.repeat();
            }
            let mut messages = outbox.round(&self.topics).await?;
            // Last, or the old values at the broker would count as available for a moment.
            let online = Message { topic: self.topics.status(), payload: ONLINE.into() };
            messages.extend(wants_all.then_some(online));
            sender.send(&messages, true).await?;
            well(refused.or_else(|| inbox.flood(&settings.borrow().inputs)));
            sleep(ROUND).await;
        }
    }

    /// Makes the subscriptions match the inputs. `subscribed` says of each topic whether the broker allowed it.
    async fn subscribe(
        &self,
        sender: &Sender,
        subscribed: &mut BTreeMap<String, bool>,
    ) -> Result<Option<Trouble>, Trouble> {
        let mut wanted =
            BTreeSet::from([self.topics.birth(), self.topics.status(), self.topics.configs()]);
        wanted
            .extend(self.holder.settings.borrow().inputs.values().map(|input| input.topic.clone()));
        let unwanted: Vec<_> =
            subscribed.extract_if(.., |topic, _| !wanted.contains(topic)).collect();
        for (topic, _) in unwanted {
            sender.unsubscribe(&topic).await?;
        }
        wanted.retain(|topic| !subscribed.contains_key(topic));
        for topic in wanted {
            let is_allowed = sender.subscribe(&topic).await?;
            subscribed.insert(topic, is_allowed);
        }
        let refused = subscribed.iter().find(|(_, is_allowed)| !**is_allowed);
        Ok(refused.map(|(topic, _)| connection::refused(topic)))
    }
}
