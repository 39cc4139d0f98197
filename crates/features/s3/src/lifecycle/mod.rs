//! The rules by which a bucket expires objects, old versions, delete markers and uploads.

pub(crate) mod runner;

use crate::{
    functions::Call,
    limits::{LIFECYCLE_RULES_MAX, NEWER_VERSIONS_MAX, RULE_ID_CHARS_MAX},
    refusal::{Answer, Refusal},
    settings,
};
use s3s::{
    S3ErrorCode as Code,
    dto::{
        DeleteBucketLifecycleInput, ExpirationStatus, GetBucketLifecycleConfigurationInput,
        GetBucketLifecycleConfigurationOutput, LifecycleExpiration, LifecycleRule,
        LifecycleRuleAndOperator, PutBucketLifecycleConfigurationInput, Timestamp, TimestampFormat,
    },
};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

const DAY_SECONDS: u64 = 24 * 60 * 60;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Lifecycle {
    rules: Vec<LifecycleRule>,
    /// The token that put the rules. They delete in its name, because a node has no grant for a bucket.
    pub(crate) access_key: String,
    /// The beginning of the last run, in seconds since the Unix epoch.
    run_seconds: u64,
}

impl Lifecycle {
    /// The key in whose name the rules delete. None if they only abort uploads, which needs no token.
    pub(crate) fn key(&self) -> Option<althing_protocol::PublicKey> {
        let expires = runner::enabled(&self.rules)
            .any(|it| it.expiration.is_some() || it.noncurrent_version_expiration.is_some());
        self.access_key.parse().ok().filter(|_| expires)
    }
}

pub(crate) async fn put(call: Call, input: PutBucketLifecycleConfigurationInput) -> Answer<()> {
    let mut rules = input.lifecycle_configuration.unwrap_or_default().rules;
    if !(1..=LIFECYCLE_RULES_MAX).contains(&rules.len()) {
        let message = format!("lifecycle: wants 1 to {LIFECYCLE_RULES_MAX} rules");
        return Err(Refusal::new(Code::MalformedXML, message));
    }
    let mut ids = HashSet::new();
    for rule in &mut rules {
        let id = rule.id.get_or_insert_with(|| format!("{:016x}", rand::random::<u64>())).clone();
        if id.chars().count() > RULE_ID_CHARS_MAX || !ids.insert(id.clone()) {
            let message =
                format!("rule: wants an id of its own, of at most {RULE_ID_CHARS_MAX} characters");
            return Err(Refusal::argument(message));
        }
        if let Some((code, fault)) = fault(rule) {
            return Err(Refusal::new(code, format!("rule {id}: {fault}")));
        }
    }
    let lifecycle =
        Lifecycle { rules, access_key: call.context.caller.key.to_string(), run_seconds: 0 };
    settings::change(&call, &input.bucket, |it| it.lifecycle = Some(lifecycle)).await
}

pub(crate) async fn get(
    call: Call,
    input: GetBucketLifecycleConfigurationInput,
) -> Answer<GetBucketLifecycleConfigurationOutput> {
    let bucket = input.bucket;
    let lifecycle = settings::show(&call, &bucket).await?.lifecycle.ok_or_else(|| {
        let message = format!("bucket {bucket}: has no lifecycle; put one first");
        Refusal::new(Code::NoSuchLifecycleConfiguration, message)
    })?;
    Ok(GetBucketLifecycleConfigurationOutput { rules: Some(lifecycle.rules), ..Default::default() })
}

pub(crate) async fn delete(call: Call, input: DeleteBucketLifecycleInput) -> Answer<()> {
    settings::change(&call, &input.bucket, |it| it.lifecycle = None).await
}

/// The filter of a rule, in the one form that can stand for all others.
fn filter(rule: &LifecycleRule) -> LifecycleRuleAndOperator {
    let filter = rule.filter.clone().unwrap_or_default();
    filter.and.unwrap_or(LifecycleRuleAndOperator {
        object_size_greater_than: filter.object_size_greater_than,
        object_size_less_than: filter.object_size_less_than,
        prefix: filter.prefix.or(rule.prefix.clone()),
        tags: filter.tag.map(|tag| vec![tag]),
    })
}

