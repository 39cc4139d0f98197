//! Runs the lifecycles. The leader may serve no S3, so the first member that claims a run makes it.

use super::{DAY_SECONDS, Lifecycle, filter, needs_object, seconds};
use crate::{
    Work, copy,
    functions::{Api, Call},
    list::selection,
    place::Place,
    refusal::{Answer, except},
    settings::{self, Settings},
    tags,
};
use althing_capsules::{Capsule, PathVersion};
use althing_operations::Freshness;
use althing_protocol::{Error, Kind};
use s3s::dto::{ExpirationStatus, LifecycleRule};
use std::{
    convert::Infallible,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};
use tokio::time::sleep;

const LOOK_EVERY: Duration = Duration::from_secs(10);
const RUN_EVERY_SECONDS: u64 = 60 * 60;
/// A run rests after each page and each deletion.
const PAUSE: Duration = Duration::from_millis(20);
const PAGE_VERSIONS: usize = 100;

/// Follows the lifecycles of all buckets, until the future is dropped.
pub(crate) async fn run(api: &Api) -> Infallible {
    loop {
        sleep(LOOK_EVERY).await;
        let now = api.capsules.realm().earliest_now_us() / 1_000_000;
        if let Err(refusal) = round(api, now).await {
            tracing::warn!(error = %refusal.error, "S3: a lifecycle fails; the node tries again");
        }
    }
}

/// Makes the runs that are due at `now`, in seconds since the Unix epoch. A bucket that fails holds up no other one.
pub(crate) async fn round(api: &Api, now: u64) -> Answer<()> {
    let mut outcome = Ok(());
    for (bucket, settings) in settings::all(&api.capsules).await? {
        // The needs of the house name such a bucket.
        let Ok(settings) = settings else { continue };
        outcome = follow(api, &bucket, settings, now).await.and(outcome);
    }
    outcome
}

async fn follow(api: &Api, bucket: &str, mut settings: Settings, now: u64) -> Answer<()> {
    let Some(Lifecycle { rules, run_seconds, .. }) = settings.lifecycle.clone() else {
        return Ok(());
    };
    // Each node has uploads of its own.
    for rule in enabled(&rules) {
        if let Some(uploads) = &rule.abort_incomplete_multipart_upload {
            let time = UNIX_EPOCH + Duration::from_secs(cutoff(now, uploads.days_after_initiation));
            api.uploads.abort_begun_before(bucket, &filter(rule).prefix.unwrap_or_default(), time);
        }
    }
    let Some(key) = settings.lifecycle.as_ref().and_then(Lifecycle::key) else { return Ok(()) };
    if now.abs_diff(run_seconds) < RUN_EVERY_SECONDS || api.capsules.realm().observes() {
        return Ok(());
    }
    settings.lifecycle = settings.lifecycle.map(|it| Lifecycle { run_seconds: now, ..it });
    let claimed = settings::store(&api.capsules, bucket, &settings).await;
    if except(Kind::Conflict, claimed)?.is_none() {
        return Ok(());
    }
    let secret = api.capsules.secret(&key.to_string(), Freshness::Local).await?;
    let caller = secret.and_then(|secret| api.gate.caller(str::from_utf8(&secret).ok()?));
    let caller = caller.ok_or_else(|| {
        Error::denied(format!(
            "bucket {bucket}: the token that put its lifecycle has ended; put the lifecycle again"
        ))
    })?;
    let work: Work<'_> = Box::new(move |context, permit| {
        let call = api.call(context, permit);
        Box::pin(async move { expire_all(&call, bucket, &rules, now).await.map_err(|it| it.error) })
    });
    Ok(Arc::clone(&api.gate).admit("s3.lifecycle", caller, work).await?)
}

