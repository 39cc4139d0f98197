//! Turns the messages in the inbox into readings, and writes them with the ledger.

use crate::{
    Deafness, Input, InputKind, Inputs, Mqtt, NODE,
    holder::Holder,
    inbox::{Arrival, Batch, Inbox, Reconnection},
    ledger::{Delivery, Doubt, LEDGER, Ledger},
    meaning::{Newest, News, Tracked},
    pace::CYCLE,
    receipts::Receipt,
};
use althing_context::Transaction;
use althing_context::{lease::Lease, records};
use althing_protocol::{Kind, Result, v1};
use althing_readings::{AHEAD_US_MAX, Gap, Measurement, NODE_SERIES_MAX, Quality, Recorder};
use althing_realm::{Freshness, View, now_us};
use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    time::Duration,
};
use tokio::time::{Instant, sleep, timeout_at};

const HOLDER: &str = "/.althing/nodes/mqtt/holder";
/// Minimum interval between writes, even urgent ones, since each costs a log entry.
const PAUSE: Duration = Duration::from_millis(100);
/// Ledger heartbeat interval. Without traffic, this is the precision of a recorded gap's start time.
const HEARTBEAT_US: u64 = 60_000_000;
/// Shorter heartbeat for button inputs, so that the next lease holder can distinguish a failover from a longer outage.
const BUTTON_HEARTBEAT_US: u64 = 15_000_000;

pub(crate) struct Recording {
    recorder: Recorder,
    /// State per input name, including readings that are not written yet.
    tracked: BTreeMap<String, Tracked>,
    /// The last time at which a holder is known to have been listening.
    heard_us: u64,
    old_press_us: u64,
    /// The ledger most recently passed to the recorder.
    ledger: Ledger,
    /// The measurements that the recorder has not accepted yet.
    measured: Vec<Measurement>,
    /// Receipts for messages that are not yet committed.
    unwritten: Vec<Receipt>,
}

impl Recording {
    /// Fences off the previous lease holder, then loads its state.
    pub(crate) async fn take_over(mqtt: &Mqtt, lease: &Lease) -> Result<Self> {
        let fence = lease.fence.to_string().into_bytes();
        lease.put(HOLDER, fence.clone()).await?;
        let read =
            |view: &View| Ok((Ledger::read(view)?, althing_readings::readings_of(view, NODE)?));
        let (ledger, readings) = mqtt.node.read(Freshness::Linearizable, read).await?;

        let mut tracked: BTreeMap<String, Tracked> = BTreeMap::new();
        let mut heard_us = ledger.heard_us;
        for reading in readings {
            let name = format!("{}/{}", reading.plugin, reading.name);
            heard_us = heard_us.max(reading.time_us);
            let known = Tracked {
                newest: Some(Newest { value: reading.value, time_us: reading.time_us }),
                outage: ledger.outages.get(&name).cloned(),
                is_reliable: ledger.reliable.contains(&name),
                returned_us: ledger.returns_us.get(&name).copied(),
                ..Tracked::default()
            };
            tracked.insert(name, known);
        }
        for (name, doubt) in &ledger.doubts {
            tracked.entry(name.clone()).or_default().doubt = Some(*doubt);
        }
        let recorder = Recorder::under(mqtt.node.realm.clone(), mqtt.node.key.clone(), NODE.into())
            .fenced(v1::Condition {
                key: HOLDER.into(),
                comparison: v1::condition::Comparison::Equal.into(),
                target: Some(v1::condition::Target::Value(fence)),
            });
        Ok(Self {
            recorder,
            tracked,
            heard_us,
            old_press_us: ledger.old_press_us,
            ledger,
            measured: Vec::new(),
            unwritten: Vec::new(),
        })
    }

    pub(crate) fn new_inbox(&self) -> Inbox {
        Inbox::new(&self.ledger, self.heard_us)
    }

    /// Writes readings once per cycle, or immediately for urgent messages.
    pub(crate) async fn run(mut self, holder: &Holder<'_>) -> Infallible {
        let mut next_cycle = Instant::now();
        let mut was_told = None;
        loop {
            let next_off = self.next_off(&holder.settings.borrow().inputs);
            let wake = next_off.map_or(next_cycle, |due| due.min(next_cycle));
            let _ = timeout_at(wake, holder.inbox.urgent.notified()).await;
            let is_cycle = Instant::now() >= next_cycle;
            if is_cycle {
                next_cycle = Instant::now() + CYCLE;
            }
            let told = self.step(holder, is_cycle).await.err();
            if let Some(error) = told.as_ref().filter(|_| told != was_told) {
                tracing::warn!(%error, "some messages from the broker could not be recorded");
            }
            // Retry promptly, so that a message delayed by an election does not also wait for the next cycle.
            if told.as_ref().is_some_and(|error| error.kind == Kind::Unavailable) {
                holder.inbox.urgent.notify_one();
            }
            was_told = told;
            sleep(PAUSE).await;
        }
    }

