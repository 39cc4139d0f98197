//! Turns events and changed keys into messages for the actors that subscribed.
//!
//! Subscribers are notified after an instruction succeeds, within its savepoint. Notifying never fails the instruction.
//! A missed notification is reported in a dead letter without the data, and not reported again while that letter
//! exists. Entries reserve space for these letters on top of the instructions' write limit. Keys that the
//! subscription's author may not read are skipped and do not count as missed.
//!
//! A subscription ends with one dead letter when its actor has stopped, or its author has lost a needed grant.

use super::{
    Actors,
    news::{self, News},
    records, settled,
    subscribers::{Subscriber, Subscribers},
    topics,
};
use crate::{
    Fault, Halt,
    grants::{GrantTable, decode_stored},
};
use althing_protocol::{ACTOR, Error, PublicKey, RequiredGrant, Result, SYS, limits, v1};
use althing_state::{Change, Key};
use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
    sync::Arc,
};
use v1::actor_sender::Sender;

/// Upper bound on the bytes written by `Actors::note`. The prefix is stored twice: in the dead letter, and in the key
/// that holds the letter's number. The rest is overhead.
const NOTE_BYTES_MAX: usize = 2 * limits::ACTOR_PREFIX_BYTES_MAX + 1_536;

// An entry reports at most one miss per subscription, including subscriptions that it adds.
const _: () = assert!(
    (limits::ACTOR_SUBSCRIPTIONS_MAX as usize + limits::BATCH_PAYLOADS_MAX) * NOTE_BYTES_MAX
        <= limits::ENTRY_NOTES_BYTES_MAX
);

/// The notifications of one entry so far.
#[derive(Debug, Default)]
pub(crate) struct Notifications {
    messages: usize,
    bytes: usize,
    /// The number of prefixes and subscriptions examined.
    looks: usize,
    /// Whether the entry has reached a limit and stopped sending notifications.
    full: bool,
    /// Subscriptions whose missed notification has already been reported.
    noted: BTreeSet<Key>,
    /// Topics for which every subscription has been reported as missed, by program, with the subscriptions added since.
    ended: BTreeMap<String, BTreeMap<String, Vec<Subscriber>>>,
}

impl Notifications {
    /// The subscriptions that match `key`, or `None` if the entry has used up its look-ups.
    fn look<'a>(
        &mut self,
        subscribers: &'a Subscribers,
        key: &[u8],
    ) -> Option<Vec<&'a Arc<Subscriber>>> {
        if self.looks >= limits::ENTRY_TOPIC_LOOKS_MAX {
            return None;
        }
        let (reached, looks) = subscribers.reached(key);
        self.looks += looks;
        Some(reached)
    }

    /// Reserves one message of size `bytes` if the entry's limits allow it. `written` is the size of the entry's writes
    /// so far. On success there is capacity for either the message, or a dead letter plus removing the subscription.
    fn take(&mut self, bytes: usize, written: usize) -> bool {
        self.full |= self.messages == limits::ENTRY_TOPIC_MESSAGES_MAX
            || self.bytes + bytes > limits::ENTRY_TOPIC_BYTES_MAX
            || written + 2 * limits::ACTOR_MESSAGE_BYTES_MAX > limits::SCOPE_WRITES_BYTES_MAX;
        if !self.full {
            self.messages += 1;
            self.bytes += bytes;
        }
        !self.full
    }

    fn end(&mut self, program: &str, topic: &str) {
        self.full = true;
        self.ended.entry(program.to_owned()).or_default().entry(topic.to_owned()).or_default();
    }

    /// Returns the subscriptions added since the whole topic was reported as missed, or `None` if it has not been.
    fn since_end(&mut self, program: &str, topic: &str) -> Option<&mut Vec<Subscriber>> {
        self.ended.get_mut(program)?.get_mut(topic)
    }

    /// Records subscriptions that `changes` add to topics already reported as missed.
    fn record_subscriptions(&mut self, changes: &[Change]) -> Result<(), Halt> {
        let topics = changes.iter().filter(|change| change.key.keyspace() == records::TOPIC);
        for bytes in topics.filter_map(|change| change.new.as_deref()) {
            let subscriber = Subscriber::new(&decode_stored("subscription", bytes)?)?;
            let v1::ActorTopic { program, topic, .. } = &subscriber.topic;
            if let Some(since) = self.since_end(program, topic) {
                since.push(subscriber);
            }
        }
        Ok(())
    }
}

/// The state of a subscription during the notifications of one instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum SubscriptionState {
    Lasts,
    /// The author has lost a grant that the subscription requires.
    Lapsed,
    Ended,
}

