//! Buffers incoming messages between the connection and the recorder.
//!
//! A flood costs only one copy per message: the inbox keeps the topic's newest messages and counts the dropped ones.
//! Flood messages are acknowledged immediately, because the broker's in-flight window is small and they would otherwise
//! delay other devices.

use crate::{
    Inputs, Trouble,
    ledger::{Delivery, Ledger},
    pace::{Allowance, Pace},
    payload::PAYLOAD_BYTES_MAX,
    receipts::{Receipt, Receipts},
    settings::SessionId,
};
use althing_context::words::quoted;
use althing_realm::now_us;
use parking_lot::Mutex;
use rumqttc::{Publish, QoS};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    mem,
    time::{Duration, Instant},
};
use tokio::sync::{Notify, watch};

/// Time allowed after connecting for the broker to deliver the session's backlog.
const BACKLOG_TIME: Duration = Duration::from_secs(15);

/// How long to expect replayed states after Home Assistant starts. Zigbee2MQTT resends them after 30 seconds.
const BIRTH_TIME: Duration = Duration::from_secs(60);

/// A received message.
#[derive(Default)]
pub(crate) struct Arrival {
    pub(crate) topic: String,
    pub(crate) payload: Vec<u8>,
    /// Arrival time. Strictly increases across messages.
    pub(crate) time_us: u64,
    /// Whether the message was retained from before the subscription, so that its age is unknown.
    pub(crate) is_retained: bool,
    /// Upper bound on how long the broker queued the message.
    pub(crate) waited_us: u64,
    /// Whether the message is backlog after a lost connection. It may be stale, as a crashed broker restores an old
    /// queue.
    pub(crate) follows_break: bool,
    /// Whether Home Assistant has just started.
    pub(crate) follows_birth: bool,
    /// Delivery receipt, for QoS 1 messages only.
    pub(crate) receipt: Option<Receipt>,
}

/// Records that a connection was established.
#[derive(Clone, Copy)]
pub(crate) struct Reconnection {
    pub(crate) time_us: u64,
    /// Whether the broker resumed the session, including its queued QoS 1 messages.
    pub(crate) is_resumed: bool,
}

/// Messages and state pending for the recorder.
pub(crate) struct Batch {
    /// Messages in arrival order.
    pub(crate) arrivals: Vec<Arrival>,
    /// Receipts that the recorder must pass to [`Inbox::mark_recorded`].
    pub(crate) owed: Vec<Receipt>,
    /// Receipts for recorded messages that the broker may still redeliver.
    pub(crate) recorded: Vec<Receipt>,
    pub(crate) reconnection: Option<Reconnection>,
    pub(crate) session: Option<SessionId>,
    pub(crate) is_connected: bool,
    /// A timestamp after every message in this batch, and before all later ones.
    pub(crate) time_us: u64,
    pub(crate) delivery: Delivery,
    /// Whether the broker's queue overflowed.
    pub(crate) has_overflowed: bool,
    /// Topics for which the broker rejected the subscription.
    pub(crate) refused: BTreeSet<String>,
}

pub(crate) struct Inbox {
    state: Mutex<State>,
    /// Wakes the recorder before its next cycle.
    pub(crate) urgent: Notify,
    acknowledgeable: Notify,
    /// The session that the next lease holder would resume.
    recorded_session: watch::Sender<Option<SessionId>>,
}

struct State {
    queues: BTreeMap<String, Queue>,
    receipts: Receipts,
    last_us: u64,
    session: Option<SessionId>,
    reconnection: Option<Reconnection>,
    is_connected: bool,
    /// When the session was resumed. Set only while the broker may be sending its backlog.
    resumed: Option<Instant>,
    delivery: Delivery,
    /// Whether the backlog and the retained messages of this connection have arrived.
    is_drained: bool,
    /// The last marker received. Only reported once `is_drained` is set.
    marker: u64,
    follows_break: bool,
    birth: Option<Instant>,
    has_overflowed: bool,
    refused: BTreeSet<String>,
}

/// Pending messages for one topic.
struct Queue {
    arrivals: VecDeque<Arrival>,
    bytes: usize,
    pace: Pace,
    flood: Option<Flood>,
}

#[derive(Default)]
struct Flood {
    dropped: u64,
    /// Whether the subscription was downgraded to QoS 0. Any QoS 1 message after that is stale.
    is_downgraded: bool,
}

/// A guard that marks the inbox as disconnected on drop.
pub(crate) struct Connected<'a>(&'a Inbox);

impl Drop for Connected<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.is_connected = false;
        state.follows_break = true;
    }
}

