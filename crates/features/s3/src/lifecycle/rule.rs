//! Validates lifecycle rules and evaluates them against object versions.
//!
//! Rules are stored and returned to clients in the form that s3s parses. A [`Rule`] is never stored.

use crate::{
    limits::NEWER_VERSIONS_MAX,
    tags::{self, Tags},
};
use althing_capsules::{Capsule, PathVersion};
use s3s::{
    S3ErrorCode as Code,
    dto::{self, ExpirationStatus, Timestamp, TimestampFormat},
};
use std::fmt;

const DAY_SECONDS: u64 = 24 * 60 * 60;

pub(super) struct Rule {
    pub(super) is_enabled: bool,
    pub(super) filter: Filter,
    /// When the newest version of a key expires.
    expiration: Option<Expiration>,
    /// When the older versions expire.
    noncurrent: Option<NoncurrentExpiration>,
    pub(super) abort_uploads_after: Option<Days>,
}

/// Selects the objects that a rule applies to. All conditions must hold.
pub(super) struct Filter {
    pub(super) prefix: String,
    larger_than: Option<i64>,
    smaller_than: Option<i64>,
    tags: Tags,
}

#[derive(Clone, Copy, PartialEq)]
enum Expiration {
    After(Days),
    /// A midnight in UTC, in seconds since the Unix epoch.
    OnDate(u64),
    /// Objects never expire, but a delete marker does once it is the only version of its key.
    LoneMarkers,
    /// S3 accepts an expiration that has no effect.
    Never,
}

struct NoncurrentExpiration {
    /// Expiry delay, measured from when the version was replaced.
    after: Days,
    /// Number of most recent noncurrent versions that are always kept.
    versions_to_keep: usize,
}

/// A positive number of days.
#[derive(Clone, Copy, PartialEq)]
pub(super) struct Days(u64);

impl Days {
    /// Returns the time before which objects have reached this age at `now`. S3 rounds expiry up to the next midnight.
    pub(super) fn cutoff(self, now: u64) -> u64 {
        (now / DAY_SECONDS).saturating_sub(self.0) * DAY_SECONDS
    }

    fn have_passed_since(self, time_us: u64, now: u64) -> bool {
        time_us / 1_000_000 < self.cutoff(now)
    }
}

impl Rule {
    /// Whether the rule has an action on versions, as opposed to only aborting uploads.
    pub(super) fn has_expiration(&self) -> bool {
        self.expiration.is_some() || self.noncurrent.is_some()
    }

    /// Whether `version` is old enough to expire at `now`, in seconds since the Unix epoch. Ignores the filter.
    pub(super) fn is_due(&self, version: &PathVersion, now: u64) -> bool {
        if version.newer > 0 {
            return self.noncurrent.as_ref().is_some_and(|noncurrent| {
                version.newer > noncurrent.versions_to_keep
                    && noncurrent.after.have_passed_since(version.replaced_us, now)
            });
        }
        let is_marker = version.found.is_none();
        // Removing a marker that hides older versions would bring the object back.
        if is_marker && !version.is_oldest {
            return false;
        }
        match self.expiration {
            Some(Expiration::After(days)) => days.have_passed_since(version.modified_us, now),
            Some(Expiration::OnDate(date)) => date <= now,
            Some(Expiration::LoneMarkers) => is_marker,
            Some(Expiration::Never) | None => false,
        }
    }
}

impl Filter {
    /// Returns whether an object matches the filter. `capsule` is `None` for a delete marker.
    pub(super) fn matches(&self, key: &str, capsule: Option<&Capsule>) -> bool {
        if !key.starts_with(&self.prefix) {
            return false;
        }
        if !self.uses_size_or_tags() {
            return true;
        }
        let Some(capsule) = capsule else { return false };
        let size = capsule.size as i64;
        let tags = tags::of(capsule);
        self.larger_than.is_none_or(|bound| size > bound)
            && self.smaller_than.is_none_or(|bound| size < bound)
            && self.tags.iter().all(|(key, value)| tags.get(key) == Some(value))
    }

    /// Returns whether the filter uses size or tags, which delete markers and uploads lack.
    fn uses_size_or_tags(&self) -> bool {
        self.larger_than.is_some() || self.smaller_than.is_some() || !self.tags.is_empty()
    }
}