/// Caches grant checks for the notifications of one instruction, during which no grant changes. A subscription is
/// checked once. An author's read access is checked once for each changed key.
struct GrantChecks<'a> {
    allows: &'a dyn Fn(&PublicKey, &RequiredGrant) -> bool,
    /// Keyed by address, which is stable because the whole instruction uses one `Topics`.
    standing: BTreeMap<*const Subscriber, SubscriptionState>,
    may_know: BTreeMap<PublicKey, bool>,
}

impl<'a> GrantChecks<'a> {
    fn new(allows: &'a dyn Fn(&PublicKey, &RequiredGrant) -> bool) -> Self {
        Self { allows, standing: BTreeMap::new(), may_know: BTreeMap::new() }
    }

    fn standing(&mut self, of: &Arc<Subscriber>) -> SubscriptionState {
        let lasts = || of.needs.iter().all(|need| (self.allows)(&of.author, need));
        *self.standing.entry(Arc::as_ptr(of)).or_insert_with(|| match lasts() {
            true => SubscriptionState::Lasts,
            false => SubscriptionState::Lapsed,
        })
    }

    fn ended(&mut self, subscriber: &Arc<Subscriber>) {
        self.standing.insert(Arc::as_ptr(subscriber), SubscriptionState::Ended);
    }

    /// Whether `author` may read the changed key. Always true for an event.
    fn may_know(&mut self, author: &PublicKey, news: &News<'_>) -> bool {
        if !news.is_kv() {
            return true;
        }
        let need = || topics::need(news.program, news.topic, news.key);
        *self.may_know.entry(*author).or_insert_with(|| (self.allows)(author, &need()))
    }
}

fn limit_reached() -> Error {
    Error::exhausted(format!(
        "events of the entry: are more than actors are told of, or than it may write; the limits are {} \
         messages, {} bytes and {} subscriptions looked at; read on in the log, also for later entries: \
         while this letter is kept there is no other one",
        limits::ENTRY_TOPIC_MESSAGES_MAX,
        limits::ENTRY_TOPIC_BYTES_MAX,
        limits::ENTRY_TOPIC_LOOKS_MAX
    ))
}

