//! The life cycle of a plugin: polling, failing and restarting. Each plugin has its own thread, so one that hangs
//! blocks only itself.

mod reload;
mod report;
mod saved;

use crate::{
    cycle::PluginEvent,
    drivers::Shared,
    edge::Watch,
    instance::{CallResult, Instance},
    latest::micros,
    limits,
    loader::Version,
    permit::Access,
    plan::Plan,
    shown::{PluginHandle, PluginShown, Status},
};
use althing_operations::text::on_one_line;
use althing_plugins::{Ended, Level, now_us};
use althing_readings::Measurement;
use reload::{LoadResult, PendingVersion};
use report::Report;
use saved::SavedState;
use std::{
    io,
    sync::{
        Arc,
        mpsc::{self, Receiver, Sender},
    },
    thread,
    time::{Duration, Instant},
};

/// A message to a plugin's thread.
pub(crate) enum Order {
    /// Answered with [`PluginEvent::Polled`], even if the plugin is not a driver or is not running.
    Poll,
    /// Answered with [`PluginEvent::Updated`].
    Update,
    /// Requests HTML by the deadline `until`. Plugins that are not pages just drop `html`.
    Render { json: String, until: Instant, html: Sender<Result<String, Ended>> },
    /// The file or the settings have changed.
    Change(Result<Box<Plan>, String>),
    /// The loader thread has finished.
    Loaded(Box<LoadResult>),
    /// The permissions have changed.
    Permit,
    /// Answered with [`PluginEvent::Ended`].
    End,
}

pub(crate) struct Plugin {
    name: String,
    shared: Arc<Shared>,
    handle: Arc<PluginHandle>,
    shown: PluginShown,
    /// The most recently activated version.
    version: Option<Arc<Version>>,
    /// The running instance, or `None` after a failure.
    instance: Option<Instance>,
    watch: Option<Watch>,
    /// The version in the folder, if it differs from `version`.
    next: Option<PendingVersion>,
    is_loading: bool,
    /// Whether the user was already warned that `version` cannot save its state.
    is_state_given_up: bool,
    /// When to restart a plugin that has no instance.
    retry: Option<Instant>,
    /// Consecutive failures.
    failures: u32,
    /// Calls since the instance started.
    age: u64,
    is_poll_slow: bool,
    saved: SavedState,
    report: Report,
}

impl Plugin {
    /// Starts the thread of the plugin `name`. The plugin waits for its first [`Order::Change`].
    pub(crate) fn spawn(name: &str, shared: &Arc<Shared>) -> io::Result<Arc<PluginHandle>> {
        let (orders, receiver) = mpsc::channel();
        let handle = Arc::new(PluginHandle::new(orders));
        let plugin = Self {
            name: name.into(),
            shared: Arc::clone(shared),
            handle: Arc::clone(&handle),
            shown: PluginShown::new(name, "starting"),
            version: None,
            instance: None,
            watch: None,
            next: None,
            is_loading: false,
            is_state_given_up: false,
            retry: None,
            failures: 0,
            age: 0,
            is_poll_slow: false,
            saved: SavedState::new(&shared.options.dir, name),
            report: Report::new(shared, name),
        };
        // Publish now, since the scheduler may read the status before the thread starts.
        plugin.publish();
        thread::Builder::new()
            .name(format!("{name} lives"))
            .spawn(move || plugin.live(&receiver))?;
        Ok(handle)
    }

    fn live(mut self, orders: &Receiver<Order>) {
        loop {
            self.run_due_work();
            self.publish();
            let wait = self.retry.map(|at| at.saturating_duration_since(Instant::now()));
            // The handle keeps the channel open, so an error is a timeout.
            let Ok(order) = orders.recv_timeout(wait.unwrap_or(limits::SAVED_EVERY)) else {
                continue;
            };
            match order {
                Order::Poll => {
                    let readings = self.poll();
                    self.answer(PluginEvent::Polled(readings));
                }
                Order::Update => {
                    self.update();
                    self.answer(PluginEvent::Updated);
                }
                Order::Render { json, until, html } if Instant::now() < until => {
                    let page = self.call(|instance| instance.render(json));
                    if let Some(page) = page {
                        // The caller may have timed out.
                        let _ = html.send(page.map(|done| done.answer));
                    }
                }
                Order::Render { .. } => {}
                Order::Change(plan) => self.change(plan),
                Order::Loaded(loaded) => self.loaded(*loaded),
                Order::Permit => self.permit(),
                Order::End => return self.end(),
            }
        }
    }

    /// Runs any timed work that is due.
    fn run_due_work(&mut self) {
        let is_old = self.age >= limits::POLLS_MAX;
        if self.instance.is_some() && (is_old || self.saved.is_due()) {
            match self.save() {
                Err(reason) if self.instance.is_none() => self.fail(&reason),
                Err(reason) => self.warn(&reason),
                Ok(()) => {}
            }
        }
        if is_old && self.instance.take().is_some() {
            self.retry = Some(Instant::now());
        }
        if self.retry.take_if(|at| *at <= Instant::now()).is_some() {
            match self.version.clone() {
                Some(version) => self.restart(&version),
                None => self.load(),
            }
        }
    }

    fn restart(&mut self, version: &Arc<Version>) {
        let begun = Instant::now();
        match Instance::start(version).and_then(|new| self.saved.restore(&new).map(|()| new)) {
            Ok(instance) => self.run(instance, begun.elapsed()),
            Err(reason) => self.fail(&reason),
        }
    }

    /// Makes `instance` the active one. `took` is its startup time.
    fn run(&mut self, instance: Instance, took: Duration) {
        self.shown.kinds = instance.kinds().into_iter().map(str::to_owned).collect();
        self.shown.world.clone_from(&instance.world);
        self.shown.start_us = micros(took);
        self.enter("running", None);
        self.instance = Some(instance);
        self.retry = None;
        self.age = 0;
    }

