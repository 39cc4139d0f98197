//! Applies the lifecycle rules. The leader might not serve S3, so the first member to claim a run carries it out.

use super::{Lifecycle, rule::Rule};
use crate::{
    Work, copy,
    functions::{Api, Call},
    list::selection,
    place::Place,
    refusal::{Answer, except},
    settings::{self, Settings},
};
use althing_capsules::{Capsule, PathVersion};
use althing_operations::{Caller, Freshness, GrantCheck};
use althing_protocol::{Error, Kind, PublicKey};
use std::{
    convert::Infallible,
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_secs(10);
const RUN_INTERVAL_SECONDS: u64 = 60 * 60;
/// Throttling delay after each page and each deletion.
const PAUSE: Duration = Duration::from_millis(20);
const PAGE_VERSIONS: usize = 100;

/// Applies the lifecycles of all buckets, until the future is dropped.
pub(crate) async fn run(api: &Api) -> Infallible {
    loop {
        sleep(POLL_INTERVAL).await;
        let now = api.capsules.realm().earliest_now_us() / 1_000_000;
        if let Err(refusal) = round(api, now).await {
            tracing::warn!(error = %refusal.error, "S3: could not apply a lifecycle; will retry");
        }
    }
}

/// Runs the lifecycles due at `now` (Unix seconds). A failure in one bucket does not block the others.
pub(crate) async fn round(api: &Api, now: u64) -> Answer<()> {
    let mut outcome = Ok(());
    for (bucket, settings) in settings::all(&api.capsules).await? {
        // Skip unreadable settings, which are reported separately as a cluster problem.
        let Ok(settings) = settings else { continue };
        outcome = apply(api, &bucket, settings, now).await.and(outcome);
    }
    outcome
}

async fn apply(api: &Api, bucket: &str, mut settings: Settings, now: u64) -> Answer<()> {
    let Some(lifecycle) = settings.lifecycle.clone() else { return Ok(()) };
    // Uploads are local to a node, so every node aborts its own.
    abort_old_uploads(api, bucket, &lifecycle, now);

    let Some(key) = lifecycle.key() else { return Ok(()) };
    let ran_recently = now.abs_diff(lifecycle.run_seconds) < RUN_INTERVAL_SECONDS;
    if ran_recently || api.capsules.realm().observes() {
        return Ok(());
    }
    // Storing the start time claims the run. A conflict means that another member or a client wrote first.
    settings.lifecycle = Some(Lifecycle { run_seconds: now, ..lifecycle.clone() });
    let claimed = settings::store(&api.capsules, bucket, &settings).await;
    if except(Kind::Conflict, claimed)?.is_none() {
        return Ok(());
    }
    let caller = caller_of(api, bucket, key).await?;
    let work: Work<'_> = Box::new(move |context, permit| {
        let call = api.call(context, permit);
        Box::pin(async move {
            expire_all(&call, bucket, &lifecycle, now).await.map_err(|refusal| refusal.error)
        })
    });
    Ok(Arc::clone(&api.gate).admit("s3.lifecycle", caller, GrantCheck::Once, work).await?)
}

fn abort_old_uploads(api: &Api, bucket: &str, lifecycle: &Lifecycle, now: u64) {
    for rule in lifecycle.enabled_rules() {
        if let Some(days) = rule.abort_uploads_after {
            let cutoff = UNIX_EPOCH + Duration::from_secs(days.cutoff(now));
            api.uploads.abort_begun_before(bucket, &rule.filter.prefix, cutoff);
        }
    }
}

/// Resolves the caller that the bucket's lifecycle deletions run as.
async fn caller_of(api: &Api, bucket: &str, key: PublicKey) -> Answer<Caller> {
    let secret = api.capsules.keyring.secret(&key.to_string(), Freshness::Local).await?;
    let caller = secret.and_then(|secret| api.gate.caller(str::from_utf8(&secret).ok()?));
    caller.ok_or_else(|| {
        let reason = "the token that set its lifecycle is no longer valid; set the lifecycle again";
        Error::denied(format!("bucket {bucket}: {reason}")).into()
    })
}

/// Expires every version that is due. Carries on after a failed deletion, and returns the last such error.
async fn expire_all(call: &Call, bucket: &str, lifecycle: &Lifecycle, now: u64) -> Answer<()> {
    let rules = lifecycle.enabled_rules();
    let root = Place::of_bucket(bucket).path;
    let mut next = Some(root.clone());
    let mut next_id = None;
    let mut outcome = Ok(());
    while let Some(after) = next {
        // Stop deleting as soon as a client changes or removes the rules.
        let current = settings::read(&call.capsules, bucket).await?.lifecycle;
        if current.is_none_or(|current| current.rules != lifecycle.rules) {
            break;
        }
        let selection = selection(bucket, "", &after[root.len()..], PAGE_VERSIONS);
        let page = call.capsules.list_versions(&call.context, selection, next_id).await?;
        for version in &page.versions {
            let capsule = version.found.as_ref().map(|found| found.show(&call.context));
            let key = &version.path[root.len()..];
            let expires = |rule: &Rule| {
                rule.is_due(version, now) && rule.filter.matches(key, capsule.as_ref())
            };
            if rules.iter().any(expires) {
                let place = Place::new(bucket, key);
                outcome = expire(call, &place, version, capsule).await.and(outcome);
                sleep(PAUSE).await;
            }
        }
        next = page.next;
        next_id = page.next_id;
        sleep(PAUSE).await;
    }
    outcome
}

/// Expires one version. `capsule` is `None` for a delete marker.
async fn expire(
    call: &Call,
    place: &Place,
    version: &PathVersion,
    capsule: Option<Capsule>,
) -> Answer<()> {
    match capsule {
        Some(current) if version.newer == 0 => delete_current(call, place, current.revision).await,
        _ => Ok(call.capsules.release_version(&call.context, &place.path, version.id).await?),
    }
}

/// Deletes the object, unless it has been replaced since it was listed at `revision`.
async fn delete_current(call: &Call, place: &Place, revision: u64) -> Answer<()> {
    let Call { capsules, context, .. } = call;
    let path = &place.path;
    copy::guard_delete(call, place).await?;
    let change = capsules.remove(context, path).await?.expect(path, Some(revision));
    if let Some(index) = except(Kind::Conflict, capsules.commit(context, change).await)? {
        capsules.mark_deleted(context, path, Some(index)).await?;
    }
    Ok(())
}
