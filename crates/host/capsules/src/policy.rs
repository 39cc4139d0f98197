//! Policy storage and lookup by path.
//!
//! A rule is stored whole, with the values that it inherits, so the nearest one alone decides. `inherit` keeps those
//! values current.

use crate::path::{self, IMAGES, POLICIES, PUBLISHERS};
use althing_context::json;
use althing_protocol::{Error, Hash, Result};
use althing_realm::{View, kv};
use althing_transforms::{Policy, Transform, Trigger};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// A policy and the path prefix that it applies to.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Rule {
    /// The policy applies to this path and everything below it. Empty for the defaults, which apply where no policy is
    /// set.
    pub prefix: String,
    /// The policy, with each transform pinned to its module's SHA-256 at the time it was set.
    pub policy: Policy,
    /// Public keys of the publishers that signed the policy's modules.
    pub publishers: Vec<String>,
    /// Whether the `on-read` transforms can run on just the requested range of the original.
    pub seekable: bool,
    /// The fields that the policy does not name. They follow the nearest policy above, or else the defaults.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub inherits: BTreeSet<String>,
}

/// A rule as stored. Older nodes reject an unknown field inside the policy, so newer fields stand next to it.
#[derive(Serialize, Deserialize)]
struct StoredRule {
    #[serde(flatten)]
    rule: Rule,
    #[serde(skip_serializing_if = "Option::is_none")]
    trash: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    read_papers: Option<bool>,
}

impl Rule {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut rule = self.clone();
        let (trash, read_papers) = (rule.policy.trash.take(), rule.policy.read_papers.take());
        json::encode(&StoredRule { rule, trash, read_papers })
    }

    pub(crate) fn decode(key: &str, value: &[u8]) -> Result<Self> {
        let StoredRule { mut rule, trash, read_papers } = json::decode(key, value)?;
        rule.policy.trash = trash;
        rule.policy.read_papers = read_papers;
        // A rule that is older than this field has not chosen a value for it.
        rule.inherits.extend(read_papers.is_none().then(|| "read_papers".to_owned()));
        Ok(rule)
    }

    pub(crate) fn key(prefix: &str) -> String {
        format!("{POLICIES}{prefix}")
    }

    /// Finds the rule with the longest prefix matching `path`. An unreadable rule is an error; it never falls back to
    /// the defaults. Blocks.
    pub(crate) fn nearest(view: &View, path: &str) -> Result<Self> {
        for key in path::prefixes(path).map(Self::key) {
            if let Some(stored) = kv::get(view, &key)? {
                return Self::decode(&key, &stored.value);
            }
        }
        Ok(Self::default())
    }

    /// The rule that the one at `prefix` inherits from. Blocks.
    pub(crate) fn above(view: &View, prefix: &str) -> Result<Self> {
        let parent = path::prefixes(prefix).find(|parent| *parent != prefix);
        parent.map_or(Ok(Self::default()), |parent| Self::nearest(view, parent))
    }

    /// The rule for the capsule at `path`. Blocks.
    pub(crate) fn of(view: &View, path: &str) -> Result<Self> {
        if path::has_policy(path) { Self::nearest(view, path) } else { Ok(Self::default()) }
    }

    pub(crate) fn transforms(&self, trigger: Trigger) -> Vec<Transform> {
        self.policy.transform.iter().filter(|it| it.trigger == trigger).cloned().collect()
    }

    pub(crate) fn has(&self, trigger: Trigger) -> bool {
        self.policy.transform.iter().any(|transform| transform.trigger == trigger)
    }

    /// Returns a fingerprint of the `on-write` transforms' modules and arguments, if there are any.
    pub(crate) fn writer(&self) -> Option<String> {
        let transforms = self.transforms(Trigger::OnWrite);
        let steps: Vec<_> =
            transforms.iter().map(|step| (&step.verification.sha256, &step.args)).collect();
        (!steps.is_empty()).then(|| Hash::of(&json::encode(&steps)).to_string())
    }

    /// Returns the key prefix for a rule's pinned modules. It is per rule, so one transaction can replace the rule and
    /// its modules.
    pub(crate) fn images(prefix: &str) -> String {
        format!("{IMAGES}/{}/", &Hash::of(prefix.as_bytes()).to_string()[..32])
    }

    /// The path of the pinned module of `transform`.
    pub(crate) fn image(&self, transform: &Transform) -> String {
        Self::images(&self.prefix) + transform.verification.sha256.as_deref().unwrap_or_default()
    }

    /// Fails if any of the rule's publishers is no longer trusted. Blocks.
    pub(crate) fn check_trust(&self, view: &View) -> Result<()> {
        for publisher in &self.publishers {
            if kv::get(view, &format!("{PUBLISHERS}{publisher}"))?.is_none() {
                return Err(Error::denied(format!(
                    "policy of {}: the realm no longer trusts its publisher {publisher}; set another policy, or run \
                     `althing trust add`",
                    self.prefix
                )));
            }
        }
        Ok(())
    }
}
