//! Policies as the realm keeps them, and the policy that holds for a path.

use crate::{
    json,
    path::{self, IMAGES, POLICIES, PUBLISHERS},
};
use althing_protocol::{Error, Hash, Result};
use althing_realm::{View, kv};
use althing_transforms::{Policy, Transform, Trigger};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A policy at its prefix.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Rule {
    /// The policy applies to this path and everything below it. Empty for the defaults, which apply where no policy is
    /// set.
    pub prefix: String,
    /// The policy. Each transform has the SHA-256 that its module had when the policy was set.
    pub policy: Policy,
    /// Public keys of the publishers that signed its modules.
    pub publishers: Vec<String>,
    /// Whether a range can be cut out of the original before the `on-read` transforms run.
    pub seekable: bool,
}

/// A rule as stored. Older nodes reject an unknown field inside the policy, but ignore one next to it.
#[derive(Serialize, Deserialize)]
struct StoredRule {
    #[serde(flatten)]
    rule: Rule,
    #[serde(skip_serializing_if = "Option::is_none")]
    trash: Option<String>,
}

impl Rule {
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut rule = self.clone();
        json::encode(&StoredRule { trash: rule.policy.trash.take(), rule })
    }

    pub(crate) fn decode(key: &str, value: &[u8]) -> Result<Self> {
        let StoredRule { mut rule, trash } = json::decode(key, value)?;
        rule.policy.trash = trash;
        Ok(rule)
    }

    pub(crate) fn key(prefix: &str) -> String {
        format!("{POLICIES}{prefix}")
    }

    /// The rule of the longest prefix of `path`. A rule that cannot be read is an error, never the defaults. Blocks.
    pub(crate) fn nearest(view: &View, path: &str) -> Result<Self> {
        for key in path::prefixes(path).map(Self::key) {
            if let Some(stored) = kv::get(view, &key)? {
                return Self::decode(&key, &stored.value);
            }
        }
        Ok(Self::default())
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

    /// Names the modules and arguments of the `on-write` transforms, if there are any.
    pub(crate) fn writer(&self) -> Option<String> {
        let transforms = self.transforms(Trigger::OnWrite);
        let steps: Vec<_> =
            transforms.iter().map(|step| (&step.verification.sha256, &step.args)).collect();
        (!steps.is_empty()).then(|| Hash::of(&json::encode(&steps)).to_string())
    }

    /// Each rule has its own records of its modules, so one transaction replaces the rule and the records.
    pub(crate) fn images(prefix: &str) -> String {
        format!("{IMAGES}/{}/", &Hash::of(prefix.as_bytes()).to_string()[..32])
    }

    /// The path of the pinned module of `transform`.
    pub(crate) fn image(&self, transform: &Transform) -> String {
        Self::images(&self.prefix) + transform.verification.sha256.as_deref().unwrap_or_default()
    }

    /// Refuses a rule whose publisher the realm no longer trusts. Blocks.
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