impl Inbox {
    /// Resumes from the previous lease holder's ledger. New messages are timestamped after `last_us`.
    pub(crate) fn new(ledger: &Ledger, last_us: u64) -> Self {
        let state = State {
            queues: BTreeMap::new(),
            receipts: Receipts::inherited(&ledger.receipts),
            last_us,
            session: ledger.session.clone(),
            reconnection: None,
            is_connected: false,
            resumed: None,
            delivery: ledger
                .delivery
                .unwrap_or(Delivery { drained_us: last_us, ..Delivery::default() }),
            is_drained: false,
            marker: 0,
            follows_break: false,
            birth: None,
            has_overflowed: false,
            refused: BTreeSet::new(),
        };
        Self {
            state: Mutex::new(state),
            urgent: Notify::new(),
            acknowledgeable: Notify::new(),
            recorded_session: watch::Sender::new(ledger.session.clone()),
        }
    }

    /// Signals that the committed ledger contains `session`.
    pub(crate) fn mark_session_recorded(&self, session: Option<SessionId>) {
        self.recorded_session.send_replace(session);
    }

    /// Waits until the committed ledger contains `session`.
    pub(crate) async fn until_session_recorded(&self, session: &SessionId) {
        let mut recorded = self.recorded_session.subscribe();
        let _ = recorded.wait_for(|recorded| recorded.as_ref() == Some(session)).await;
    }

    /// Returns whether `session` should be resumed if the broker still has it.
    pub(crate) fn continues(&self, session: &SessionId) -> bool {
        self.state.lock().session.as_ref() == Some(session)
    }

    /// Makes the next connection begin a new session.
    pub(crate) fn abandon_session(&self) {
        self.state.lock().session = None;
    }