    /// Returns when the earliest off delay expires.
    fn next_off(&self, inputs: &Inputs) -> Option<Instant> {
        let due =
            inputs.iter().filter_map(|(name, input)| self.tracked.get(name)?.off_due_us(input));
        Some(Instant::now() + Duration::from_micros(due.min()?.checked_sub(now_us())?))
    }

    async fn step(&mut self, holder: &Holder<'_>, is_cycle: bool) -> Result<()> {
        let inputs = holder.settings.borrow().inputs.clone();
        self.follow(&inputs);
        // Until the recorder accepts the last batch, new messages stay in the inbox, which bounds them.
        self.queue_measurements().await?;
        let Batch {
            arrivals,
            owed,
            recorded,
            reconnection,
            session,
            is_connected,
            time_us,
            delivery,
            has_overflowed,
            refused,
        } = holder.inbox.take(is_cycle);
        let noted = match reconnection {
            Some(reconnection) => {
                self.doubt_states(&inputs, reconnection);
                self.note_gap(reconnection).await
            }
            None => Ok(()),
        };
        if is_connected {
            self.heard_us = now_us();
        }
        self.measure(&inputs, &arrivals);
        self.note_doubts(&inputs, has_overflowed, &refused);
        // Only expire off delays when connected and caught up, or we could be missing "on" messages.
        if is_connected && delivery.drained_us >= delivery.connected_us {
            self.end_off_delays(&inputs, time_us);
        }
        self.unwritten.extend(owed);
        self.queue_measurements().await?;

        let receipts = [recorded, self.unwritten.clone()].concat();
        self.queue_ledger(Ledger { session, receipts, ..self.devices(&inputs, delivery) }).await?;
        self.recorder.record(Vec::new()).await?;
        holder.inbox.mark_recorded(self.unwritten.drain(..));
        holder.inbox.mark_session_recorded(self.ledger.session.clone());

        if is_cycle {
            holder.inbox.retain(&inputs);
            delete_readings_without_input(holder.mqtt, &inputs).await?;
        }
        noted
    }

    /// Drops tracked state that no longer matches `inputs`.
    fn follow(&mut self, inputs: &Inputs) {
        let latest_us = now_us() + AHEAD_US_MAX;
        if self.old_press_us > latest_us {
            self.old_press_us = 0;
        }
        self.tracked.retain(|name, tracked| {
            let Some(input) = inputs.get(name) else { return false };
            if let Some(outage) = &mut tracked.outage {
                outage.topics.retain(|topic| input.availability_topics().any(|it| it == topic));
            }
            tracked.outage.take_if(|outage| outage.topics.is_empty());
            if input.availability.is_empty() {
                tracked.doubt.take_if(|doubt| doubt.cause == Deafness::UnknownWord);
            }
            // A time in the future came from a wrong clock, and must not block newer messages.
            if let Some(newest) = tracked.newest.as_mut().filter(|it| it.time_us > latest_us) {
                newest.time_us = 0;
            }
            true
        });
    }

    fn measure(&mut self, inputs: &Inputs, arrivals: &[Arrival]) {
        let mut by_topic: BTreeMap<&String, Vec<&Arrival>> = BTreeMap::new();
        for arrival in arrivals {
            by_topic.entry(&arrival.topic).or_default().push(arrival);
        }
        for (name, input) in inputs {
            let own = input.topics().filter_map(|topic| by_topic.get(topic)).flatten();
            let mut own = Vec::from_iter(own);
            own.sort_by_key(|arrival| arrival.time_us);
            for arrival in own {
                let news = self.tracked.entry(name.clone()).or_default().hear(input, arrival);
                if input.kind == InputKind::Button && matches!(news, Some(News::Undated(_))) {
                    self.old_press_us = self.old_press_us.max(arrival.time_us);
                }
                self.measured
                    .extend(news.map(|news| measurement(name, input, news, arrival.time_us)));
            }
        }
    }

    fn end_off_delays(&mut self, inputs: &Inputs, time_us: u64) {
        for (name, input) in inputs {
            let news =
                self.tracked.get_mut(name).and_then(|tracked| tracked.expire(input, time_us));
            self.measured.extend(news.map(|news| measurement(name, input, news, time_us)));
        }
    }

    fn note_doubts(&mut self, inputs: &Inputs, has_overflowed: bool, refused: &BTreeSet<String>) {
        for (name, input) in inputs {
            let doubt = &mut self.tracked.entry(name.clone()).or_default().doubt;
            if input.topics().any(|topic| refused.contains(topic)) {
                *doubt = Some(Doubt { cause: Deafness::Undelivered, since_us: 0 });
                continue;
            }
            doubt.take_if(|doubt| doubt.cause == Deafness::Undelivered);
            if has_overflowed && input.kind != InputKind::Button {
                doubt.get_or_insert(Doubt { cause: Deafness::Overflow, since_us: now_us() });
            }
        }
    }

