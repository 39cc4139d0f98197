//! While this node leads, keeps a runner for each extension, and reads the log once for all of them.

use crate::{
    Extensions,
    extensions::lock,
    mailbox::{ENTRIES_BYTES_MAX, ENTRIES_MAX, concerns, is_model},
    record::{Progress, RECORDS, Record},
    runner::Runner,
    seat::Seat,
};
use althing_protocol::{Error, Kind, Result};
use althing_realm::{Freshness, GrantTable, LogEntry, View, changed_keys};
use std::{collections::BTreeSet, sync::Arc, time::Duration};
use tokio::time::{sleep, timeout};

/// The cursor of an extension without events follows the log in steps of this many entries.
pub(crate) const CURSOR_LAG_MAX: u64 = 16_384;
/// How often a node looks whether it leads, and whether the realm has its first extension.
const LOOK: Duration = Duration::from_millis(250);

#[derive(Clone)]
struct Supervisor {
    extensions: Arc<Extensions>,
    /// The seats know of all entries up to this one.
    position: u64,
    grants: Arc<GrantTable>,
}

pub(crate) async fn run(extensions: Arc<Extensions>) {
    let mut applied = extensions.realm().applied();
    let mut supervisor =
        Supervisor { extensions: Arc::clone(&extensions), position: 0, grants: Arc::default() };
    while !extensions.stopping.is_cancelled() {
        let mut is_failing = false;
        if !extensions.realm().leads() {
            lock(&extensions.seats).drain().for_each(|(_, seat)| seat.ended.cancel());
            supervisor.position = 0;
        } else if *applied.borrow() > supervisor.position
            && let Err(error) = supervisor.advance().await
        {
            tracing::debug!(%error, "the extensions wait for the log");
            is_failing = true;
        }
        // A realm without extensions does not pay for them with each entry.
        let is_dormant = is_failing || lock(&extensions.seats).is_empty();
        let wait = async {
            match is_dormant {
                true => sleep(LOOK).await,
                false => drop(
                    timeout(LOOK, applied.wait_for(|index| *index > supervisor.position)).await,
                ),
            }
        };
        extensions.stopping.run_until_cancelled(wait).await;
    }
}

impl Supervisor {
    async fn advance(&mut self) -> Result<()> {
        let (capsules, this) = (Arc::clone(&self.extensions.capsules), self.clone());
        let entries = match this.seats().is_empty() {
            true => Ok(Vec::new()),
            false => {
                capsules.realm().entries(self.position + 1, ENTRIES_MAX, ENTRIES_BYTES_MAX).await
            }
        };
        let position = capsules.look(Freshness::Local, move |_, view| {
            match entries.and_then(|entries| this.follow(view, &entries)) {
                Err(error) if error.kind == Kind::NotFound => this.scan(view),
                followed => followed,
            }
        });
        self.position = position.await?;
        let (grants, _) = capsules.realm().grants()?;
        if !Arc::ptr_eq(&grants, &self.grants) {
            self.grants = grants;
            self.extensions.mended.send_replace(());
        }
        Ok(())
    }

    fn seats(&self) -> Vec<Arc<Seat>> {
        lock(&self.extensions.seats).values().cloned().collect()
    }

    /// Gives the new position, or `not-found` if the entries do not tell what changed. Blocks.
    fn follow(&self, view: &View, entries: &[LogEntry]) -> Result<u64> {
        let last = entries.last().ok_or_else(|| Error::not_found("entries"))?.index;
        let mut keys = BTreeSet::new();
        for entry in entries {
            keys.extend(changed_keys(entry)?.into_iter().map(|change| change.key));
        }
        for name in keys.iter().filter_map(|key| key.strip_prefix(RECORDS.as_bytes())) {
            self.refresh(view, &String::from_utf8_lossy(name))?;
        }
        let has_model = keys.iter().any(|key| is_model(key));
        if has_model {
            self.extensions.mended.send_replace(());
        }
        let cursors_lag = last / CURSOR_LAG_MAX != self.position / CURSOR_LAG_MAX;
        for seat in self.seats() {
            let record = seat.record();
            let paths = record.events();
            if !paths.is_empty()
                && (has_model || cursors_lag || keys.iter().any(|key| concerns(paths, key)))
            {
                seat.tell(&(self.position + 1..=last));
            }
        }
        Ok(last)
    }

    /// Reads all records, and leaves it to each mailbox to find its events. Gives the new position. Blocks.
    fn scan(&self, view: &View) -> Result<u64> {
        let seated = self.seats().into_iter().map(|seat| seat.name.clone());
        for name in seated.chain(Record::names(view)?).collect::<BTreeSet<_>>() {
            self.refresh(view, &name)?;
        }
        let last = view.applied().index;
        self.seats().iter().for_each(|seat| seat.tell(&(self.position + 1..=last)));
        Ok(last)
    }

    /// Starts, tells or ends the runner of one extension. Blocks.
    fn refresh(&self, view: &View, name: &str) -> Result<()> {
        // One damaged record must not stop the other extensions.
        let record = Record::get(view, name)
            .inspect_err(|error| tracing::warn!(%error, "an extension does not run"));
        let (progress, extensions) = (Progress::get(view, name)?, &self.extensions);
        let mut seats = lock(&extensions.seats);
        match (record.unwrap_or_default(), seats.get(name)) {
            (None, _) => seats.remove(name).iter().for_each(|seat| seat.ended.cancel()),
            (Some(record), Some(seat)) => drop(seat.record.send_replace(Arc::new(record))),
            (Some(record), None) => {
                let progress =
                    progress.unwrap_or(Progress { cursor: record.revision, ..Progress::default() });
                let seat = Seat::new(
                    name.to_owned(),
                    record,
                    self.position,
                    extensions.stopping.child_token(),
                );
                seats.insert(name.to_owned(), Arc::clone(&seat));
                extensions.tasks.spawn(Runner::new(Arc::clone(extensions), seat, progress).run());
            }
        }
        Ok(())
    }
}