/// Whether the filter asks for tags or sizes, which delete markers and uploads lack.
fn needs_object(filter: &LifecycleRuleAndOperator) -> bool {
    let size = filter.object_size_greater_than.or(filter.object_size_less_than);
    size.is_some() || filter.tags.as_ref().is_some_and(|tags| !tags.is_empty())
}

/// The first reason why S3 refuses `rule`.
fn fault(rule: &LifecycleRule) -> Option<(Code, String)> {
    let (given, filter) = (rule.filter.clone().unwrap_or_default(), filter(rule));
    let (above, below) = (given.object_size_greater_than, given.object_size_less_than);
    let parts = [
        given.and.is_some(),
        given.prefix.is_some(),
        given.tag.is_some(),
        above.is_some(),
        below.is_some(),
    ];
    let (expiry, old) =
        (rule.expiration.clone().unwrap_or_default(), &rule.noncurrent_version_expiration);
    let (uploads, for_markers) = (
        &rule.abort_incomplete_multipart_upload,
        expiry.expired_object_delete_marker == Some(true),
    );
    let days = [
        expiry.days,
        old.as_ref().map(|it| it.noncurrent_days.unwrap_or(0)),
        uploads.as_ref().map(|it| it.days_after_initiation.unwrap_or(0)),
    ];
    let newer = old.as_ref().and_then(|it| it.newer_noncurrent_versions);
    let (above, below) = (filter.object_size_greater_than, filter.object_size_less_than);
    let (mut keys, mut tags) = (HashSet::new(), filter.tags.iter().flatten());
    let several = |flags: &[bool]| flags.iter().filter(|it| **it).count() > 1;
    let (code, fault) = if rule.transitions.iter().flatten().next().is_some()
        || rule.noncurrent_version_transitions.iter().flatten().next().is_some()
    {
        (Code::NotImplemented, "Althing has no storage classes; leave the transitions out")
    } else if ![ExpirationStatus::ENABLED, ExpirationStatus::DISABLED]
        .contains(&rule.status.as_str())
    {
        (Code::MalformedXML, "wants the status Enabled or Disabled")
    } else if rule.prefix.is_some() == rule.filter.is_some() || several(&parts) {
        (Code::MalformedXML, "wants a prefix, or a filter with one part; join several by And")
    } else if several(&[expiry.days.is_some(), expiry.date.is_some(), for_markers]) {
        (Code::MalformedXML, "wants one of Days, Date and ExpiredObjectDeleteMarker")
    } else if expiry == LifecycleExpiration::default() && old.is_none() && uploads.is_none() {
        (Code::InvalidRequest, "has no action; add one")
    } else if days.iter().flatten().any(|days| *days < 1) {
        (Code::InvalidArgument, "wants a positive number of days")
    } else if expiry
        .date
        .as_ref()
        .is_some_and(|date| seconds(date).is_none_or(|it| !it.is_multiple_of(DAY_SECONDS)))
    {
        (Code::InvalidArgument, "wants a date at midnight UTC")
    } else if newer.is_some_and(|newer| !(1..=NEWER_VERSIONS_MAX).contains(&newer)) {
        (Code::InvalidArgument, &*format!("wants 1 to {NEWER_VERSIONS_MAX} newer versions"))
    } else if newer.is_some() && rule.filter.is_none() {
        (Code::InvalidRequest, "counts newer versions, which needs a filter in place of the prefix")
    } else if above.is_some_and(|it| it < 0) || below.is_some_and(|it| it <= above.unwrap_or(0)) {
        (Code::InvalidArgument, "wants sizes from 0 on, and the upper one above the lower one")
    } else if !tags.all(|tag| tag.key.is_some() && keys.insert(&tag.key)) {
        (Code::InvalidRequest, "wants another key for each tag")
    } else if needs_object(&filter) && (for_markers || uploads.is_some()) {
        (Code::InvalidRequest, "markers and uploads have no tags or sizes; filter them by a prefix")
    } else {
        return None;
    };
    Some((code, fault.to_owned()))
}

/// The whole seconds since the Unix epoch. None for an earlier time, or a fraction.
fn seconds(time: &Timestamp) -> Option<u64> {
    let mut text = Vec::new();
    time.format(TimestampFormat::EpochSeconds, &mut text).ok()?;
    str::from_utf8(&text).ok()?.parse().ok()
}