    /// Flags state inputs that may have missed a change. Measurements repeat, but a leak sensor reports only once.
    fn doubt_states(
        &mut self,
        inputs: &Inputs,
        Reconnection { time_us, is_resumed }: Reconnection,
    ) {
        for (name, _) in
            inputs.iter().filter(|(_, it)| it.kind == InputKind::State && it.off_delay_s.is_none())
        {
            let tracked = self.tracked.entry(name.clone()).or_default();
            if !(is_resumed && tracked.is_reliable) {
                tracked.doubt.get_or_insert(Doubt { cause: Deafness::Gap, since_us: time_us });
            }
        }
    }

    /// Records the disconnection as a gap in each series whose messages the broker did not queue.
    async fn note_gap(&self, Reconnection { time_us, is_resumed }: Reconnection) -> Result<()> {
        let gap = Gap { from_us: self.heard_us + 1, to_us: time_us };
        let mut series = Vec::new();
        for (name, tracked) in &self.tracked {
            if tracked.newest.is_some() && !(is_resumed && tracked.is_reliable) {
                series.push(format!("{NODE}/{name}").parse()?);
            }
        }
        if gap.from_us < gap.to_us { self.recorder.note_gap(series, gap).await } else { Ok(()) }
    }

    async fn queue_measurements(&mut self) -> Result<()> {
        if self.measured.is_empty() {
            return Ok(());
        }
        match self.recorder.add(self.measured.clone()).await {
            Err(error) if error.kind == Kind::Unavailable => return Err(error),
            // The other measurements were queued, and retrying the rejected one would not help.
            Err(error) => tracing::warn!(%error, "a message from the broker cannot be recorded"),
            Ok(()) => {}
        }
        self.measured.clear();
        Ok(())
    }

    /// Builds the device-related part of the ledger.
    fn devices(&self, inputs: &Inputs, mut delivery: Delivery) -> Ledger {
        let has_button = inputs.values().any(|input| input.kind == InputKind::Button);
        let heartbeat_us = if has_button { BUTTON_HEARTBEAT_US } else { HEARTBEAT_US };
        let written = self.ledger.delivery.unwrap_or_default();
        let mut heard_us = self.heard_us;
        if inputs.is_empty() || delivery.drained_us.abs_diff(written.drained_us) < heartbeat_us {
            heard_us = self.ledger.heard_us;
            delivery.drained_us = written.drained_us;
        }
        let mut ledger = Ledger {
            heard_us,
            delivery: Some(delivery),
            old_press_us: self.old_press_us,
            ..Ledger::default()
        };
        for (name, tracked) in &self.tracked {
            ledger.reliable.extend(tracked.is_reliable.then(|| name.clone()));
            ledger.outages.extend(tracked.outage.clone().map(|outage| (name.clone(), outage)));
            ledger.returns_us.extend(tracked.returned_us.map(|us| (name.clone(), us)));
            ledger.doubts.extend(tracked.doubt.map(|doubt| (name.clone(), doubt)));
        }
        ledger
    }

    async fn queue_ledger(&mut self, ledger: Ledger) -> Result<()> {
        if ledger != self.ledger {
            self.recorder.attach(LEDGER, records::encode(&ledger)?).await;
            self.ledger = ledger;
        }
        Ok(())
    }
}

fn measurement(name: &str, input: &Input, news: News, time_us: u64) -> Measurement {
    let (device, name) = name.split_once('/').unwrap_or_default();
    let (value, quality) = match news {
        News::Value(value) => (Some(value), Quality::Good),
        News::Undated(value) => (Some(value), Quality::Undated),
        News::Bad(reason) => (None, Quality::Bad(reason)),
        News::Offline => (None, Quality::Offline),
    };
    Measurement {
        plugin: device.into(),
        name: name.into(),
        value,
        unit: input.unit.clone(),
        quality,
        time_us,
        interval_us: u64::from(input.interval_s) * 1_000_000,
        simulated: false,
    }
}

/// Deletes readings of removed inputs, which would otherwise show as silent sensors forever. Keeps their history.
async fn delete_readings_without_input(mqtt: &Mqtt, inputs: &Inputs) -> Result<()> {
    let prefix = format!("/readings/{NODE}/");
    let below = prefix.clone();
    let names = move |view: &View| records::names(view, &below, NODE_SERIES_MAX);
    for name in mqtt.node.read(Freshness::Local, names).await? {
        if !inputs.contains_key(&name) {
            let key = format!("{prefix}{name}");
            mqtt.node.commit(Transaction::default().delete(&key)).await?;
        }
    }
    Ok(())
}
