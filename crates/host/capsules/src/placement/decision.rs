//! The output of a placement program.

use super::NodeFacts;
use crate::Stripe;
use althing_chunks::{chunk::Packing, layout::MEMBERS_MAX};
use althing_transforms::{Compression, Encryption};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use std::fmt;

/// Redundancy scheme: replication or erasure coding.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum Scheme {
    /// This many full copies, each on a different node.
    Replicate(u8),
    /// Shards, each on a different node.
    Erasure(Stripe),
}

/// Where and how the bytes of a capsule are stored.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Decision {
    /// The redundancy scheme.
    pub scheme: Scheme,
    /// Labels that every chosen node must have, as name-value pairs.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub require: Vec<(String, String)>,
    /// Labels that exclude a node.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub avoid: Vec<(String, String)>,
    /// A label whose value must differ between all chosen nodes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub spread_by: Option<String>,
    /// Overrides the policy's compression.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub compression: Option<Compression>,
    /// Overrides the policy's cipher. `none` is ignored if the policy requires encryption.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub encryption: Option<Encryption>,
}

impl Scheme {
    /// Returns the number of nodes required.
    pub(crate) fn width(self) -> usize {
        match self {
            Self::Replicate(copies) => copies.into(),
            Self::Erasure(stripe) => stripe.shards(),
        }
    }

    pub(crate) fn stripe(self) -> Option<Stripe> {
        match self {
            Self::Replicate(_) => None,
            Self::Erasure(stripe) => Some(stripe),
        }
    }

    /// Returns the bytes stored per node for a capsule of `size` bytes.
    pub(super) fn share(self, size: u64) -> u64 {
        size.div_ceil(self.stripe().map_or(1, |stripe| stripe.data.max(1).into()))
    }

    /// Rejects a scheme that no cluster can satisfy.
    pub(super) fn check(self) -> Result<(), String> {
        let fault = match self {
            Self::Replicate(0) => "no node would keep the capsule".to_owned(),
            Self::Erasure(Stripe { data: 0, .. }) => "no shard would hold data".to_owned(),
            Self::Erasure(Stripe { parity: 0, .. }) => {
                "without parity, the loss of any node would lose the capsule".to_owned()
            }
            _ if self.width() > MEMBERS_MAX => {
                format!("a file can be stored on {MEMBERS_MAX} nodes at most")
            }
            _ => return Ok(()),
        };
        Err(format!("asks for {self}, but {fault}"))
    }
}

impl Decision {
    /// Whether `node` meets the constraints. Nodes without the `spread_by` label are excluded, as their failure domain
    /// is unknown.
    pub(super) fn admits(&self, node: &NodeFacts) -> bool {
        let has = |(name, value): &(String, String)| node.labels.get(name) == Some(value);
        self.require.iter().all(has)
            && !self.avoid.iter().any(has)
            && self.spread_by.as_ref().is_none_or(|name| node.labels.contains_key(name))
    }

    /// Applies this decision's overrides to `policy`. Encryption cannot be disabled.
    pub(super) fn packing(&self, policy: Packing) -> Packing {
        let cipher = self.encryption.filter(|cipher| *cipher != Encryption::None);
        Packing {
            compression: self.compression.unwrap_or(policy.compression),
            encryption: cipher.unwrap_or(policy.encryption),
            is_exact: self.compression.is_some() || cipher.is_some(),
            ..policy
        }
    }
}

impl fmt::Display for Scheme {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Replicate(copies) => write!(f, "replicate {copies}"),
            Self::Erasure(Stripe { data, parity }) => write!(f, "erasure {data}+{parity}"),
        }
    }
}