    pub(crate) fn connect(&self, session: SessionId, is_resumed: bool) -> Connected<'_> {
        let mut state = self.state.lock();
        if is_resumed {
            state.receipts.reconnect();
        } else {
            state.receipts = Receipts::default();
            state.delivery.drained_us = now_us();
            state.follows_break = false;
        }
        state.is_drained = false;
        state.delivery.connected_us = now_us();
        state.resumed = is_resumed.then(Instant::now);
        let is_resumed = is_resumed && state.reconnection.is_none_or(|earlier| earlier.is_resumed);
        state.reconnection = Some(Reconnection { time_us: state.next_time_us(), is_resumed });
        (state.session, state.is_connected) = (Some(session), true);
        self.urgent.notify_one();
        Connected(self)
    }

    /// Marks the broker's backlog as drained, because a probe returned or, if `is_broken`, never will.
    pub(crate) fn mark_drained(&self, is_broken: bool) {
        let mut state = self.state.lock();
        if !state.is_drained || state.delivery.is_broken != is_broken {
            self.urgent.notify_one();
        }
        state.is_drained = true;
        state.follows_break = false;
        state.delivery = Delivery { drained_us: now_us(), is_broken, ..state.delivery };
    }

    pub(crate) fn note_marker(&self, marker: u64) {
        self.state.lock().marker = marker;
        self.urgent.notify_one();
    }

    pub(crate) fn note_birth(&self) {
        self.state.lock().birth = Some(Instant::now());
    }

    pub(crate) fn note_overflow(&self) {
        self.state.lock().has_overflowed = true;
    }

    pub(crate) fn note_refused(&self, topics: &BTreeSet<String>) {
        self.state.lock().refused.clone_from(topics);
    }

    /// Queues a message. The caller must have checked that an input uses its topic.
    pub(crate) fn put(&self, message: &Publish) {
        let (state, now) = (&mut *self.state.lock(), Instant::now());
        let receipt = receipt_of(message);
        if receipt.is_some_and(|receipt| !state.receipts.arrive(receipt, message.dup)) {
            self.acknowledgeable.notify_one();
            return;
        }
        let arrival = Arrival {
            topic: String::from_utf8_lossy(&message.topic).into_owned(),
            // Keep one byte past the limit, so that oversized payloads can still be detected.
            payload: message.payload[..message.payload.len().min(PAYLOAD_BYTES_MAX + 1)].to_vec(),
            time_us: state.next_time_us(),
            is_retained: message.retain,
            // Use the absolute difference, so that a backwards clock jump is not mistaken for no delay.
            waited_us: now_us().abs_diff(state.delivery.drained_us),
            follows_break: state.follows_break,
            follows_birth: state.birth.is_some_and(|at| now < at + BIRTH_TIME),
            receipt,
        };
        let allowance = if state.resumed.is_some() { Allowance::BACKLOG } else { Allowance::USUAL };
        let queue = state.queues.entry(arrival.topic.clone()).or_insert_with(|| Queue::new(now));
        let waived = queue.push(arrival, allowance, now);
        // QoS 1 messages are urgent, because the broker is waiting for the acknowledgement.
        if queue.flood.is_none() && (receipt.is_some() || !queue.pace.is_chatty()) {
            self.urgent.notify_one();
        }
        for receipt in waived {
            state.receipts.waive(receipt);
            self.acknowledgeable.notify_one();
        }
    }

    /// Acknowledges and drops a message that matches no input.
    pub(crate) fn discard(&self, message: &Publish) {
        if let Some(receipt) = receipt_of(message) {
            let receipts = &mut self.state.lock().receipts;
            receipts.arrive(receipt, message.dup);
            receipts.waive(receipt);
            self.acknowledgeable.notify_one();
        }
    }

    /// Takes the pending messages. Flooded topics are included only if `with_floods` is set.
    pub(crate) fn take(&self, with_floods: bool) -> Batch {
        let (state, now) = (&mut *self.state.lock(), Instant::now());
        if state.resumed.take_if(|at| at.elapsed() >= BACKLOG_TIME).is_some() {
            state.receipts.forget_unclaimed();
        }
        let mut arrivals = Vec::new();
        let mut owed = Vec::new();
        for queue in state.queues.values_mut() {
            if queue.flood.is_none() {
                owed.extend(queue.arrivals.iter().filter_map(|arrival| arrival.receipt));
            } else if !with_floods {
                continue;
            }
            arrivals.extend(queue.arrivals.drain(..));
            queue.bytes = 0;
            queue.flood.take_if(|_| !queue.pace.is_flood(now));
        }
        arrivals.sort_by_key(|arrival| arrival.time_us);
        if state.is_drained {
            state.delivery.marker = state.marker;
        }
        Batch {
            arrivals,
            owed,
            recorded: state.receipts.recorded(),
            reconnection: state.reconnection.take(),
            session: state.session.clone(),
            is_connected: state.is_connected,
            time_us: state.next_time_us(),
            delivery: state.delivery,
            has_overflowed: state.is_drained && mem::take(&mut state.has_overflowed),
            refused: state.refused.clone(),
        }
    }

    /// Drops empty queues for topics that are no longer used by any input.
    pub(crate) fn retain(&self, inputs: &Inputs) {
        let named = BTreeSet::from_iter(inputs.values().flat_map(|input| input.topics()));
        let is_needed =
            |topic: &String, queue: &mut Queue| named.contains(topic) || !queue.arrivals.is_empty();
        self.state.lock().queues.retain(is_needed);
    }

    /// Marks the messages with these receipts as committed to the log.
    pub(crate) fn mark_recorded(&self, recorded: impl IntoIterator<Item = Receipt>) {
        let receipts = &mut self.state.lock().receipts;
        for receipt in recorded {
            receipts.mark_recorded(receipt);
            self.acknowledgeable.notify_one();
        }
    }

    /// Waits for packets that can be acknowledged.
    pub(crate) async fn due_acknowledgements(&self) -> Vec<u16> {
        loop {
            let due = self.state.lock().receipts.take_due();
            if !due.is_empty() {
                return due;
            }
            self.acknowledgeable.notified().await;
        }
    }

    /// Records that the broker received the acknowledgements for `packets`.
    pub(crate) fn mark_acknowledged(&self, packets: &[u16]) {
        self.state.lock().receipts.forget(packets);
    }

    pub(crate) fn flooded_topics(&self) -> BTreeSet<String> {
        let state = self.state.lock();
        let flooded = state.queues.iter().filter(|(_, queue)| queue.flood.is_some());
        flooded.map(|(topic, _)| topic.clone()).collect()
    }

    /// Reports flooding devices. Drop counts are rounded down to a power of two, since each change costs a log entry.
    pub(crate) fn flood(&self, inputs: &Inputs) -> Option<Trouble> {
        let state = self.state.lock();
        let sentences = state.queues.iter().filter_map(|(topic, queue)| {
            let count = 1_u64 << queue.flood.as_ref()?.dropped.checked_ilog2()?;
            let (name, _) = inputs.iter().find(|(_, input)| input.topics().any(|it| it == topic))?;
            let device = name.split('/').next()?;
            let topic = quoted(topic);
            Some(format!("The device {device} sends too much at {topic}: the node has dropped at least {count} of its messages."))
        });
        let reason = Vec::from_iter(sentences).join(" ");
        let remedy = "Let the device send less often, or remove its inputs.";
        (!reason.is_empty()).then(|| Trouble::lasting(reason, remedy))
    }
}

fn receipt_of(message: &Publish) -> Option<Receipt> {
    (message.qos == QoS::AtLeastOnce)
        .then(|| Receipt::new(message.pkid, &message.topic, &message.payload))
}