/// If a rule has several faults, the order of the checks decides which error code the client gets.
impl TryFrom<&dto::LifecycleRule> for Rule {
    type Error = InvalidRule;

    fn try_from(rule: &dto::LifecycleRule) -> Result<Self, InvalidRule> {
        if has_transitions(rule) {
            return Err(InvalidRule::Transitions);
        }
        let is_enabled = match rule.status.as_str() {
            ExpirationStatus::ENABLED => true,
            ExpirationStatus::DISABLED => false,
            _ => return Err(InvalidRule::Status),
        };
        let conditions = conditions(rule)?;
        check_actions(rule)?;

        let old_versions = rule.noncurrent_version_expiration.as_ref();
        let uploads = rule.abort_incomplete_multipart_upload.as_ref();
        let noncurrent_days = old_versions.map(|it| days(it.noncurrent_days)).transpose()?;
        let abort_uploads_after = uploads.map(|it| days(it.days_after_initiation)).transpose()?;
        let expiration = rule.expiration.as_ref().map(expiration).transpose()?;
        let versions_to_keep = versions_to_keep(rule)?;
        let noncurrent =
            noncurrent_days.map(|after| NoncurrentExpiration { after, versions_to_keep });

        let filter = Filter::try_from(conditions)?;
        let targets_markers = expiration == Some(Expiration::LoneMarkers);
        if filter.uses_size_or_tags() && (targets_markers || abort_uploads_after.is_some()) {
            return Err(InvalidRule::FilterRequiresObject);
        }
        Ok(Self { is_enabled, filter, expiration, noncurrent, abort_uploads_after })
    }
}

impl TryFrom<dto::LifecycleRuleAndOperator> for Filter {
    type Error = InvalidRule;

    fn try_from(conditions: dto::LifecycleRuleAndOperator) -> Result<Self, InvalidRule> {
        let larger_than = conditions.object_size_greater_than;
        let smaller_than = conditions.object_size_less_than;
        let lower_bound = larger_than.unwrap_or(0);
        if lower_bound < 0 || smaller_than.is_some_and(|upper_bound| upper_bound <= lower_bound) {
            return Err(InvalidRule::Sizes);
        }
        let mut tags = Tags::new();
        for tag in conditions.tags.unwrap_or_default() {
            let key = tag.key.ok_or(InvalidRule::TagKeys)?;
            if tags.insert(key, tag.value.unwrap_or_default()).is_some() {
                return Err(InvalidRule::TagKeys);
            }
        }
        Ok(Self { prefix: conditions.prefix.unwrap_or_default(), larger_than, smaller_than, tags })
    }
}

fn has_transitions(rule: &dto::LifecycleRule) -> bool {
    rule.transitions.as_ref().is_some_and(|all| !all.is_empty())
        || rule.noncurrent_version_transitions.as_ref().is_some_and(|all| !all.is_empty())
}

/// S3 has three ways to write a filter. This converts them all to `And`, which can express the other two.
fn conditions(rule: &dto::LifecycleRule) -> Result<dto::LifecycleRuleAndOperator, InvalidRule> {
    let filter = match (&rule.prefix, &rule.filter) {
        (Some(prefix), None) => {
            dto::LifecycleRuleFilter { prefix: Some(prefix.clone()), ..Default::default() }
        }
        (None, Some(filter)) => filter.clone(),
        _ => return Err(InvalidRule::FilterForm),
    };
    if more_than_one(&[
        filter.and.is_some(),
        filter.prefix.is_some(),
        filter.tag.is_some(),
        filter.object_size_greater_than.is_some(),
        filter.object_size_less_than.is_some(),
    ]) {
        return Err(InvalidRule::FilterForm);
    }
    Ok(filter.and.unwrap_or(dto::LifecycleRuleAndOperator {
        object_size_greater_than: filter.object_size_greater_than,
        object_size_less_than: filter.object_size_less_than,
        prefix: filter.prefix,
        tags: filter.tag.map(|tag| vec![tag]),
    }))
}

/// A rule requires at least one action, and its expiration may have at most one trigger.
fn check_actions(rule: &dto::LifecycleRule) -> Result<(), InvalidRule> {
    let expiration = rule.expiration.clone().unwrap_or_default();
    let targets_markers = expiration.expired_object_delete_marker == Some(true);
    if more_than_one(&[expiration.days.is_some(), expiration.date.is_some(), targets_markers]) {
        return Err(InvalidRule::SeveralTriggers);
    }
    let has_action = expiration != dto::LifecycleExpiration::default()
        || rule.noncurrent_version_expiration.is_some()
        || rule.abort_incomplete_multipart_upload.is_some();
    if !has_action {
        return Err(InvalidRule::NoAction);
    }
    Ok(())
}

