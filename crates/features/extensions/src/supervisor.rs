//! Follows the log once per node, maintains each extension's shared state, and fills all queues.

use crate::{
    App, Extensions, instance_loop,
    letter::is_model,
    placement::PlacementFacts,
    record::{RECORDS, Record},
    shared_state::SharedState,
};
use althing_context::Followed;
use althing_protocol::{Error, Result};
use althing_realm::{ChangedKey, Freshness, GrantTable, View, blocking, blocking_with, kv};
use std::{
    collections::BTreeSet,
    mem::replace,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{select, time::sleep};

/// Poll interval for this node's leadership and labels, and for the records if it is not following the log.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// Waking a guest costs far more than an event does, so the supervisor sleeps this long per woken consumer to batch the
/// next events.
const REST_EACH: Duration = Duration::from_millis(1);
const REST_MAX: Duration = Duration::from_millis(100);

struct Supervisor {
    extensions: Arc<Extensions>,
    /// The log index up to which the cached records are current.
    position: u64,
    grants: Arc<GrantTable>,
    /// The time and log position at which the labels were last read.
    labelled: Option<(Instant, u64)>,
    /// Consumers woken since the last sleep.
    woken: u32,
}

pub(crate) async fn run(extensions: Arc<Extensions>) {
    let stopping = extensions.node.stopping().clone();
    let mut supervisor =
        Supervisor { extensions, position: 0, grants: Arc::default(), labelled: None, woken: 0 };
    // Let each read finish, since a cancelled read's thread would keep the realm alive after shutdown.
    while !stopping.is_cancelled() {
        match supervisor.step().await {
            Ok(true) => {}
            Ok(false) => drop(stopping.run_until_cancelled(supervisor.wait()).await),
            Err(error) => {
                tracing::debug!(%error, "the extensions are waiting for the log");
                althing_context::note_error(&error);
                stopping.run_until_cancelled(sleep(POLL_INTERVAL)).await;
            }
        }
    }
}

impl Supervisor {
    /// Returns whether there is more to read right away.
    async fn step(&mut self) -> Result<bool> {
        let extensions = Arc::clone(&self.extensions);
        let applied = *extensions.realm().applied().borrow();
        let leads = extensions.realm().leads();
        extensions.standing.send_if_modified(|now| replace(&mut now.leads, leads) != leads);
        if applied > self.position {
            self.advance(applied).await?;
            let (grants, _) = extensions.realm().grants()?;
            if !Arc::ptr_eq(&grants, &self.grants) {
                self.grants = grants;
                extensions.mended.send_replace(());
            }
        }
        self.read_labels().await?;
        Ok(extensions.catch_up(self.position).await? || applied > self.position)
    }

    /// Whether to tail the log. Nodes without consumers skip that cost, except a leader about to start a staged
    /// extension.
    fn follows(&self) -> bool {
        let Extensions { queues, shared_states, .. } = &*self.extensions;
        let may_start = |it: &Arc<SharedState>| !it.record().only_serves();
        !queues.is_empty()
            || (self.extensions.realm().leads() && shared_states.lock().values().any(may_start))
    }

    async fn wait(&mut self) {
        if self.woken > 0 {
            sleep(REST_MAX.min(REST_EACH * std::mem::take(&mut self.woken))).await;
        }
        let mut applied = self.extensions.realm().applied();
        let queues = &self.extensions.queues;
        let poll = async {
            sleep(POLL_INTERVAL).await;
            // Without an extension, only an entry that installs one brings work.
            if self.extensions.shared_states.lock().is_empty() {
                drop(
                    self.extensions
                        .realm()
                        .applied()
                        .wait_for(|index| *index > self.position)
                        .await,
                );
            }
        };
        select! {
            Ok(_) = applied.wait_for(|index| *index > self.position), if self.follows() => {}
            () = queues.hungry.notified() => {}
            () = poll => {}
        }
    }

    /// Reads the next page of the log. Scans all records instead if the node is not following the log, or the page is
    /// gone.
    async fn advance(&mut self, applied: u64) -> Result<()> {
        if self.position > 0 && self.follows() {
            let read = self.extensions.read_page(self.position + 1, applied, Extensions::follow);
            if let Followed::Entries(last, woken) = read.await? {
                (self.position, self.woken) = (last, self.woken.saturating_add(woken));
                return Ok(());
            }
        }
        let this = Arc::clone(&self.extensions);
        let scan = self.extensions.node.read(Freshness::Local, move |view| this.scan(view));
        self.position = scan.await?;
        Ok(())
    }

    async fn read_labels(&mut self) -> Result<()> {
        let is_fresh = |(time, position): (Instant, u64)| {
            position == self.position || time.elapsed() < POLL_INTERVAL
        };
        if self.labelled.is_some_and(is_fresh) || self.extensions.shared_states.lock().is_empty() {
            return Ok(());
        }
        let realm = self.extensions.realm();
        let members = blocking_with(realm, |realm| realm.members()).await?;
        let member = members.into_iter().find(|one| one.id == realm.me());
        let changes = |now: &mut PlacementFacts| replace(&mut now.member, member.clone()) != member;
        self.extensions.standing.send_if_modified(changes);
        self.labelled = Some((Instant::now(), self.position));
        Ok(())
    }
}

impl Extensions {
    /// Refreshes the extensions affected by `changes`. Blocking.
    fn follow(self: &Arc<Self>, view: &View, changes: &[Vec<ChangedKey>]) -> Result<()> {
        let keys = || changes.iter().flatten().map(|change| &change.key);
        let names: BTreeSet<_> =
            keys().filter_map(|key| key.strip_prefix(RECORDS.as_bytes())).collect();
        for name in names {
            self.refresh(view, &String::from_utf8_lossy(name))?;
        }
        if keys().any(|key| is_model(key)) {
            self.mended.send_replace(());
        }
        Ok(())
    }

    /// Scans all records, and returns the new position. Blocks.
    pub(crate) fn scan(self: &Arc<Self>, view: &View) -> Result<u64> {
        let mut names: BTreeSet<_> = self.shared_states.lock().keys().cloned().collect();
        names.extend(Record::names(view)?);
        names.iter().try_for_each(|name| self.refresh(view, name))?;
        Ok(view.applied().index)
    }

    /// Returns an extension's shared state as of `read`, without waiting for the supervisor.
    pub(crate) async fn current(
        self: &Arc<Self>,
        read: Freshness,
        name: &str,
    ) -> Result<Option<Arc<SharedState>>> {
        if !self.is_supervising() {
            return Err(Error::unavailable(
                "this node is an observer, or is shutting down; try another node",
            ));
        }
        let view = self.realm().view(read).await?;
        // Every request reads this one key, so it is in memory. A blocking thread would cost more than the read.
        if !self.is_current(&view, name)? {
            let this = Arc::clone(self);
            let name = name.to_owned();
            blocking(move || this.refresh(&view, &name)).await?;
        }
        Ok(self.shared_state(name))
    }

    pub(crate) fn is_supervising(&self) -> bool {
        !self.realm().observes() && !self.node.stopping().is_cancelled()
    }

    fn publish_app(&self, name: &str, app: Option<App>) {
        self.apps.send_if_modified(|apps| {
            if apps.get(name) == app.as_ref() {
                return false;
            }
            match app {
                Some(app) => Arc::make_mut(apps).insert(name.to_owned(), app),
                None => Arc::make_mut(apps).remove(name),
            };
            true
        });
    }

    fn is_current(&self, view: &View, name: &str) -> Result<bool> {
        let known = self.shared_state(name).map_or(0, |known| known.record().revision);
        Ok(kv::revision(view, &format!("{RECORDS}{name}"))? == known)
    }

    /// Creates, updates or removes one extension's shared state, if it differs from `view`. Blocks.
    fn refresh(self: &Arc<Self>, view: &View, name: &str) -> Result<()> {
        if self.is_current(view, name)? {
            return Ok(());
        }
        // A request may have published a record that is newer than `view`.
        let _refreshing = self.refreshing.lock();
        let view = &self.realm().local_view();
        if self.is_current(view, name)? {
            return Ok(());
        }
        let known = self.shared_state(name).map(|shared_state| shared_state.record());
        // One damaged record must not stop the other extensions.
        let record = Record::get(view, name)
            .inspect_err(|error| tracing::warn!(%error, "an extension is not running"))
            .unwrap_or_default();
        self.publish_app(name, record.as_ref().and_then(App::of));
        let mut shared_states = self.shared_states.lock();
        // Since the last scan, the extension may have been removed, and another one installed under its name.
        if record.as_ref().map(|it| it.created) != known.map(|it| it.created) {
            shared_states.remove(name).iter().for_each(|shared_state| shared_state.ended.cancel());
        }
        match (record, shared_states.get(name)) {
            (None, _) => {}
            (Some(record), Some(shared_state)) => shared_state.set_record(record),
            (Some(record), None) => {
                let shared_state =
                    SharedState::new(name.to_owned(), record, self.node.stopping().child_token());
                shared_states.insert(name.to_owned(), Arc::clone(&shared_state));
                self.node.spawn_graceful(format!("running {name}"), self, move |extensions| {
                    instance_loop::run(extensions, Arc::clone(&shared_state))
                });
            }
        }
        Ok(())
    }
}
