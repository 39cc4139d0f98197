//! A member's MQTT loop: acquire the lease, maintain the broker connection, and release the lease.

use crate::{
    Mqtt, Trouble, connection,
    discovery::Topics,
    inbox::Inbox,
    recording::Recording,
    session,
    settings::Settings,
    status::{LEASE, REPORT, Report},
};
use althing_context::lease::{Lease, LeaseTerms};
use althing_context::records;
use althing_protocol::{Backoff, Result};
use althing_realm::{Freshness, now_us};
use futures::FutureExt as _;
use std::{
    convert::Infallible,
    sync::{Arc, atomic::AtomicBool},
    time::{Duration, Instant},
};
use tokio::{sync::watch, time::sleep};

/// Interval between settings checks, and between status reports.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// Reconnect backoff. The cap is low because a restarted broker may not queue messages until the node reconnects.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(4));
/// Lease duration for fast failover. Recording resumes within ten seconds, including the election and reconnect.
const SHORT_LEASE: Duration = Duration::from_secs(5);

/// State that persists across reconnects while this node holds the lease.
pub(crate) struct Holder<'a> {
    pub(crate) mqtt: &'a Mqtt,
    pub(crate) settings: watch::Receiver<Settings>,
    pub(crate) inbox: Inbox,
    /// Whether a reconnect has been tried since probes started timing out.
    pub(crate) has_redialled: AtomicBool,
}

pub(crate) async fn run(mqtt: Arc<Mqtt>) {
    let mqtt = &mqtt;
    let work = |lease: Arc<Lease>, ()| async move {
        if let Err(error) = hold(mqtt, &lease).await {
            althing_context::note_error(&error);
            sleep(POLL_INTERVAL).await;
        }
    };
    mqtt.node.while_leased(mqtt.node.stopping(), || terms(mqtt), work).await;
}

/// Returns the lease terms, or `None` if no broker is set.
async fn terms(mqtt: &Mqtt) -> Result<Option<(LeaseTerms, ())>> {
    let Some(settings) = Settings::load(mqtt, Freshness::Local).await? else { return Ok(None) };
    let ttl = ttl(mqtt, &settings).await?;
    let terms = LeaseTerms { name: LEASE.into(), note: "the connection to the MQTT broker", ttl };
    Ok(Some((terms, ())))
}

/// Chooses the lease duration. Short leases cost many log entries, so one is only used if a feature reacts to inputs
/// and the realm can survive a node failure.
async fn ttl(mqtt: &Mqtt, settings: &Settings) -> Result<Duration> {
    let usual = Duration::from_secs(settings.broker.lease_s.into());
    let is_urgent = !settings.inputs.is_empty()
        && mqtt.is_short_lease_preferred().await?
        && mqtt.node.realm.standing()?.members.voters.len() >= 3;
    Ok(if is_urgent { usual.min(SHORT_LEASE) } else { usual })
}

/// Runs until the settings require a different lease, or none.
async fn hold(mqtt: &Mqtt, lease: &Lease) -> Result<()> {
    let recording = Recording::take_over(mqtt, lease).await?;
    // Load the settings after takeover, so that they include every input the previous holder subscribed to.
    let Some(first) = Settings::load(mqtt, Freshness::Local).await? else { return Ok(()) };
    let (changes, settings) = watch::channel(first);
    let (reports, reported) = watch::channel(None);
    let holder =
        Holder { mqtt, settings, inbox: recording.new_inbox(), has_redialled: false.into() };
    tokio::select! {
        () = follow(mqtt, lease, &changes) => {}
        never = talk(&holder, &reports).boxed() => match never {},
        never = recording.run(&holder).boxed() => match never {},
        never = write_reports(lease, reported) => match never {},
    }

    if Settings::load(mqtt, Freshness::Local).await?.is_none() {
        let broker = holder.settings.borrow().broker.clone();
        let id = Topics::new(&mqtt.node.realm.id(), &broker).id;
        // If the broker is down, a later lease holder cleans up the session.
        let _ = connection::end_session(mqtt, &broker, &id).await;
    }
    Ok(())
}

async fn follow(mqtt: &Mqtt, lease: &Lease, changes: &watch::Sender<Settings>) {
    let mut applied = mqtt.node.realm.applied();
    while let Ok(Some(settings)) = Settings::load(mqtt, Freshness::Local).await {
        if ttl(mqtt, &settings).await.is_ok_and(|ttl| ttl != lease.ttl) {
            return;
        }
        changes.send_replace(settings);
        sleep(POLL_INTERVAL).await;
        let _ = applied.changed().await;
    }
}

/// Maintains a connection to the configured broker.
async fn talk(holder: &Holder<'_>, reports: &watch::Sender<Option<Report>>) -> Infallible {
    let Holder { mqtt, settings, .. } = holder;
    loop {
        let (mut later, revision) = (settings.clone(), settings.borrow().revision);
        let publish_state = |is_connected: bool, trouble: Option<Trouble>| {
            let member = mqtt.node.realm.me();
            let since_us = now_us();
            let report = Report { member, revision, is_connected, trouble, since_us };
            reports.send_if_modified(|last| report.replace(last));
        };
        let changed = async { drop(later.wait_for(|now| now.revision != revision).await) };
        let tries = async {
            let mut backoff = PAUSES;
            loop {
                let begun = Instant::now();
                let Err(trouble) = session::run(holder, |rest| publish_state(true, rest)).await;
                publish_state(false, Some(trouble));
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
        let value = reported.borrow_and_update().as_ref().map(records::encode);
        if let Some(value) = value
            && async { lease.put(REPORT, value?).await }.await.is_err()
        {
            reported.mark_changed();
        }
        sleep(POLL_INTERVAL).await;
    }
}