fn more_than_one(flags: &[bool]) -> bool {
    flags.iter().filter(|is_set| **is_set).count() > 1
}

fn days(count: Option<i32>) -> Result<Days, InvalidRule> {
    match count {
        Some(count @ 1..) => Ok(Days(count.unsigned_abs().into())),
        _ => Err(InvalidRule::Days),
    }
}

fn expiration(expiration: &dto::LifecycleExpiration) -> Result<Expiration, InvalidRule> {
    if expiration.days.is_some() {
        return Ok(Expiration::After(days(expiration.days)?));
    }
    if let Some(date) = &expiration.date {
        let midnight = epoch_seconds(date).filter(|seconds| seconds.is_multiple_of(DAY_SECONDS));
        return Ok(Expiration::OnDate(midnight.ok_or(InvalidRule::Date)?));
    }
    if expiration.expired_object_delete_marker == Some(true) {
        return Ok(Expiration::LoneMarkers);
    }
    Ok(Expiration::Never)
}

fn versions_to_keep(rule: &dto::LifecycleRule) -> Result<usize, InvalidRule> {
    let old_versions = rule.noncurrent_version_expiration.as_ref();
    let Some(count) = old_versions.and_then(|it| it.newer_noncurrent_versions) else {
        return Ok(0);
    };
    if !(1..=NEWER_VERSIONS_MAX).contains(&count) {
        return Err(InvalidRule::NewerVersions);
    }
    if rule.filter.is_none() {
        return Err(InvalidRule::NewerVersionsWithoutFilter);
    }
    Ok(count as usize)
}

/// Whole seconds since the Unix epoch. None for an earlier time, or one with a fraction of a second.
fn epoch_seconds(time: &Timestamp) -> Option<u64> {
    let mut text = Vec::new();
    time.format(TimestampFormat::EpochSeconds, &mut text).ok()?;
    str::from_utf8(&text).ok()?.parse().ok()
}

/// Why a rule is rejected.
#[derive(Clone, Copy)]
pub(super) enum InvalidRule {
    Transitions,
    Status,
    FilterForm,
    SeveralTriggers,
    NoAction,
    Days,
    Date,
    NewerVersions,
    NewerVersionsWithoutFilter,
    Sizes,
    TagKeys,
    FilterRequiresObject,
}

impl InvalidRule {
    pub(super) fn code(self) -> Code {
        match self {
            Self::Transitions => Code::NotImplemented,
            Self::Status | Self::FilterForm | Self::SeveralTriggers => Code::MalformedXML,
            Self::Days | Self::Date | Self::NewerVersions | Self::Sizes => Code::InvalidArgument,
            Self::NoAction
            | Self::NewerVersionsWithoutFilter
            | Self::TagKeys
            | Self::FilterRequiresObject => Code::InvalidRequest,
        }
    }
}

impl fmt::Display for InvalidRule {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let reason = match self {
            Self::Transitions => "Althing has no storage classes; leave the transitions out",
            Self::Status => "the status must be Enabled or Disabled",
            Self::FilterForm => {
                "expected either a prefix or a filter with one condition; use And for several"
            }
            Self::SeveralTriggers => {
                "expected only one of Days, Date and ExpiredObjectDeleteMarker"
            }
            Self::NoAction => "has no action; add one",
            Self::Days => "the number of days must be positive",
            Self::Date => "the date must be at midnight UTC",
            Self::NewerVersions => {
                &format!("NewerNoncurrentVersions must be from 1 to {NEWER_VERSIONS_MAX}")
            }
            Self::NewerVersionsWithoutFilter => {
                "NewerNoncurrentVersions requires a filter instead of a prefix"
            }
            Self::Sizes => {
                "sizes must not be negative, and the upper bound must exceed the lower one"
            }
            Self::TagKeys => "each tag must have a different key",
            Self::FilterRequiresObject => {
                "delete markers and uploads have no tags or sizes; filter them by prefix"
            }
        };
        f.write_str(reason)
    }
}
