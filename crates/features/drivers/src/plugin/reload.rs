//! A new version starts beside the old one, and takes over between two polls.

use super::{Order, Plugin};
use crate::{cycle::News, edge, instance::Instance, plan::Plan, reach::Reach};
use althing_plugins::Level;
use std::{
    sync::Arc,
    thread,
    time::{Duration, Instant},
};

/// A version that the owner wants, and that does not run yet.
pub(super) struct Next {
    plan: Result<Box<Plan>, String>,
    pub(super) reach: Arc<Reach>,
}

/// What came of loading and starting a version.
pub(crate) struct Loaded {
    /// Tells which [`Next`] was loaded.
    reach: Arc<Reach>,
    instance: Result<Instance, String>,
    took: Duration,
}

impl Plugin {
    pub(super) fn change(&mut self, plan: Result<Box<Plan>, String>) {
        let new = plan.as_deref().ok();
        (self.next, self.shown.reload_error) = (None, None);
        if let Some(file) = new.and_then(|plan| plan.file.path.file_name()) {
            self.shown.file = Some(file.to_string_lossy().into());
        }
        match &self.version {
            // The owner has taken a mistake back.
            Some(version) if Some(&version.plan) == new => return,
            Some(_) => {}
            None => (self.failures, self.retry) = (0, None),
        }
        let bus = new.and_then(|plan| plan.foreign_bus.clone());
        let reach = Arc::new(Reach::new(&self.name, &self.shared, &self.card.lines, bus));
        self.next = Some(Next { plan, reach });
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
        let card = Arc::clone(&self.card);
        let start = move || {
            let begun = Instant::now();
            let version = reach.shared.loader.load(plan, Arc::clone(&reach));
            let instance = version.and_then(|version| Instance::start(&Arc::new(version)));
            card.order(Order::Loaded(Box::new(Loaded { reach, instance, took: begun.elapsed() })));
        };
        match thread::Builder::new().name(format!("{} starts", self.name)).spawn(start) {
            Ok(_) => self.is_loading = true,
            Err(error) => self.refuse(&format!("no thread to start it: {error}")),
        }
    }

    pub(super) fn loaded(&mut self, Loaded { reach, instance, took }: Loaded) {
        self.is_loading = false;
        if !self.next.as_ref().is_some_and(|next| Arc::ptr_eq(&next.reach, &reach)) {
            return self.load();
        }
        if let Err(reason) = instance.and_then(|instance| self.hand_over(instance, took)) {
            self.refuse(&reason);
            // The permission may have come while the version started.
            if reach.forget_granted() {
                self.load();
            }
        }
    }

    /// No poll lies between `save` and the swap, because this thread makes the polls too.
    fn hand_over(&mut self, new: Instance, took: Duration) -> Result<(), String> {
        if let Err(reason) = self.save() {
            if self.instance.is_none() {
                // No instance survives a trap. The old version starts again at once.
                self.retry = Some(Instant::now());
            }
            // If this always held the new version back, nobody could repair a `save`.
            if !std::mem::replace(&mut self.is_state_given_up, true) {
                return Err(format!(
                    "the old version does not hand over its state: {reason}; to go on from the state \
                     that was saved last, install or `touch` the file again"
                ));
            }
            self.warn(&format!("{reason}; the new version gets the state that was saved last"));
        }
        self.saved.restore(&new)?;
        self.watch = edge::watch(&new.version)?;
        if self.version.replace(Arc::clone(&new.version)).is_some() {
            self.shown.reloads += 1;
            self.card.lines.add(Level::Info, "reloaded");
            tracing::info!(plugin = self.name, "a plugin was reloaded");
        }
        (self.next, self.shown.reload_error) = (None, None);
        (self.failures, self.is_state_given_up) = (0, false);
        self.shared.lights.retain(&self.name, |_| false);
        self.report.expect_other_series();
        self.run(new, took);
        self.answer(News::Started);
        Ok(())
    }

    /// The next version does not run. If there is an old version, that stays.
    fn refuse(&mut self, reason: &str) {
        if self.version.is_none() {
            self.fail(reason);
            if self.failures == 1 {
                self.answer(News::Due);
            }
            return;
        }
        let reason = self.in_short(reason);
        self.card.lines.add(Level::Error, &format!("not reloaded: {reason}"));
        let plugin = &self.name;
        tracing::warn!(plugin, reason, "a plugin is not reloaded; the old version stays");
        self.shown.reload_error = Some(reason);
    }
}
