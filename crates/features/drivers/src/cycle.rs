//! The clock of the plugins. A cycle polls the drivers, hands their readings on together, updates the
//! displays, and shows the LEDs. This thread only gives orders and takes answers, so no plugin can hold it up.

use crate::{
    drivers::Shared,
    limits,
    plan::Rank,
    plugin::Order,
    roster::{Call, Roster, RunningPlugin},
};
use althing_readings::Measurement;
use std::{
    sync::{
        Arc,
        mpsc::{Receiver, SyncSender},
    },
    time::{Duration, Instant},
};

/// A message to the cycle.
pub(crate) enum Event {
    Of(Rank, News),
    /// The node stops.
    Stop,
}

/// The word of a plugin.
pub(crate) enum News {
    /// A new version has taken over.
    Started,
    /// The plugin wants a poll before its interval ends.
    Due,
    Polled(Vec<Measurement>),
    Updated,
    Ended,
}

pub(crate) struct Cycle<R> {
    shared: Arc<Shared>,
    roster: Roster,
    record: R,
    /// Wakes the thread that writes the LEDs.
    leds: SyncSender<()>,
    /// All intervals count from here. So polls that fall due together make one entry of the log.
    epoch: Instant,
    ticked: Instant,
    next_tick: Instant,
    next_look: Instant,
    /// Readings that wait for those of other plugins, and the end of that wait.
    readings: Vec<Measurement>,
    readings_until: Option<Instant>,
    /// The polls under way are those of a cycle.
    is_in_cycle: bool,
    /// Until then, the LEDs wait for displays.
    leds_until: Option<Instant>,
}

impl<R: Fn(Vec<Measurement>)> Cycle<R> {
    pub(crate) fn new(shared: Arc<Shared>, record: R, leds: SyncSender<()>) -> Self {
        let now = Instant::now();
        Self {
            roster: Roster::default(),
            shared,
            record,
            leds,
            epoch: now,
            ticked: now,
            next_tick: now,
            next_look: now,
            readings: Vec::new(),
            readings_until: None,
            is_in_cycle: false,
            leds_until: None,
        }
    }

    pub(crate) fn run(mut self, events: &Receiver<Event>) {
        loop {
            self.step(Instant::now());
            let waits = self.readings_until.into_iter().chain(self.leds_until);
            let wake = waits.fold(self.next_tick.min(self.next_look), Instant::min);
            let first = events.recv_timeout(wake.saturating_duration_since(Instant::now()));
            for event in first.into_iter().chain(events.try_iter()) {
                let Event::Of(rank, news) = event else { return self.end(events) };
                self.take(&rank, news);
            }
        }
    }

    fn step(&mut self, now: Instant) {
        let looks = now >= self.next_look;
        if looks {
            self.roster.look(&self.shared);
            self.next_look = Instant::now() + limits::LOOK_EVERY;
        }
        // A reload may have brought a shorter interval.
        if looks || now >= self.next_tick {
            self.tick(now);
        }
        let gathered = Instant::now() + self.shared.gather();
        for plugin in self.roster.staying() {
            if plugin.poll.begin(&plugin.card, Order::Poll) {
                self.readings_until.get_or_insert(gathered);
            }
        }
        if self.is_over(self.readings_until, now, |plugin| &mut plugin.poll) {
            self.hand_on();
            for plugin in self.roster.staying() {
                plugin.update.begin(&plugin.card, Order::Update);
            }
            if std::mem::take(&mut self.is_in_cycle) {
                self.leds_until.get_or_insert(gathered);
            }
        }
        if self.leds_until.is_some()
            && self.is_over(self.leds_until, now, |plugin| &mut plugin.update)
        {
            self.leds_until = None;
            // If the thread still writes, it takes the newest colours next.
            let _ = self.leds.try_send(());
        }
    }

    /// Finds the plugins whose interval has ended since the last tick.
    fn tick(&mut self, now: Instant) {
        let (epoch, ticked) = (self.epoch, std::mem::replace(&mut self.ticked, now));
        let common = self.shared.options.interval;
        self.is_in_cycle |= end_of(common, epoch, ticked) <= now;
        self.next_tick = end_of(common, epoch, now);
        for plugin in self.roster.plugins.values_mut() {
            let status = plugin.card.status.lock();
            self.next_tick = self.next_tick.min(end_of(status.interval, epoch, now));
            if end_of(status.interval, epoch, ticked) <= now {
                plugin.poll.is_due |= !plugin.poll.is_under_way && plugin.rests_until <= now;
                plugin.update.is_due |= status.is_display;
            }
        }
    }

    /// Whether the wait for calls of one kind is over. Calls that are late are not waited for again.
    fn is_over(
        &mut self,
        until: Option<Instant>,
        now: Instant,
        call: fn(&mut RunningPlugin) -> &mut Call,
    ) -> bool {
        let mut calls = self.roster.plugins.values_mut().map(call);
        if until.is_some_and(|until| now < until) {
            return calls.all(|call| !call.is_awaited);
        }
        calls.for_each(|call| call.is_awaited = false);
        true
    }

    /// A cycle is handed on even without readings: the recorder notices silent sensors then.
    fn hand_on(&mut self) {
        self.readings_until = None;
        if self.is_in_cycle || !self.readings.is_empty() {
            (self.record)(std::mem::take(&mut self.readings));
        }
    }

    /// Ends the wait of the readings if some are of `plugin`.
    fn hand_on_those_of(&mut self, plugin: &str) {
        if self.readings.iter().any(|reading| reading.plugin == plugin) {
            (self.record)(std::mem::take(&mut self.readings));
        }
    }

    fn take(&mut self, rank: &Rank, news: News) {
        let Some(plugin) = self.roster.plugins.get_mut(rank) else { return };
        match news {
            News::Started => {
                let status = plugin.card.status.lock();
                plugin.poll.is_due = true;
                plugin.update.is_due = status.is_display;
                plugin.rests_until = Instant::now() + status.interval / 2;
            }
            News::Due => plugin.poll.is_due = true,
            News::Polled(readings) => {
                plugin.poll.end();
                // The recorder takes one reading of a series at a time.
                self.hand_on_those_of(&rank.1);
                self.readings.extend(readings);
            }
            News::Updated => plugin.update.end(),
            News::Ended => {
                // `althing plugins remove` deletes the readings once the plugin has left the list.
                self.hand_on_those_of(&rank.1);
                self.roster.plugins.remove(rank);
            }
        }
    }

    /// Lets all plugins save their state and end.
    fn end(mut self, events: &Receiver<Event>) {
        self.roster.plugins.values_mut().for_each(RunningPlugin::leave);
        let until = Instant::now() + limits::STOP_MAX;
        while !self.roster.plugins.is_empty()
            && let Ok(event) = events.recv_timeout(until.saturating_duration_since(Instant::now()))
        {
            let Event::Of(rank, news) = event else { continue };
            self.take(&rank, news);
        }
        for (_, plugin) in self.roster.plugins.keys() {
            tracing::warn!(plugin, "a plugin does not end in time; its newest state is not saved");
        }
        self.hand_on();
        // The cards refer to what holds them.
        *self.shared.told.lock() = Default::default();
    }
}

/// The end of the interval in which `time` lies.
fn end_of(interval: Duration, epoch: Instant, time: Instant) -> Instant {
    let passed_ns = (time - epoch).as_nanos() % interval.as_nanos().max(1);
    time + interval - Duration::from_nanos(u64::try_from(passed_ns).unwrap_or_default())
}