impl State {
    /// Returns a unique timestamp, since the history stores only one value per timestamp.
    fn next_time_us(&mut self) -> u64 {
        let now_us = now_us();
        // Ignore a far-future `last_us`: it came from a wrong clock, and the recorder would reject later times.
        let is_near = self.last_us < now_us + althing_readings::AHEAD_US_MAX;
        self.last_us = if is_near { now_us.max(self.last_us + 1) } else { now_us };
        self.last_us
    }
}

impl Queue {
    fn new(now: Instant) -> Self {
        Self { arrivals: VecDeque::new(), bytes: 0, pace: Pace::new(now), flood: None }
    }

    /// Queues a message, and returns the receipts that can be acknowledged without waiting for a commit.
    fn push(&mut self, arrival: Arrival, allowance: Allowance, now: Instant) -> Vec<Receipt> {
        let bytes = arrival.payload.len();
        self.pace.count(bytes, allowance, now);
        // Even a slow topic can fill its queue while the realm is not accepting writes.
        let is_full = allowance.is_exceeded_by(self.arrivals.len() + 1, self.bytes + bytes);
        let mut waived = Vec::new();
        if self.flood.is_none() && (is_full || self.pace.is_flood(now)) {
            self.flood = Some(Flood::default());
            waived.extend(self.arrivals.iter().filter_map(|waiting| waiting.receipt));
        }
        let Some(flood) = &mut self.flood else {
            self.bytes += bytes;
            self.arrivals.push_back(arrival);
            return waived;
        };

        waived.extend(arrival.receipt);
        flood.is_downgraded |= arrival.receipt.is_none();
        if flood.is_downgraded && arrival.receipt.is_some() {
            flood.dropped += 1;
            return waived;
        }
        self.bytes += bytes;
        self.arrivals.push_back(arrival);
        while Allowance::USUAL.is_exceeded_by(self.arrivals.len(), self.bytes) {
            self.bytes -= self.arrivals.pop_front().map_or(0, |oldest| oldest.payload.len());
            flood.dropped += 1;
        }
        waived
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Input;
    use futures::FutureExt as _;

    fn inbox() -> Inbox {
        Inbox::new(&Ledger::default(), 0)
    }

    fn plain(topic: &str, payload: impl Into<Vec<u8>>) -> Publish {
        Publish::new(topic, QoS::AtMostOnce, payload)
    }

    fn reliable(topic: &str, pkid: u16) -> Publish {
        Publish { pkid, ..Publish::new(topic, QoS::AtLeastOnce, "1") }
    }

    #[test]
    fn flood_keeps_newest_messages_and_reports_device_and_drop_count() {
        let inbox = inbox();
        let input = |topic: &str| Input { topic: topic.into(), ..Input::default() };
        let inputs = [("meter/power".into(), input("t")), ("door/a".into(), input("door"))].into();
        (0..100).for_each(|_| inbox.put(&plain("long", [b'1'; 2 * PAYLOAD_BYTES_MAX])));
        (0..1_000).for_each(|n| inbox.put(&plain("t", n.to_string())));
        inbox.put(&plain("door", "open"));
        assert_eq!(
            inbox.take(false).arrivals.iter().map(|it| &it.topic).collect::<Vec<_>>(),
            ["door"]
        );

        let kept = inbox.take(true).arrivals;
        assert!(kept.iter().is_sorted_by(|a, b| a.time_us < b.time_us));
        let (long, short): (Vec<_>, Vec<_>) = kept.iter().partition(|it| it.topic == "long");
        assert_eq!((short.len(), &short.last().unwrap().payload[..]), (64, &b"999"[..]));
        assert_eq!((long.len(), long[0].payload.len()), (7, PAYLOAD_BYTES_MAX + 1));
        let flood = inbox.flood(&inputs).unwrap();
        let words = "The device meter sends too much at \"t\": the node has dropped at least 512 of its messages.";
        assert_eq!(flood.reason, words);
        (0..100).for_each(|_| inbox.put(&plain("t", "1")));
        assert_eq!(inbox.flood(&inputs), Some(flood), "the count has not doubled");

        inbox.state.lock().queues.get_mut("t").unwrap().pace = Pace::new(Instant::now());
        inbox.take(true);
        assert_eq!(inbox.flood(&inputs), None);
    }

    #[test]
    fn flood_is_acknowledged_immediately_and_other_messages_after_commit() {
        let inbox = inbox();
        inbox.put(&reliable("leak", 500));
        (1..=100).for_each(|packet| inbox.put(&reliable("meter", packet)));
        assert_eq!(inbox.due_acknowledgements().now_or_never(), Some(Vec::from_iter(1..=100)));
        let batch = inbox.take(true);
        assert_eq!(inbox.due_acknowledgements().now_or_never(), None);
        inbox.mark_recorded(batch.owed);
        assert_eq!(inbox.due_acknowledgements().now_or_never(), Some(vec![500]));
    }
}
