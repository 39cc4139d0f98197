//! Keeps the running plugins in sync with the folder and `permission.toml`.

use crate::{
    drivers::{Overview, Shared},
    limits::NOTICES_MAX,
    plan::{self, DesiredState, Rank},
    plugin::{Order, Plugin},
    shown::{PluginHandle, PluginShown},
};
use althing_operations::text::on_one_line;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Instant,
};

/// The scheduler's state for a running plugin.
pub(crate) struct RunningPlugin {
    pub(crate) handle: Arc<PluginHandle>,
    /// Whether the plugin is stopping. A replacement with the same name must wait for its saved state.
    pub(crate) is_leaving: bool,
    pub(crate) poll: Call,
    pub(crate) update: Call,
    /// Earliest time for the second poll, since sensors need a pause after the first.
    pub(crate) rests_until: Instant,
}

/// Tracks one kind of plugin call. At most one is in flight, so requests cannot pile up.
#[derive(Default)]
pub(crate) struct Call {
    pub(crate) is_due: bool,
    pub(crate) is_under_way: bool,
    /// Whether the cycle should briefly wait for the result.
    pub(crate) is_awaited: bool,
}

#[derive(Default)]
pub(crate) struct Roster {
    pub(crate) plugins: BTreeMap<Rank, RunningPlugin>,
    /// Desired states found by the last scan.
    seen: Option<BTreeMap<Rank, DesiredState>>,
    /// Desired states last sent to the plugins.
    applied: BTreeMap<Rank, DesiredState>,
    off: BTreeMap<Rank, PluginShown>,
    /// The notices of the last scan.
    noticed: BTreeSet<String>,
    /// The notices that are shown and have been logged.
    notices: Vec<String>,
}

impl Roster {
    /// Scans for added, changed or removed plugins and permissions.
    pub(crate) fn refresh(&mut self, shared: &Arc<Shared>) {
        if shared.permissions.refresh() {
            self.plugins.values().for_each(|plugin| plugin.handle.order(Order::Permit));
        }
        let options = &shared.options;
        let folder_notices = match plan::scan(&options.dir, &options.settings) {
            Ok(plans) => [self.apply(shared, plans.plugins), plans.notices].concat(),
            Err(error) => vec![format!(
                "{}: {error}; the plugins are left as they are",
                options.dir.display()
            )],
        };
        let names: Vec<_> = self.applied.keys().map(|rank| rank.name.as_str()).collect();
        let mut notices: Vec<_> =
            self.plugins.values().filter_map(|plugin| plugin.handle.notice()).collect();
        notices.extend(shared.lights.notices());
        notices.extend(shared.permissions.notices(&names));
        notices.extend(folder_notices);
        self.notice(notices);
        let handles =
            self.plugins.iter().map(|(rank, plugin)| (rank.clone(), Arc::clone(&plugin.handle)));
        *shared.overview.lock() = Overview {
            handles: handles.collect(),
            off: self.off.clone(),
            notices: self.notices.clone(),
        };
    }

    /// Iterates over the plugins that are not stopping.
    pub(crate) fn staying(&mut self) -> impl Iterator<Item = &mut RunningPlugin> {
        self.plugins.values_mut().filter(|plugin| !plugin.is_leaving)
    }

    /// Applies each change that two consecutive scans agree on, so that a file is left alone while it is being
    /// written. Returns notices.
    fn apply(&mut self, shared: &Arc<Shared>, found: BTreeMap<Rank, DesiredState>) -> Vec<String> {
        let seen = self.seen.take();
        let is_settled =
            |rank: &Rank| seen.as_ref().is_none_or(|it| it.get(rank) == found.get(rank));
        let has_changed =
            |rank: &&Rank| self.applied.get(rank) != found.get(rank) && is_settled(rank);
        let changed: BTreeSet<_> =
            found.keys().chain(self.applied.keys()).filter(has_changed).cloned().collect();
        let notices = changed
            .iter()
            .filter_map(|rank| self.set(shared, rank, found.get(rank)).err())
            .collect();
        self.seen = Some(found);
        notices
    }

    fn set(
        &mut self,
        shared: &Arc<Shared>,
        rank: &Rank,
        desired: Option<&DesiredState>,
    ) -> Result<(), String> {
        let name = &rank.name;
        match (desired, self.plugins.get_mut(rank)) {
            (_, Some(plugin)) if plugin.is_leaving => return Ok(()),
            (Some(DesiredState::On(plan)), Some(plugin)) => {
                plugin.handle.order(Order::Change(plan.clone()))
            }
            (Some(DesiredState::On(plan)), None) => {
                let handle = Plugin::spawn(name, shared)
                    .map_err(|error| format!("cannot start a thread for {name}: {error}"))?;
                handle.order(Order::Change(plan.clone()));
                self.plugins.insert(rank.clone(), RunningPlugin::new(handle));
            }
            (Some(DesiredState::Off) | None, Some(plugin)) => {
                tracing::info!(plugin = name, "a plugin was unloaded");
                plugin.leave();
            }
            (Some(DesiredState::Off) | None, None) => {}
        }
        match desired {
            Some(DesiredState::Off) => self.off.insert(rank.clone(), PluginShown::new(name, "off")),
            _ => self.off.remove(rank),
        };
        match desired {
            Some(desired) => self.applied.insert(rank.clone(), desired.clone()),
            None => self.applied.remove(rank),
        };
        Ok(())
    }

    /// Logs each notice once. Skips those seen in only one scan, which come from partly written files.
    fn notice(&mut self, mut found: Vec<String>) {
        let more = found.len().saturating_sub(NOTICES_MAX);
        found.truncate(NOTICES_MAX);
        found.extend((more > 0).then(|| format!("{more} more notices are not shown")));
        let shorten = |text: &String| on_one_line(text, crate::limits::REASON_CHARS_MAX);
        let mut notices: Vec<_> = found.iter().map(shorten).collect();
        let before = std::mem::replace(&mut self.noticed, notices.iter().cloned().collect());
        notices.retain(|notice| before.contains(notice));
        for notice in notices.iter().filter(|notice| !self.notices.contains(notice)) {
            tracing::warn!("plugins: {notice}");
        }
        self.notices = notices;
    }
}

impl RunningPlugin {
    fn new(handle: Arc<PluginHandle>) -> Self {
        Self {
            handle,
            is_leaving: false,
            poll: Call::default(),
            update: Call::default(),
            rests_until: Instant::now(),
        }
    }

    pub(crate) fn leave(&mut self) {
        self.is_leaving = true;
        self.handle.order(Order::End);
    }
}

impl Call {
    /// Sends `order` if the call is due and not already running. Returns whether it did.
    pub(crate) fn begin(&mut self, handle: &PluginHandle, order: Order) -> bool {
        let begins = self.is_due && !self.is_under_way;
        if begins {
            let is_awaited = !handle.status.lock().is_slow;
            *self = Self { is_due: false, is_under_way: true, is_awaited };
            handle.order(order);
        }
        begins
    }

    pub(crate) fn end(&mut self) {
        self.is_under_way = false;
        self.is_awaited = false;
    }
}