async fn expire_all(call: &Call, bucket: &str, rules: &[LifecycleRule], now: u64) -> Answer<()> {
    let root = Place::of_bucket(bucket).path;
    let (mut next, mut next_id, mut outcome) = (Some(root.clone()), None, Ok(()));
    while let Some(after) = next {
        // Rules that a client has changed meanwhile delete no more.
        let lifecycle = settings::read(&call.capsules, bucket).await?.lifecycle;
        if lifecycle.is_none_or(|it| it.rules != rules) {
            break;
        }
        let selection = selection(bucket, "", &after[root.len()..], PAGE_VERSIONS);
        let page = call.capsules.list_versions(&call.context, selection, next_id).await?;
        for version in &page.versions {
            let capsule = version.found.as_ref().map(|found| found.show(&call.context));
            let key = &version.path[root.len()..];
            if enabled(rules)
                .any(|it| is_due(it, version, now) && is_chosen(it, key, capsule.as_ref()))
            {
                let place = Place::new(bucket, key);
                outcome = expire(call, &place, version, capsule).await.and(outcome);
                sleep(PAUSE).await;
            }
        }
        (next, next_id) = (page.next, page.next_id);
        sleep(PAUSE).await;
    }
    outcome
}

async fn expire(
    call: &Call,
    place: &Place,
    version: &PathVersion,
    capsule: Option<Capsule>,
) -> Answer<()> {
    let (Call { capsules, context, .. }, path) = (call, &place.path);
    let Some(capsule) = capsule.filter(|_| version.newer == 0) else {
        return Ok(capsules.release_version(context, path, version.id).await?);
    };
    copy::guard_delete(call, place).await?;
    let change = capsules.remove(context, path).await?.expect(path, Some(capsule.revision));
    // An object that was put since the list stays.
    if let Some(index) = except(Kind::Conflict, capsules.commit(context, change).await)? {
        capsules.mark_deleted(context, path, Some(index)).await?;
    }
    Ok(())
}

pub(super) fn enabled(rules: &[LifecycleRule]) -> impl Iterator<Item = &LifecycleRule> {
    rules.iter().filter(|rule| rule.status.as_str() == ExpirationStatus::ENABLED)
}

/// Things from before this time are `days` old at `now`. S3 rounds an age up to the next midnight.
fn cutoff(now: u64, days: Option<i32>) -> u64 {
    let days = days.map_or(u64::MAX, |days| days.unsigned_abs().into());
    (now / DAY_SECONDS).saturating_sub(days) * DAY_SECONDS
}

fn is_due(rule: &LifecycleRule, version: &PathVersion, now: u64) -> bool {
    let is_aged = |time_us: u64, days| time_us / 1_000_000 < cutoff(now, days);
    if version.newer > 0 {
        return rule.noncurrent_version_expiration.as_ref().is_some_and(|old| {
            version.newer > old.newer_noncurrent_versions.unwrap_or(0) as usize
                && is_aged(version.replaced_us, old.noncurrent_days)
        });
    }
    let Some(expiry) = &rule.expiration else { return false };
    let has_ended = is_aged(version.modified_us, expiry.days)
        || expiry.date.as_ref().and_then(seconds).is_some_and(|date| date <= now);
    match version.found {
        Some(_) => has_ended,
        None => {
            version.is_oldest && (has_ended || expiry.expired_object_delete_marker == Some(true))
        }
    }
}

/// Whether the filter of `rule` takes `capsule`, or else a delete marker.
fn is_chosen(rule: &LifecycleRule, key: &str, capsule: Option<&Capsule>) -> bool {
    let filter = filter(rule);
    let fits = |capsule: &Capsule| {
        let (size, tags) = (capsule.size as i64, tags::of(capsule));
        filter.object_size_greater_than.is_none_or(|above| size > above)
            && filter.object_size_less_than.is_none_or(|below| size < below)
            && filter.tags.iter().flatten().all(|tag| {
                let value = tag.key.as_ref().and_then(|key| tags.get(key));
                value.is_some_and(|value| value == tag.value.as_deref().unwrap_or_default())
            })
    };
    key.starts_with(filter.prefix.as_deref().unwrap_or_default())
        && (!needs_object(&filter) || capsule.is_some_and(fits))
}