    fn enter(&mut self, state: &str, error: Option<String>) {
        self.shown.state = state.into();
        self.shown.error = error;
        self.shown.since_us = now_us();
    }

    fn poll(&mut self) -> Vec<Measurement> {
        let done = self.call(Instance::poll);
        let interval = self.interval();
        if let Some(reason) = &self.shown.error {
            return self.report.failed(reason, interval);
        }
        let Some(instance) = &self.instance else { return Vec::new() };
        if !instance.is_display() {
            self.failures = 0;
        }
        let done = done.and_then(Result::ok);
        self.is_poll_slow = done.as_ref().is_some_and(|done| done.took > self.shared.gather());
        self.report.measured(done, interval)
    }

    fn update(&mut self) {
        let readings = self.shared.latest.all(&self.shared.options.node);
        if let Some(Ok(_)) = self.call(|instance| instance.update(readings)) {
            self.failures = 0;
        }
    }

    /// Calls the instance and records the result.
    fn call<T>(&mut self, call: impl FnOnce(&Instance) -> CallResult<T>) -> CallResult<T> {
        let mut called = call(self.instance.as_ref()?)?;
        match &mut called {
            Ok(done) => {
                self.age += 1;
                self.shown.polls += 1;
                self.shown.poll_us = micros(done.took);
                self.shown.memory_bytes = done.memory_bytes;
                self.shared.lights.wish(&self.name, std::mem::take(&mut done.lights));
            }
            Err(ended) => {
                self.shown.late += u64::from(matches!(ended, Ended::Late(_)));
                self.fail(&ended.to_string());
            }
        }
        Some(called)
    }

    /// Saves the instance's state. A trap in `save` destroys the instance.
    fn save(&mut self) -> Result<(), String> {
        self.saved.asked = Instant::now();
        match self.instance.as_ref().and_then(Instance::save) {
            None => Ok(()),
            Some(Ok(done)) => self.saved.keep(done.answer),
            Some(Err(ended)) => {
                self.instance = None;
                Err(format!("`save` failed: {ended}"))
            }
        }
    }

    /// Records a failure and schedules a restart with exponential backoff.
    fn fail(&mut self, reason: &str) {
        let reason = self.in_short(reason);
        self.failures = self.failures.saturating_add(1);
        let pause = back_off(self.failures);
        self.handle.lines.add(Level::Error, &reason);
        tracing::warn!(plugin = self.name, reason, ?pause, "a plugin failed and will be restarted");
        // A green LED must not stay lit after its plugin has failed.
        self.shared.lights.retain(&self.name, |_| false);
        self.enter("failed", Some(reason));
        self.instance = None;
        self.retry = Some(Instant::now() + pause);
    }

    fn warn(&self, text: &str) {
        self.handle.lines.add(Level::Warn, text);
        tracing::warn!(plugin = self.name, "{text}");
    }

    /// Condenses `reason` to one line, substituting the plugin's real file name.
    fn in_short(&self, reason: &str) -> String {
        let own = format!("\"{}\"", self.shown.file.as_deref().unwrap_or(&self.name));
        // Drop Python's `^^^` markers, which are meaningless on a single line.
        let has_words = |line: &&str| !line.trim_matches(['~', '^']).is_empty();
        let lines = reason.lines().map(str::trim).filter(has_words);
        let reason = lines.collect::<Vec<_>>().join(": ").replace("\"plugin.py\"", &own);
        on_one_line(&reason, limits::REASON_CHARS_MAX)
    }

    /// Applies changed permissions. If a denied access is now allowed, runs the plugin immediately.
    fn permit(&mut self) {
        let permit = self.shared.permissions.of(&self.name);
        self.shared.lights.retain(&self.name, |at| permit.allows(&Access::Led(at)));
        if self.version.as_ref().is_some_and(|it| it.reach.forget_granted()) {
            self.retry = self.instance.is_none().then(Instant::now);
            self.shared.notify(&self.name, PluginEvent::Due);
        }
        if !self.is_loading && self.next.as_ref().is_some_and(|next| next.reach.forget_granted()) {
            self.load();
        }
    }

    fn end(mut self) {
        if let Err(reason) = self.save() {
            self.warn(&reason);
        }
        self.instance = None;
        self.watch = None;
        self.shared.lights.retain(&self.name, |_| false);
        self.shared.latest.forget(&self.name);
        self.answer(PluginEvent::Ended);
    }

    fn interval(&self) -> Duration {
        let own = self.version.as_ref().and_then(|it| it.plan.settings.interval_seconds);
        own.map_or(self.shared.options.interval, Duration::from_secs)
    }

    /// Publishes the status first, so the list is current when `news` arrives.
    fn answer(&self, news: PluginEvent) {
        self.publish();
        self.shared.notify(&self.name, news);
    }

    fn publish(&self) {
        let reaches = self.version.iter().map(|version| &version.reach);
        let reaches = reaches.chain(self.next.iter().map(|next| &next.reach));
        *self.handle.status.lock() = Status {
            shown: self.shown.clone(),
            interval: self.interval(),
            is_slow: self.instance.is_some() && (self.is_poll_slow || self.failures > 0),
            is_display: self.instance.as_ref().is_some_and(Instance::is_display),
            reaches: reaches.cloned().collect(),
        };
    }
}

fn back_off(failures: u32) -> Duration {
    Duration::from_secs(1 << failures.min(16)).min(limits::BACK_OFF_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_doubles_up_to_its_limit() {
        assert_eq!([1, 2, 3, 9, u32::MAX].map(|n| back_off(n).as_secs()), [2, 4, 8, 300, 300]);
    }
}
