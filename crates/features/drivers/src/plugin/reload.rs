//! A new version starts beside the old one, and takes over between two polls.

use super::{Order, Plugin};
use crate::{cycle::PluginEvent, edge, instance::Instance, plan::Plan, reach::Reach};
use althing_plugins::Level;
use std::{
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

/// A version waiting to be activated.
pub(super) struct PendingVersion {
    plan: Result<Box<Plan>, String>,
    pub(super) reach: Arc<Reach>,
}

/// The result of loading and starting a version.
pub(crate) struct LoadResult {
    /// Identifies the [`PendingVersion`] that was loaded.
    reach: Arc<Reach>,
    instance: Result<Instance, String>,
    took: Duration,
}

impl Plugin {
    pub(super) fn change(&mut self, plan: Result<Box<Plan>, String>) {
        let new = plan.as_deref().ok();
        self.next = None;
        self.shown.reload_error = None;
        if let Some(file) = new.and_then(|plan| plan.file.path.file_name()) {
            self.shown.file = Some(file.to_string_lossy().into());
        }
        match &self.version {
            // The owner has reverted a change.
            Some(version) if Some(&version.plan) == new => return,
            Some(_) => {}
            None => {
                self.failures = 0;
                self.retry = None;
            }
        }
        let bus = new.and_then(|plan| plan.foreign_bus.clone());
        let reach = Arc::new(Reach::new(&self.name, &self.shared, &self.handle.lines, bus));
        self.next = Some(PendingVersion { plan, reach });
        self.load();
    }

    /// Starts the next version on a thread of its own, since compiling may take long. One such thread runs
    /// at a time, however often the file changes.
    pub(super) fn load(&mut self) {
        let Some(next) = self.next.as_ref().filter(|_| !self.is_loading) else { return };
        let (plan, reach) = match next.plan.clone() {
            Ok(plan) => (*plan, Arc::clone(&next.reach)),
            Err(mistake) => return self.refuse(&mistake),
        };
        let handle = Arc::clone(&self.handle);
        let start = move || {
            let begun = Instant::now();
            let version = reach.shared.loader.load(plan, Arc::clone(&reach));
            let instance = version.and_then(|version| Instance::start(&Arc::new(version)));
            handle.order(Order::Loaded(Box::new(LoadResult {
                reach,
                instance,
                took: begun.elapsed(),
            })));
        };
        match thread::Builder::new().name(format!("{} starts", self.name)).spawn(start) {
            Ok(_) => self.is_loading = true,
            Err(error) => self.refuse(&format!("cannot start a thread for it: {error}")),
        }
    }

    pub(super) fn loaded(&mut self, LoadResult { reach, instance, took }: LoadResult) {
        self.is_loading = false;
        if !self.next.as_ref().is_some_and(|next| Arc::ptr_eq(&next.reach, &reach)) {
            return self.load();
        }
        if let Err(reason) = instance.and_then(|instance| self.hand_over(instance, took)) {
            self.refuse(&reason);
            // Retry if the permission was granted during startup.
            if reach.forget_granted() {
                self.load();
            }
        }
    }

    /// Transfers state to `new` and activates it. Polls run on this thread, so none can occur between save and swap.
    fn hand_over(&mut self, new: Instance, took: Duration) -> Result<(), String> {
        if let Err(reason) = self.save() {
            if self.instance.is_none() {
                // The trap destroyed the instance, so restart the old version immediately.
                self.retry = Some(Instant::now());
            }
            // Only block the reload once, or a broken `save` could never be replaced.
            if !std::mem::replace(&mut self.is_state_given_up, true) {
                return Err(format!(
                    "the old version could not save its state: {reason}; to continue from the last saved state, \
                     install or `touch` the file again"
                ));
            }
            self.warn(&format!("{reason}; the new version gets the last saved state"));
        }
        self.saved.restore(&new)?;
        self.watch = edge::watch(&new.version)?;
        if self.version.replace(Arc::clone(&new.version)).is_some() {
            self.shown.reloads += 1;
            self.handle.lines.add(Level::Info, "reloaded");
            tracing::info!(plugin = self.name, "a plugin was reloaded");
        }
        self.next = None;
        self.shown.reload_error = None;
        self.failures = 0;
        self.is_state_given_up = false;
        self.shared.lights.retain(&self.name, |_| false);
        self.report.expect_other_series();
        self.run(new, took);
        self.answer(PluginEvent::Started);
        Ok(())
    }

    /// Rejects the pending version. Any old version stays.
    fn refuse(&mut self, reason: &str) {
        if self.version.is_none() {
            self.fail(reason);
            if self.failures == 1 {
                self.answer(PluginEvent::Due);
            }
            return;
        }
        let reason = self.in_short(reason);
        self.handle.lines.add(Level::Error, &format!("not reloaded: {reason}"));
        let plugin = &self.name;
        tracing::warn!(
            plugin,
            reason,
            "a plugin could not be reloaded; the old version keeps running"
        );
        self.shown.reload_error = Some(reason);
    }
}
