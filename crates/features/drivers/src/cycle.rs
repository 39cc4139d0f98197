//! Schedules the plugins. A cycle polls the drivers, records their readings together, updates the displays, and shows
//! the LEDs. This thread only sends orders and receives events, so no plugin can block it.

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

/// A message to the scheduler thread.
pub(crate) enum Event {
    Plugin(Rank, PluginEvent),
    /// The node is shutting down.
    Stop,
}

/// What a plugin's thread reports.
pub(crate) enum PluginEvent {
    /// A new version has taken over.
    Started,
    /// The plugin should be polled before its interval ends.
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
    /// Common origin for all intervals, so that simultaneous polls share one log entry.
    epoch: Instant,
    ticked: Instant,
    next_tick: Instant,
    next_scan: Instant,
    /// Readings buffered until the other plugins report, and the deadline for that.
    readings: Vec<Measurement>,
    readings_until: Option<Instant>,
    /// Whether the running polls belong to a cycle.
    is_in_cycle: bool,
    /// Deadline for display plugins to finish before the LEDs are updated.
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
            next_scan: now,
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
            let wake = waits.fold(self.next_tick.min(self.next_scan), Instant::min);
            let first = events.recv_timeout(wake.saturating_duration_since(Instant::now()));
            for event in first.into_iter().chain(events.try_iter()) {
                let Event::Plugin(rank, news) = event else { return self.end(events) };
                self.handle(&rank, news);
            }
        }
    }

    fn step(&mut self, now: Instant) {
        let is_scan_due = now >= self.next_scan;
        if is_scan_due {
            self.roster.refresh(&self.shared);
            self.next_scan = Instant::now() + limits::LOOK_EVERY;
        }
        // A reload may have shortened an interval.
        if is_scan_due || now >= self.next_tick {
            self.tick(now);
        }
        let gathered = Instant::now() + self.shared.gather();
        for plugin in self.roster.staying() {
            if plugin.poll.begin(&plugin.handle, Order::Poll) {
                self.readings_until.get_or_insert(gathered);
            }
        }
        if self.is_over(self.readings_until, now, |plugin| &mut plugin.poll) {
            self.flush_readings();
            for plugin in self.roster.staying() {
                plugin.update.begin(&plugin.handle, Order::Update);
            }
            if std::mem::take(&mut self.is_in_cycle) {
                self.leds_until.get_or_insert(gathered);
            }
        }
        if self.leds_until.is_some()
            && self.is_over(self.leds_until, now, |plugin| &mut plugin.update)
        {
            self.leds_until = None;
            // If the thread is still writing, it picks up the newest colours next.
            let _ = self.leds.try_send(());
        }
    }

    /// Finds the plugins whose interval has ended since the last tick.
    fn tick(&mut self, now: Instant) {
        let epoch = self.epoch;
        let ticked = std::mem::replace(&mut self.ticked, now);
        let common = self.shared.options.interval;
        self.is_in_cycle |= end_of(common, epoch, ticked) <= now;
        self.next_tick = end_of(common, epoch, now);
        for plugin in self.roster.plugins.values_mut() {
            let status = plugin.handle.status.lock();
            self.next_tick = self.next_tick.min(end_of(status.interval, epoch, now));
            if end_of(status.interval, epoch, ticked) <= now {
                plugin.poll.is_due |= !plugin.poll.is_under_way && plugin.rests_until <= now;
                plugin.update.is_due |= status.is_display;
            }
        }
    }

    /// Whether all calls of one kind have finished or timed out. Late calls are not awaited again.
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

    /// Records buffered readings. Empty cycles are recorded too, so the recorder can detect silent sensors.
    fn flush_readings(&mut self) {
        self.readings_until = None;
        if self.is_in_cycle || !self.readings.is_empty() {
            (self.record)(std::mem::take(&mut self.readings));
        }
    }

    /// Records the pending readings at once if any of them come from `plugin`.
    fn flush_readings_of(&mut self, plugin: &str) {
        if self.readings.iter().any(|reading| reading.plugin == plugin) {
            (self.record)(std::mem::take(&mut self.readings));
        }
    }

    fn handle(&mut self, rank: &Rank, news: PluginEvent) {
        let Some(plugin) = self.roster.plugins.get_mut(rank) else { return };
        match news {
            PluginEvent::Started => {
                let status = plugin.handle.status.lock();
                plugin.poll.is_due = true;
                plugin.update.is_due = status.is_display;
                plugin.rests_until = Instant::now() + status.interval / 2;
            }
            PluginEvent::Due => plugin.poll.is_due = true,
            PluginEvent::Polled(readings) => {
                plugin.poll.end();
                // Flush first, since the recorder accepts one reading per series in each batch.
                self.flush_readings_of(&rank.name);
                self.readings.extend(readings);
            }
            PluginEvent::Updated => plugin.update.end(),
            PluginEvent::Ended => {
                // Flush first, since `althing plugins remove` deletes the readings as soon as the plugin is unlisted.
                self.flush_readings_of(&rank.name);
                self.roster.plugins.remove(rank);
            }
        }
    }

    /// Stops all plugins, letting them save their state.
    fn end(mut self, events: &Receiver<Event>) {
        self.roster.plugins.values_mut().for_each(RunningPlugin::leave);
        let until = Instant::now() + limits::STOP_MAX;
        while !self.roster.plugins.is_empty()
            && let Ok(event) = events.recv_timeout(until.saturating_duration_since(Instant::now()))
        {
            let Event::Plugin(rank, news) = event else { continue };
            self.handle(&rank, news);
        }
        for rank in self.roster.plugins.keys() {
            let plugin = &rank.name;
            tracing::warn!(plugin, "a plugin did not stop in time; its latest state was not saved");
        }
        self.flush_readings();
        // The handles refer back to `shared`, so this breaks a reference cycle.
        *self.shared.overview.lock() = Default::default();
    }
}

/// The end of the interval that contains `time`.
fn end_of(interval: Duration, epoch: Instant, time: Instant) -> Instant {
    let passed_ns = (time - epoch).as_nanos() % interval.as_nanos().max(1);
    time + interval - Duration::from_nanos(u64::try_from(passed_ns).unwrap_or_default())
}
