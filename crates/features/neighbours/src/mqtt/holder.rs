//! The life of a member towards the broker: it waits for the lease, talks, and gives the lease up.

use super::{
    Trouble,
    inbox::Inbox,
    session,
    settings::Settings,
    status::{self, LEASE, REPORT, Report},
};
use crate::{lease::Lease, neighbours::Site, stored};
use althing_protocol::{Backoff, Result};
use althing_realm::{Freshness, now_us};
use std::{
    convert::Infallible,
    sync::Arc,
    time::{Duration, Instant},
};
use tokio::{sync::watch, time::sleep};
use tokio_util::sync::CancellationToken;

/// Between two looks at the settings, and between two reports.
const LOOK: Duration = Duration::from_millis(500);
/// The pause after a failure doubles, from the first of these times to the second.
const PAUSE_MIN: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);

pub(crate) async fn run(site: Arc<Site>, stopping: CancellationToken) {
    while let Some((lease, settings)) = stopping.run_until_cancelled(wait_for_lease(&site)).await {
        tokio::select! {
            // A node that wakes from a long sleep must see its deadline before it says a word.
            biased;
            error = lease.keep() => {
                tracing::warn!(%error, "this node leaves the broker");
                continue;
            }
            () = stopping.cancelled() => {}
            () = Box::pin(hold(&site, &lease, settings)) => {}
        }
        lease.release().await;
    }
}

/// Writes only if a broker is set and the lease is free. `status` tells people why no node gets the lease.
async fn wait_for_lease(site: &Arc<Site>) -> (Lease, Settings) {
    let mut applied = site.realm.applied();
    loop {
        applied.mark_unchanged();
        let is_set = match try_lease(site).await {
            Ok(Some(taken)) => return taken,
            Ok(None) => false,
            Err(_) => true,
        };
        sleep(LOOK).await;
        if !is_set {
            let _ = applied.changed().await;
        }
    }
}

async fn try_lease(site: &Arc<Site>) -> Result<Option<(Lease, Settings)>> {
    let Some(settings) = read(site).await? else { return Ok(None) };
    let view = site.realm.view(Freshness::Local).await?;
    if status::obstacle(site, &view).await.is_some() {
        return Ok(None);
    }
    let ttl = Duration::from_secs(settings.broker.lease_s.into());
    let lease = Lease::take(site, LEASE, "the connection to the MQTT broker", ttl).await?;
    Ok(Some((lease, settings)))
}

async fn read(site: &Site) -> Result<Option<Settings>> {
    site.capsules.look(Freshness::Local, |_, view| Settings::read(view)).await
}

/// Returns when the settings ask for another lease, or for none.
async fn hold(site: &Site, lease: &Lease, first: Settings) {
    let (changes, settings) = watch::channel(first);
    let (reports, reported) = watch::channel(None);
    let inbox = Inbox::default();
    tokio::select! {
        () = follow(site, lease, &changes) => {}
        never = talk(site, &settings, &inbox, &reports) => match never {},
        never = inbox.record(site, &settings) => match never {},
        never = write_reports(lease, reported) => match never {},
    }
}

async fn follow(site: &Site, lease: &Lease, changes: &watch::Sender<Settings>) {
    let mut applied = site.realm.applied();
    while let Ok(Some(settings)) = read(site).await {
        if lease.ttl != Duration::from_secs(settings.broker.lease_s.into()) {
            return;
        }
        changes.send_replace(settings);
        sleep(LOOK).await;
        let _ = applied.changed().await;
    }
}

/// Keeps a connection to the broker that the settings name.
async fn talk(
    site: &Site,
    settings: &watch::Receiver<Settings>,
    inbox: &Inbox,
    reports: &watch::Sender<Option<Report>>,
) -> Infallible {
    loop {
        let (mut later, revision) = (settings.clone(), settings.borrow().revision);
        let tell = |is_connected: bool, trouble: Option<Trouble>| {
            let report = Report {
                member: site.realm.me(),
                revision,
                is_connected,
                trouble,
                since_us: now_us(),
            };
            reports.send_if_modified(|last| report.replace(last));
        };
        let changed = async { drop(later.wait_for(|now| now.revision != revision).await) };
        let tries = async {
            let mut backoff = Backoff::new(PAUSE_MIN, PAUSE_MAX);
            loop {
                let begun = Instant::now();
                let Err(trouble) =
                    session::run(site, settings, inbox, |rest| tell(true, rest)).await;
                tell(false, Some(trouble));
                sleep(backoff.pause_after(begun.elapsed())).await;
            }
        };
        tokio::select! {
            biased;
            () = changed => {}
            () = tries => {}
        }
    }
}

/// Writes each new report into the realm, where all nodes see it.
async fn write_reports(lease: &Lease, mut reported: watch::Receiver<Option<Report>>) -> Infallible {
    loop {
        let _ = reported.changed().await;
        let value = stored::encode(&*reported.borrow_and_update());
        if async { lease.put(REPORT, value?).await }.await.is_err() {
            reported.mark_changed();
        }
        sleep(LOOK).await;
    }
}
