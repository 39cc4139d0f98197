//! Keeps the plugins that run in step with the folder and with `permission.toml`.

use crate::{
    drivers::{Shared, Told},
    limits::NOTICES_MAX,
    plan::{self, Rank, Wanted},
    plugin::{Order, Plugin},
    shown::{Card, PluginShown},
};
use althing_operations::text::on_one_line;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Instant,
};

/// A plugin that has a thread, as the cycle sees it.
pub(crate) struct RunningPlugin {
    pub(crate) card: Arc<Card>,
    /// It was told to end. A plugin of the same name waits, because it needs the saved state.
    pub(crate) is_leaving: bool,
    pub(crate) poll: Call,
    pub(crate) update: Call,
    /// A sensor needs a rest between its first poll and the next.
    pub(crate) rests_until: Instant,
}

/// One kind of call. A plugin never has two of a kind under way, so orders cannot pile up.
#[derive(Default)]
pub(crate) struct Call {
    pub(crate) is_due: bool,
    pub(crate) is_under_way: bool,
    /// The cycle waits a little for the answer.
    pub(crate) is_awaited: bool,
}

#[derive(Default)]
pub(crate) struct Roster {
    pub(crate) plugins: BTreeMap<Rank, RunningPlugin>,
    /// What the last look found, and what the plugins were told.
    seen: Option<BTreeMap<Rank, Wanted>>,
    taken: BTreeMap<Rank, Wanted>,
    off: BTreeMap<Rank, PluginShown>,
    /// The notices of the last look, and those that the owner was told.
    noticed: BTreeSet<String>,
    notices: Vec<String>,
}

impl Roster {
    /// Looks for plugins and permissions that came, changed or went.
    pub(crate) fn look(&mut self, shared: &Arc<Shared>) {
        if shared.permissions.look() {
            self.plugins.values().for_each(|plugin| plugin.card.order(Order::Permit));
        }
        let options = &shared.options;
        let mut notices = match plan::look(&options.dir, &options.settings) {
            Ok(plans) => [self.take(shared, plans.plugins), plans.notices].concat(),
            Err(error) => vec![format!("{}: {error}; no plugin changes", options.dir.display())],
        };
        let names: Vec<_> = self.taken.keys().map(|(_, name)| name.as_str()).collect();
        notices.splice(..0, shared.permissions.notices(&names));
        notices.splice(..0, shared.lights.notices());
        notices.splice(..0, self.plugins.values().filter_map(|plugin| plugin.card.notice()));
        self.notice(notices);
        let cards =
            self.plugins.iter().map(|(rank, plugin)| (rank.clone(), Arc::clone(&plugin.card)));
        *shared.told.lock() =
            Told { cards: cards.collect(), off: self.off.clone(), notices: self.notices.clone() };
    }

    /// The plugins that still take calls.
    pub(crate) fn staying(&mut self) -> impl Iterator<Item = &mut RunningPlugin> {
        self.plugins.values_mut().filter(|plugin| !plugin.is_leaving)
    }

    /// Acts on each change that two looks in a row agree on: a file that is being written is left alone.
    /// Returns notices.
    fn take(&mut self, shared: &Arc<Shared>, found: BTreeMap<Rank, Wanted>) -> Vec<String> {
        let seen = self.seen.take();
        let is_settled =
            |rank: &Rank| seen.as_ref().is_none_or(|it| it.get(rank) == found.get(rank));
        let is_news = |rank: &&Rank| self.taken.get(rank) != found.get(rank) && is_settled(rank);
        let news: BTreeSet<_> =
            found.keys().chain(self.taken.keys()).filter(is_news).cloned().collect();
        let notices =
            news.iter().filter_map(|rank| self.set(shared, rank, found.get(rank)).err()).collect();
        self.seen = Some(found);
        notices
    }

    fn set(
        &mut self,
        shared: &Arc<Shared>,
        rank: &Rank,
        wanted: Option<&Wanted>,
    ) -> Result<(), String> {
        let name = &rank.1;
        match (wanted, self.plugins.get_mut(rank)) {
            (_, Some(plugin)) if plugin.is_leaving => return Ok(()),
            (Some(Wanted::On(plan)), Some(plugin)) => {
                plugin.card.order(Order::Change(plan.clone()))
            }
            (Some(Wanted::On(plan)), None) => {
                let card = Plugin::spawn(name, shared)
                    .map_err(|error| format!("{name} waits for a thread: {error}"))?;
                card.order(Order::Change(plan.clone()));
                let ((poll, update), rests_until) = (Default::default(), Instant::now());
                let plugin = RunningPlugin { card, is_leaving: false, poll, update, rests_until };
                self.plugins.insert(rank.clone(), plugin);
            }
            (Some(Wanted::Off) | None, Some(plugin)) => {
                tracing::info!(plugin = name, "a plugin is unloaded");
                plugin.leave();
            }
            (Some(Wanted::Off) | None, None) => {}
        }
        match wanted {
            Some(Wanted::Off) => self.off.insert(rank.clone(), PluginShown::new(name, "off")),
            _ => self.off.remove(rank),
        };
        match wanted {
            Some(wanted) => self.taken.insert(rank.clone(), wanted.clone()),
            None => self.taken.remove(rank),
        };
        Ok(())
    }

    /// Logs each notice once. A notice that lasts for one look only is about a file on its way.
    fn notice(&mut self, mut found: Vec<String>) {
        let more = found.len().saturating_sub(NOTICES_MAX);
        found.truncate(NOTICES_MAX);
        found.extend((more > 0).then(|| format!("{more} more notices are left out")));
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
    pub(crate) fn leave(&mut self) {
        self.is_leaving = true;
        self.card.order(Order::End);
    }
}

impl Call {
    /// Gives `order` if the call is due and can begin. Returns whether it did.
    pub(crate) fn begin(&mut self, card: &Card, order: Order) -> bool {
        let begins = self.is_due && !self.is_under_way;
        if begins {
            let is_awaited = !card.status.lock().is_slow;
            *self = Self { is_due: false, is_under_way: true, is_awaited };
            card.order(order);
        }
        begins
    }

    pub(crate) fn end(&mut self) {
        (self.is_under_way, self.is_awaited) = (false, false);
    }
}