impl Actors<'_> {
    /// Notifies subscribers of an instruction's events, and of the keys changed since the innermost savepoint. Costs
    /// one read if the realm has no subscriptions.
    pub(crate) fn tell(
        &mut self,
        program: &str,
        events: &[v1::Event],
        told: &mut Notifications,
    ) -> Result<(), Halt> {
        if program == ACTOR && !told.ended.is_empty() {
            told.record_subscriptions(&self.scope.changes()?)?;
        }
        if events.is_empty() && program != SYS {
            return Ok(());
        }
        let queue = self.queue()?;
        if queue.subscriptions == 0 {
            return Ok(());
        }
        let changes = match queue.kv_subscriptions > 0 && program == SYS {
            true => self.scope.changes()?,
            false => Vec::new(),
        };
        self.scope.allow_more(limits::ENTRY_NOTES_BYTES_MAX);
        let done = self.tell_all(events, &changes, told);
        self.scope.allow_more(0);
        settled(done)
    }

    fn tell_all(
        &mut self,
        events: &[v1::Event],
        changes: &[Change],
        told: &mut Notifications,
    ) -> Result<(), Fault> {
        let topics = self.topics()?;
        let table = self.contracts.grants.get(&*self.scope)?;
        let now_us = self.at.timestamp_us;
        let allows = |author: &PublicKey, need: &RequiredGrant| table.allows(author, need, now_us);
        let mut asked = GrantChecks::new(&allows);
        let changed = |change: &&Change| change.key.keyspace() == SYS && change.old != change.new;
        let changes = changes.iter().filter(changed).map(News::of_change);
        for news in changes.chain(events.iter().map(News::of_event)) {
            let Some(subscribers) = topics.of(news.program, news.topic) else { continue };
            if let Some(since) = told.since_end(news.program, news.topic) {
                for subscriber in mem::take(since) {
                    self.note(&subscriber, told)?;
                }
            } else if let Some(reached) = told.look(subscribers, news.key) {
                self.tell_one(&reached, &news, &table, &mut asked, told)?;
            } else {
                // The lookup budget is exhausted, so any subscriber to this topic may miss a notification.
                told.end(news.program, news.topic);
                for subscriber in subscribers.all() {
                    self.note(subscriber, told)?;
                }
            }
        }
        Ok(())
    }

    /// Notifies each actor once, even if several of its subscriptions match.
    fn tell_one(
        &mut self,
        reached: &[&Arc<Subscriber>],
        news: &News<'_>,
        table: &GrantTable,
        asked: &mut GrantChecks<'_>,
        told: &mut Notifications,
    ) -> Result<(), Fault> {
        asked.may_know.clear();
        let now_us = self.at.timestamp_us;
        let mut message = None;
        let mut last_told = "";
        for subscriber in reached {
            let Subscriber { topic, author, needs } = &***subscriber;
            if last_told == topic.actor {
                continue;
            }
            if told.full {
                self.note(subscriber, told)?;
                continue;
            }
            let standing = asked.standing(subscriber);
            let (key, text) = match standing {
                SubscriptionState::Ended => continue,
                SubscriptionState::Lapsed => (&*topic.prefix, news::bare(self.at.index, topic)),
                SubscriptionState::Lasts if !asked.may_know(author, news) => continue,
                SubscriptionState::Lasts => match &message {
                    Some(message) => (news.key, Vec::clone(message)),
                    None => (news.key, message.insert(news.message(self.at.index)?).clone()),
                },
            };
            if !told.take(text.len(), self.scope.writes().bytes()) {
                self.note(subscriber, told)?;
                continue;
            }
            let stands = match standing {
                SubscriptionState::Lapsed => {
                    needs.iter().try_for_each(|need| table.allow(author, need, now_us))
                }
                _ => Fault::outcome(self.receiver(&topic.actor))?.map(drop),
            };
            let mail = self.mail_to(subscriber, key, text);
            if let Err(error) = stands {
                // The actor has stopped, or the author has lost a grant.
                self.end_subscription(topic)?;
                self.letter(&topic.actor, mail, &error)?;
                asked.ended(subscriber);
            } else {
                self.post_or_letter(&topic.actor, mail)?;
                last_told = &topic.actor;
            }
        }
        Ok(())
    }

    /// Reports a missed notification as a dead letter without data, at most once per entry and only if no earlier
    /// report still exists. The subscription may have been removed earlier in the same instruction.
    fn note(&mut self, to: &Subscriber, told: &mut Notifications) -> Result<(), Fault> {
        let key = records::subscribed_key(&to.topic);
        if told.noted.contains(&key) {
            return Ok(());
        }
        let Some(noted) = self.scope.get(&key)? else { return Ok(()) };
        told.noted.insert(key.clone());
        if let Some(letter) = records::noted(&noted)?
            && self.scope.get(&records::letter_key(letter))?.is_some()
        {
            return Ok(());
        }
        let letter = self.queue()?.next_letter;
        let mail = self.mail_to(to, &to.topic.prefix, news::bare(self.at.index, &to.topic));
        self.letter(&to.topic.actor, mail, &limit_reached())?;
        Ok(self.scope.put(key, letter.to_be_bytes())?)
    }

    fn mail_to(&self, to: &Subscriber, key: &[u8], message: Vec<u8>) -> v1::ActorMail {
        let v1::ActorTopic { program, topic, .. } = to.topic.clone();
        let author = to.author.0.to_vec();
        let key = key.to_vec();
        let sender = Sender::Topic(v1::ActorTopicOf { program, topic, author, key });
        self.mail(sender, message)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;

    #[test]
    fn grants_are_checked_once_per_author_and_key_and_once_per_subscription() {
        let author = PublicKey([1; 32]);
        let subscriber = |n: usize| {
            let actor = format!("a/{n}");
            let program = "sys".to_owned();
            let topic = "kv".to_owned();
            let topic = Some(v1::ActorTopic { actor, program, topic, prefix: Vec::new() });
            let subscription = v1::ActorSubscription { topic, author: vec![1; 32], index: 1 };
            Arc::new(Subscriber::new(&subscription).unwrap())
        };
        let subscribers: Vec<_> = (0..limits::ACTOR_SUBSCRIBERS_MAX).map(subscriber).collect();
        let times = Cell::new(0);
        let allows = |_: &PublicKey, need: &RequiredGrant| {
            times.set(times.get() + 1);
            need.path != b"/own"
        };
        let mut asked = GrantChecks::new(&allows);
        let keys = [b"/own", b"/any"].map(|key| Key::new(SYS, key));
        for key in &keys {
            let change = Change { key: key.clone(), old: None, new: None };
            let news = News::of_change(&change);
            asked.may_know.clear();
            for subscriber in &subscribers {
                assert_eq!(asked.standing(subscriber), SubscriptionState::Lasts);
                assert_eq!(asked.may_know(&author, &news), news.key != b"/own");
            }
        }
        let needs = subscribers[0].needs.len() * subscribers.len();
        assert_eq!(times.get(), needs + keys.len());
    }
}
