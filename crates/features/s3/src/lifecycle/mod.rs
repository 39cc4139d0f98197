//! Bucket lifecycle rules, which expire objects, old versions, delete markers and uploads.

mod rule;
pub(crate) mod runner;

use crate::{
    functions::Call,
    limits::{LIFECYCLE_RULES_MAX, RULE_ID_CHARS_MAX},
    refusal::{Answer, Refusal},
    settings,
};
use rule::Rule;
use s3s::{
    S3ErrorCode as Code,
    dto::{
        DeleteBucketLifecycleInput, GetBucketLifecycleConfigurationInput,
        GetBucketLifecycleConfigurationOutput, LifecycleRule, PutBucketLifecycleConfigurationInput,
    },
};
use serde::{Deserialize, Serialize};
use std::collections::HashSet;

/// A bucket's stored lifecycle configuration.
#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Lifecycle {
    rules: Vec<LifecycleRule>,
    /// The token that set the rules. Deletions run as this token, because nodes have no grants on buckets.
    pub(crate) access_key: String,
    /// The start of the last run, in seconds since the Unix epoch.
    run_seconds: u64,
}

impl Lifecycle {
    /// Returns the key that deletions run as, or `None` if the rules only abort uploads, which needs no token.
    pub(crate) fn key(&self) -> Option<althing_protocol::PublicKey> {
        if !self.enabled_rules().iter().any(Rule::has_expiration) {
            return None;
        }
        self.access_key.parse().ok()
    }

    /// Returns the enabled rules. [`put`] validates them, but any that this version cannot parse are skipped for
    /// safety.
    fn enabled_rules(&self) -> Vec<Rule> {
        let valid = self.rules.iter().filter_map(|rule| Rule::try_from(rule).ok());
        valid.filter(|rule| rule.is_enabled).collect()
    }
}

pub(crate) async fn put(call: Call, input: PutBucketLifecycleConfigurationInput) -> Answer<()> {
    let mut rules = input.lifecycle_configuration.unwrap_or_default().rules;
    if !(1..=LIFECYCLE_RULES_MAX).contains(&rules.len()) {
        let message = format!("lifecycle: expected 1 to {LIFECYCLE_RULES_MAX} rules");
        return Err(Refusal::new(Code::MalformedXML, message));
    }
    let mut ids = HashSet::new();
    for rule in &mut rules {
        let id = rule.id.get_or_insert_with(|| format!("{:016x}", rand::random::<u64>())).clone();
        if id.chars().count() > RULE_ID_CHARS_MAX || !ids.insert(id.clone()) {
            let message =
                format!("rule: expected a unique id of at most {RULE_ID_CHARS_MAX} characters");
            return Err(Refusal::argument(message));
        }
        if let Err(invalid) = Rule::try_from(&*rule) {
            return Err(Refusal::new(invalid.code(), format!("rule {id}: {invalid}")));
        }
    }
    let lifecycle =
        Lifecycle { rules, access_key: call.context.caller.signer().to_string(), run_seconds: 0 };
    settings::change(&call, &input.bucket, |it| it.lifecycle = Some(lifecycle)).await
}

pub(crate) async fn get(
    call: Call,
    input: GetBucketLifecycleConfigurationInput,
) -> Answer<GetBucketLifecycleConfigurationOutput> {
    let bucket = input.bucket;
    let lifecycle = settings::show(&call, &bucket).await?.lifecycle.ok_or_else(|| {
        let message = format!("bucket {bucket}: has no lifecycle configuration; set one first");
        Refusal::new(Code::NoSuchLifecycleConfiguration, message)
    })?;
    Ok(GetBucketLifecycleConfigurationOutput { rules: Some(lifecycle.rules), ..Default::default() })
}

pub(crate) async fn delete(call: Call, input: DeleteBucketLifecycleInput) -> Answer<()> {
    settings::change(&call, &input.bucket, |it| it.lifecycle = None).await
}
