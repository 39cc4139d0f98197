//! The life of a member towards the broker: it waits for the lease, talks, and gives the lease up.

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

/// Between two looks at the settings, and between two reports.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The pause after a failure doubles, from the first of these times to the second. A broker that has restarted may
/// keep no messages until the node is back, so the pause stays short.
const PAUSES: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(4));
/// With an election and a new connection, the inputs are then recorded again within ten seconds.
const SHORT_LEASE: Duration = Duration::from_secs(5);

/// The things that outlast a connection while this node has the lease.
pub(crate) struct Holder<'a> {
    pub(crate) mqtt: &'a Mqtt,
    pub(crate) settings: watch::Receiver<Settings>,
    pub(crate) inbox: Inbox,
    /// Whether a new connection has been tried since the probes began to stay away.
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

/// None unless a broker is set. `status` tells people why no node gets the lease.
async fn terms(mqtt: &Mqtt) -> Result<Option<(LeaseTerms, ())>> {
    let Some(settings) = Settings::load(mqtt, Freshness::Local).await? else { return Ok(None) };
    let view = mqtt.node.realm.view(Freshness::Local).await?;
    if mqtt.obstacle(&view).await.is_some() {
        return Ok(None);
    }
    let ttl = ttl(mqtt, &settings).await?;
    let terms = LeaseTerms { name: LEASE.into(), note: "the connection to the MQTT broker", ttl };
    Ok(Some((terms, ())))
}

/// A short lease costs many entries. It pays only if another feature is waiting for an input, and a node may die.
async fn ttl(mqtt: &Mqtt, settings: &Settings) -> Result<Duration> {
    let usual = Duration::from_secs(settings.broker.lease_s.into());
    let is_urgent = !settings.inputs.is_empty()
        && mqtt.is_short_lease_preferred().await?
        && mqtt.node.realm.standing()?.members.voters.len() >= 3;
    Ok(if is_urgent { usual.min(SHORT_LEASE) } else { usual })
}

/// Returns when the settings ask for another lease, or for none.
async fn hold(mqtt: &Mqtt, lease: &Lease) -> Result<()> {
    let recording = Recording::take_over(mqtt, lease).await?;
    // These settings include each input that the last holder has subscribed to.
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
        // If the broker is down, the session stays there, and a later holder ends it.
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

/// Keeps a connection to the broker that the settings name.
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
